// Decides what runs next. The *kinds* get equal shares of the time. Within a kind, the subject that has
// waited longest gets the next *turn*, unless others are urgent.

import { lotOf } from '../mutants/order.mjs';

/** A running turn counts as this long, so that parallel jobs begin with different kinds. */
const TURN_MS = 30_000;
/** A kind that has had nothing to do in earlier searches catches up by at most this. */
const LAG_MS_MAX = 300_000;

/**
 * @typedef {import('./state.mjs').Progress} Progress
 *
 * @typedef {object} Kind
 * @property {string} name
 * @property {string} unit what its outcomes count
 * @property {string[]} subjects
 * @property {boolean} isEndless whether a subject can have several turns in one search
 * @property {(subject: string, progress: Progress) => boolean} [isDone] a turn would show nothing new
 * @property {(subject: string, progress: Progress) => boolean} [isUrgent]
 * @property {(subject: string, progress: Progress, signal: AbortSignal) => Promise<Outcome>} run
 *   It updates the progress. After the signal it must end soon, in any way.
 *
 * @typedef {object} Outcome
 * @property {string} text what the turn has covered, or why it couldn't run
 * @property {number} count in the unit of its kind; 0 if it has found something, or couldn't run
 * @property {Find | null} find
 *
 * @typedef {{ title: string, explanation: string, repeat: string }} Find
 * @typedef {{ kind: Kind, subject: string, ms: number, outcome: Outcome | null }} Turn null: cut off
 */

export class Turns {
  #kinds;
  #state;
  /** @type {Set<Progress>} the subjects that get no further turn in this search */
  #retired = new Set();
  /** @type {Kind[]} one for each running turn */
  #running = [];

  /** @param {Kind[]} kinds @param {import('./state.mjs').State} state */
  constructor(kinds, state) {
    this.#kinds = kinds;
    this.#state = state;
    const { spentMs } = state;
    const floorMs = Math.max(LAG_MS_MAX, ...Object.values(spentMs)) - LAG_MS_MAX;
    for (const { name } of kinds) spentMs[name] = Math.max(spentMs[name] ?? 0, floorMs);
  }

  /**
   * One job: takes turns until the signal, or until nothing is left.
   * @param {AbortSignal} signal @param {(turn: Turn) => void} onTurn
   */
  async work(signal, onTurn) {
    while (!signal.aborted) {
      const kind = this.#nextKind();
      if (kind === undefined) return;
      onTurn(await this.#take(kind, this.#nextSubject(kind), signal));
    }
  }

  /** @param {Kind} kind @returns {string[]} the subjects that are waiting for a turn */
  waitingIn(kind) {
    return kind.subjects.filter((subject) => {
      const progress = this.#state.of(kind.name, subject);
      return !this.#retired.has(progress) && !kind.isDone?.(subject, progress);
    });
  }

  #nextKind() {
    const shareOf = (kind) =>
      this.#state.spentMs[kind.name] + TURN_MS * this.#running.filter((one) => one === kind).length;
    const open = this.#kinds.filter((kind) => this.waitingIn(kind).length > 0);
    return open.sort((a, b) => shareOf(a) - shareOf(b))[0];
  }

  #nextSubject(kind) {
    const ranked = this.waitingIn(kind).map((subject) => {
      const progress = this.#state.of(kind.name, subject);
      const urgency = Number(kind.isUrgent?.(subject, progress) ?? false);
      const lot = lotOf(this.#state.firstSeed, subject);
      return { subject, urgency, turn: progress.turn ?? 0, lot };
    });
    return ranked.sort((a, b) => b.urgency - a.urgency || a.turn - b.turn || a.lot - b.lot)[0]
      .subject;
  }

  /** @returns {Promise<Turn>} */
  async #take(kind, subject, signal) {
    const state = this.#state;
    const progress = state.of(kind.name, subject);
    progress.turn = ++state.turns;
    if (!kind.isEndless) this.#retired.add(progress);
    this.#running.push(kind);
    const startedMs = performance.now();
    const running = kind.run(subject, progress, signal);
    state.save();
    const result = await running.catch((error) => {
      if (!signal.aborted) throw error;
    });
    const outcome = signal.aborted ? null : result;
    const ms = performance.now() - startedMs;
    this.#running.splice(this.#running.indexOf(kind), 1);
    state.spentMs[kind.name] += Math.round(ms);
    state.save();
    // More seeds would mostly find the same bug again, or be skipped for the same reason.
    if (outcome?.count === 0) this.#retired.add(progress);
    return { kind, subject, ms, outcome };
  }
}
