import type { Entry } from '../../base/log/entry.ts';
import type { Index, NodeId } from '../../base/log/ids.ts';
import { bulk } from '../../base/replies/reply.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Explanation } from '../../protocol/explain.ts';
import type { ReceivedMessage } from '../../protocol/peer/member-report.ts';
import type { Effects } from '../../raft/effects.ts';
import type { NodeView } from '../../replica/node-view.ts';
import { CommandTrace, NEVER } from './command-trace.ts';
import { asciiJson, explanationOf } from './explanation.ts';
import { type SlowCommand, SlowCommands } from './slow-commands.ts';

/** The pause between two samples, so that the cost of sampling doesn't grow with the load. */
const PAUSE_MS = 250;
/**
 * The most commands that are explained at once. Every event visits all traces, so there must be
 * few.
 */
const EXPLAINED_MAX = 64;

/** Traces some commands on this node: one sampled command at a time, and every command after EXPLAIN.
 *  Callers check `isActive` first, so all other commands pay only for that check. */
export class Traces {
  /** The first command that arrives at or after this time is traced as a sample. */
  nextSampleMs = NEVER;
  private readonly slow = new SlowCommands();
  private readonly clock: Clock;
  private readonly view: NodeView;
  private active: CommandTrace[] = [];

  constructor(clock: Clock, view: NodeView) {
    this.clock = clock;
    this.view = view;
  }

  get isActive(): boolean {
    return this.active.length > 0;
  }

  sample(command: string, arrivedMs: number): CommandTrace {
    this.nextSampleMs = Number.POSITIVE_INFINITY;
    return this.add(new CommandTrace(command, arrivedMs, false));
  }

  /**
   * Starts a trace for a command after EXPLAIN.
   * @returns null if too many commands are being explained
   */
  explain(command: string, arrivedMs: number): CommandTrace | null {
    if (this.active.length > EXPLAINED_MAX) return null;
    return this.add(new CommandTrace(command, arrivedMs, true));
  }

  private add(trace: CommandTrace): CommandTrace {
    this.active.push(trace);
    return trace;
  }

  /**
   * Called before entries go to the followers and the disk. The clock is read first, because a
   * follower can receive a message before this node has finished sending it.
   */
  sending({ messages, persist }: Effects): void {
    const nowMs = this.clock.now();
    const entries = persist?.entries ?? [];
    for (const trace of this.active) {
      const { index } = trace;
      if (index === 0) continue;
      if (trace.sentMs === NEVER && entries.length > 0 && index <= entries.at(-1)!.index) {
        trace.sentMs = nowMs;
        trace.batch = entries.length;
      }
      for (const message of messages) {
        if (message.kind !== 'AppendEntries' || !contains(message.entries, index)) continue;
        trace.messagesSent++;
        if (trace.followers.some(({ id }) => id === message.to)) continue;
        const { to: id } = message;
        trace.followers.push({ id, sentMs: nowMs, answeredMs: NEVER, heldUs: 0, syncUs: 0 });
      }
    }
  }

  /** This node has everything up to `stableIndex` on disk. @param syncMs the time of its last write */
  stored(nowMs: number, stableIndex: Index, syncMs: number, commitIndex: Index): void {
    for (const trace of this.active) {
      if (trace.index === 0 || trace.index > stableIndex || trace.storedMs !== NEVER) continue;
      trace.storedMs = nowMs;
      trace.syncMs = syncMs;
    }
    this.committed(nowMs, commitIndex, this.view.self.id);
  }

  heard(nowMs: number, message: ReceivedMessage, commitIndex: Index): void {
    if (message.kind !== 'AppendEntriesResponse') return;
    const { from, matchIndex, report, success } = message;
    for (const trace of this.active) {
      if (!success || trace.index === 0 || trace.index > matchIndex) continue;
      const follower = trace.followers.find(({ id }) => id === from);
      if (follower === undefined || follower.answeredMs !== NEVER) continue;
      follower.answeredMs = nowMs;
      follower.heldUs = report.heldUs;
      follower.syncUs = report.syncUs;
    }
    this.committed(nowMs, commitIndex, from);
  }

  private committed(nowMs: number, commitIndex: Index, by: NodeId): void {
    for (const trace of this.active) {
      if (trace.index === 0 || trace.index > commitIndex || trace.committedMs !== NEVER) continue;
      trace.committedMs = nowMs;
      trace.committedBy = by;
    }
  }

  /** Called when the state machine begins its work in this turn. */
  applying(): void {
    const nowMs = this.clock.now();
    for (const trace of this.active) if (trace.appliedMs === NEVER) trace.applyingMs = nowMs;
  }

  /** Called for each applied entry, just before its request is answered. */
  applied({ index, term }: Entry): void {
    for (const trace of this.active) {
      if (trace.index === index && trace.term === term) trace.appliedMs = this.clock.now();
    }
  }

  private replyWith(explanation: Explanation, sinceMs: number): string {
    const json = asciiJson(explanation);
    const explainUs = Math.round((this.clock.now() - sinceMs) * 1000);
    return `${json.slice(0, -1)},"explainUs":${explainUs}}`;
  }

  /** The slowest commands of the last ten minutes, without their replies. The slowest is the first. */
  get slowCommands(): readonly SlowCommand[] {
    return this.slow.all(this.clock.now());
  }

  forgetSlowCommands(): void {
    this.slow.clear();
  }

  /**
   * Completes the traces of answered commands. Called just before the replies of this turn are
   * sent.
   */
  endTurn(): void {
    if (this.active.every(({ reply }) => reply === null)) return;
    const nowMs = this.clock.now();
    const answered = this.active.filter(({ reply }) => reply !== null);
    this.active = this.active.filter(({ reply }) => reply === null);
    for (const trace of answered) {
      if (!trace.isExplained) this.nextSampleMs = nowMs + PAUSE_MS;
      if (trace.appliedMs === NEVER) continue;
      const explanation = explanationOf(trace, nowMs, this.view);
      trace.request?.finish(bulk(this.replyWith(explanation, nowMs)));
      this.slow.add(nowMs, { ...explanation, reply: null });
    }
  }
}

const contains = (entries: readonly Entry[], index: Index): boolean =>
  entries.length > 0 && entries[0]!.index <= index && index <= entries.at(-1)!.index;
