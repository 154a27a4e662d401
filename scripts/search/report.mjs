// Prints each turn of a search as it ends, and finally what was covered and found.

import { appendFileSync } from 'node:fs';
import { seconds } from '../../build/tests/runner/seconds.js';

/** @typedef {import('./turns.mjs').Turn} Turn */

export class Report {
  /** @type {Turn[]} */
  #turns = [];
  #findsFile;
  #say;

  /** @param {string} findsFile keeps the finds of all searches @param {(line: string) => void} say */
  constructor(findsFile, say) {
    this.#findsFile = findsFile;
    this.#say = say;
  }

  get hasFinds() {
    return this.#turns.some(({ outcome }) => outcome?.find);
  }

  /** @param {Turn} turn */
  add(turn) {
    this.#turns.push(turn);
    const { kind, subject, ms, outcome } = turn;
    const mark = outcome?.find ? '✖' : outcome?.count > 0 ? '✔' : '-';
    this.#say(`${mark} ${kind.name} ${subject}: ${outcome?.text ?? 'cut off'} (${seconds(ms)})`);
    if (!outcome?.find) return;
    const { title, explanation, repeat } = outcome.find;
    const text = `${title}\n${explanation.trimEnd()}\nTo repeat it: ${repeat}`;
    this.#say(text.replaceAll(/^(?=.)/gm, '  '));
    appendFileSync(this.#findsFile, `${new Date().toISOString()} ${subject}: ${text}\n\n`);
  }

  /**
   * @param {import('./turns.mjs').Kind[]} kinds @param {import('./state.mjs').State} state
   * @param {string} ending why the search has ended
   */
  finish(kinds, state, ending) {
    this.#say(`\n${ending}. It has covered:`);
    for (const kind of kinds)
      this.#say(`  ${kind.name.padEnd(11)}${this.#coverageOf(kind, state)}`);
    const finds = this.#turns
      .filter(({ outcome }) => outcome?.find)
      .map(({ subject, outcome: { find } }) => `✖ ${subject}: ${find.title}\n  ${find.repeat}`);
    if (finds.length === 0) this.#say('✔ Nothing was found.');
    else this.#say(`\n${finds.join('\n')}\nThe details are in ${this.#findsFile}.`);
  }

  #coverageOf(kind, state) {
    const turns = this.#turns.filter((turn) => turn.kind === kind);
    const ended = turns.filter(({ outcome }) => outcome?.find === null);
    const sum = (of) => turns.reduce((total, turn) => total + of(turn), 0);
    const countOf = (some) => new Set(some.map(({ subject }) => subject)).size;
    const all = kind.subjects.length;
    const covered = countOf(ended.filter(({ outcome }) => outcome.count > 0));
    const skipped = countOf(ended.filter(({ outcome }) => outcome.count === 0));
    const countWith = (test) =>
      kind.subjects.filter((subject) => test?.(subject, state.of(kind.name, subject))).length;
    const [done, urgent] = [countWith(kind.isDone), countWith(kind.isUrgent)];
    const parts = kind.isEndless
      ? [`${sum(({ outcome }) => outcome?.count ?? 0)} ${kind.unit} of ${covered} of ${all} tests`]
      : [`${covered} of ${all} ${kind.unit}`, `${done} have passed on this source`];
    parts[0] += ` in ${seconds(sum(({ ms }) => ms))}`;
    if (urgent > 0) parts.push(`${urgent} changed ones are left`);
    if (skipped > 0) parts.push(`${skipped} were skipped`);
    return parts.join('; ');
  }
}
