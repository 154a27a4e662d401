import { type Entry, EntryType } from '../../../base/log/entry.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import { AHEAD_MAX_MS, timeOfMajority } from '../consensus/log-times.ts';

interface Grant {
  /** When the key expires by the log's time, and when its TTL truly ends. */
  expiresAtMs: number;
  readonly trueExpiryMs: number;
}

/**
 * R8: no step of the log's time ends a TTL early. Monotonic clocks drift and jump, so only a key for
 * which the log has counted far more time than has passed is a violation.
 *
 * Evidence: the clocks of all nodes, and the reference machine.
 */
export class TtlChecker extends Checker {
  /** The true time at which each entry was appended, by its term and index. */
  private readonly appendedAtMs = new Map<string, number>();
  private readonly grants = new Map<string, Grant>();
  private lastIndex = 0;

  override traced({ raftState }: SimNode, event: TraceEvent): void {
    if (event.kind !== 'append' || raftState?.role !== 'leader') return;
    const { trueMs } = this;
    for (let at: number = event.from; at <= event.to; at++) {
      this.appendedAtMs.set(`${event.term}:${at}`, trueMs);
    }
  }

  override applied(_node: SimNode, { index, term, type }: Entry): void {
    if (index <= this.lastIndex) return;
    this.lastIndex = index;
    const appendedAtMs = this.appendedAtMs.get(`${term}:${index}`);
    this.appendedAtMs.delete(`${term}:${index}`);
    if (type !== EntryType.Command || appendedAtMs === undefined) return;
    const { commands, reference } = this.runHistory;
    for (const key of reference.expired) this.checkExpiry(key, index);
    for (const { key } of reference.changes) {
      const expiresAtMs = reference.expiry(key);
      const grant = this.grants.get(key);
      if (expiresAtMs === null) this.grants.delete(key);
      else if (commands[index]?.words[0] === 'TICK') {
        if (grant !== undefined) grant.expiresAtMs = expiresAtMs;
      } else if (expiresAtMs !== grant?.expiresAtMs) {
        const trueExpiryMs = appendedAtMs + expiresAtMs - reference.nowMs;
        this.grants.set(key, { expiresAtMs, trueExpiryMs });
      }
    }
  }

  private checkExpiry(key: string, index: number): void {
    const grant = this.grants.get(key);
    if (grant === undefined) return;
    const leftMs = Math.round(grant.trueExpiryMs - this.trueMs);
    const skippedMs = leftMs + this.runHistory.reference.nowMs - grant.expiresAtMs;
    if (leftMs <= 0 || skippedMs <= AHEAD_MAX_MS) return;
    throw new Violation(
      'R8',
      `${key} expires ${leftMs} ms early at entry ${index}: the log's time has skipped ${skippedMs} ms`,
    );
  }

  private get trueMs(): number {
    const { nodes } = this.runHistory.world;
    return timeOfMajority(nodes, nodes);
  }
}
