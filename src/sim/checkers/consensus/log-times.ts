import { timeOf } from '../../../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../../../base/log/entry.ts';
import { reachedByMajority } from '../../../raft/quorum.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { Observer, type SimNode, type SimWorldView, Violation } from '../../observer.ts';

/**
 * How far the log's time may be ahead. A leader follows its monotonic clock, which may jump by seconds
 * and run at twice the right rate.
 */
export const AHEAD_MAX_MS = 60_000;
const BEHIND_MAX_MS = 60_000;
/** How long a leader needs to learn the time of all members after the faults have stopped. */
const SETTLED_MS = 5000;

/**
 * R8: the timestamps in the log never decrease, and are never far ahead of the clocks of a majority.
 * After the faults have stopped, the timestamps of new entries aren't far behind either, unless too few
 * members are left to outvote a wrong clock. An entry is compared with the clocks at the time when it is
 * appended, because its commit may take long.
 */
export class LogTimeChecker extends Observer {
  private world: SimWorldView | null = null;
  private core: readonly SimNode[] = [];
  private settledAtMs = Number.POSITIVE_INFINITY;
  /** What a majority's clocks showed when a leader appended each entry after the faults. */
  private readonly appendedAtMs = new Map<number, number>();
  private lastIndex = 0;
  private latestMs = 0;

  override began(world: SimWorldView): void {
    this.world = world;
  }

  override healed(core: readonly SimNode[]): void {
    this.core = core;
    this.settledAtMs = this.world!.nowMs + SETTLED_MS;
  }

  override traced({ raftState }: SimNode, event: TraceEvent): void {
    if (event.kind !== 'append' || raftState?.role !== 'leader') return;
    const { nodes, nowMs } = this.world!;
    if (nowMs < this.settledAtMs) return;
    const trueMs = timeOfMajority(nodes, nodes);
    // A wrong clock may have jumped ahead since the leader has last heard it.
    const right = this.core.filter(({ wallMs }) => wallMs <= trueMs + AHEAD_MAX_MS);
    const clocksMs = timeOfMajority(nodes, right);
    for (let at: number = event.from; at <= event.to; at++) this.appendedAtMs.set(at, clocksMs);
  }

  override applied({ name }: SimNode, { index, record, type }: Entry): void {
    if (type !== EntryType.Command || index <= this.lastIndex) return;
    this.lastIndex = index;
    const timeMs = timeOf(record, ENTRY_HEADER_BYTES);
    if (timeMs === 0) return;
    const wrong = this.defectOf(index, timeMs);
    if (wrong !== null) {
      throw new Violation('R8', `${name} applies entry ${index} with time ${timeMs}, ${wrong}`);
    }
    this.latestMs = timeMs;
  }

  private defectOf(index: number, timeMs: number): string | null {
    const { nodes } = this.world!;
    if (timeMs < this.latestMs) return `after ${this.latestMs}`;
    const aheadMs = timeMs - timeOfMajority(nodes, nodes);
    if (aheadMs > AHEAD_MAX_MS) return `${aheadMs} ms ahead of a majority's clocks`;
    const behindMs = (this.appendedAtMs.get(index) ?? timeMs) - timeMs;
    return behindMs > BEHIND_MAX_MS ? `${behindMs} ms behind a majority's clocks` : null;
  }
}

/** The time that the clocks of a majority of all nodes have reached. Only the clocks of `known` count. */
export function timeOfMajority(nodes: readonly SimNode[], known: readonly SimNode[]): number {
  const clocks = nodes.map((node) =>
    known.includes(node) ? node.wallMs : Number.NEGATIVE_INFINITY,
  );
  return reachedByMajority(Float64Array.from(clocks));
}
