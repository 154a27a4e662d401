import { type Index, indexPlus } from '../../../base/log/ids.ts';
import type { Leader } from '../../../raft/leader.ts';
import type { RaftState } from '../../../raft/state.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

const SAMPLE_MS = 250;

/**
 * L8, memory: the part of a log that a node keeps in memory is bounded, even if several leaders in
 * a row have left uncommitted entries there. A leader also counts its uncommitted bytes correctly:
 * too high a count would make it refuse commands for as long as it leads.
 *
 * Evidence: the node's log, sampled four times per simulated second. Entries that a follower's own
 * disk hasn't written yet don't count here, because its leader limits them (in-flight bytes).
 */
export class LogMemoryChecker extends Checker {
  /** By node id: the time of the last sample. */
  private readonly sampledMs: number[] = [];

  override stepped(node: SimNode): void {
    const { nowMs } = this.runHistory.world;
    if (nowMs < (this.sampledMs[node.id] ?? 0) + SAMPLE_MS) return;
    this.sampledMs[node.id] = nowMs;
    const state = node.raftState;
    if (state === null || node.isClosed) return;
    this.checkWindow(node, state);
    if (state.asLeader !== null) checkCount(node, state.asLeader);
  }

  private checkWindow({ name }: SimNode, state: RaftState): void {
    const { uncommittedBytesMax, logWindowBytesMax, entryBytesMax } = this.runHistory.world.limits;
    // Two extra entries are allowed: every limit leaves space for one entry of the largest size, and the
    // first entry of a term is always appended.
    const most = uncommittedBytesMax + logWindowBytesMax + 2 * entryBytesMax;
    const { log, durability } = state;
    if (log.bytesInMemory <= most) return;
    const pending = state.role === 'leader' ? 0 : bytesFrom(state, durability.stableIndex + 1);
    const bytes = log.bytesInMemory - pending;
    if (bytes <= most) return;
    throw new Violation(
      'L8',
      `${name} keeps ${bytes} bytes of its log in memory; the limit is ${most}`,
    );
  }
}

function checkCount({ name }: SimNode, { state, termStart, uncommittedBytes }: Leader): void {
  const { commitIndex, currentTerm } = state;
  const bytes = bytesFrom(state, Math.max(commitIndex + 1, termStart));
  if (bytes === uncommittedBytes) return;
  throw new Violation(
    'L8',
    `${name}, the leader of term ${currentTerm}, counts ${uncommittedBytes} uncommitted bytes, ` +
      `but its log has ${bytes}`,
  );
}

/** The size of the entries from `from` on that are in memory, in bytes. */
function bytesFrom({ log }: RaftState, from: number): number {
  let bytes = 0;
  let at = Math.max(from, log.firstIndexInMemory) as Index;
  for (; at <= log.lastIndex; at = indexPlus(at, 1)) bytes += log.entryAt(at).record.length;
  return bytes;
}
