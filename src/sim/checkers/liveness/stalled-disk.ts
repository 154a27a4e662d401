import { type DurableChange, type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import { ConditionTimer } from './condition-timer.ts';

/** How many heartbeats late a leader may step down: it checks its disk at heartbeats, which may be
 *  late. */
const SLACK_HEARTBEATS = 3;

/**
 * L10: a leader whose disk makes no progress steps down. Its heartbeats would keep the followers
 * from electing another leader, although it can't write its own log. An only voter stays. While the disk
 * hangs it can't win again either, because a candidate's own vote must be durable before it asks for
 * others (D1).
 *
 * Evidence: the leader's stable index and the syncs of its log, hard state and directory, because one
 * write may need several. They are timed by its own clock while its process runs. A node that
 * is shutting down no longer sends heartbeats, and is exempt.
 */
export class StalledDiskChecker extends Checker {
  private readonly timer = new ConditionTimer();

  override durable(node: SimNode, { cause, path }: DurableChange): void {
    if (cause === 'sync' && !path.startsWith('snapshot-')) this.timer.elapsedMs(node, null, 0);
  }

  override directory(node: SimNode): void {
    this.timer.elapsedMs(node, null, 0);
  }

  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null || state.role !== 'leader' || node.isClosed || state.isOnlyVoter) {
      this.timer.elapsedMs(node, null, 0);
      return;
    }
    const { stableIndex } = state.durability;
    const isWriting = stableIndex < state.log.lastIndex;
    const { nowMs } = this.runHistory.world;
    const lastedMs = this.timer.elapsedMs(node, isWriting ? stableIndex : null, nowMs);
    const { heartbeatMs, lateTickMs, storageStallMs } = state.timing;
    if (lastedMs <= storageStallMs + SLACK_HEARTBEATS * heartbeatMs + lateTickMs) return;
    throw new Violation(
      'L10',
      `${node.name} still leads term ${state.currentTerm}, although its disk has not finished ` +
        `writing entry ${stableIndex + 1} for ${lastedMs.toFixed(0)} ms`,
    );
  }
}
