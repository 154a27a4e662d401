import type { Message } from '../../../raft/messages.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import { ConditionTimer } from './condition-timer.ts';

/** How many heartbeats a transfer may overrun: its deadline is checked at heartbeats, which may be
 *  late. */
const SLACK_HEARTBEATS = 2;

/**
 * L9: a leadership transfer ends within an election timeout. Either another node leads, or this
 * leader accepts proposals again. The leader sends TimeoutNow only to a successor that has its
 * whole log (dissertation §3.10): one with less would depose the leader and then lose the election.
 *
 * Evidence: the leader's transfer state, timed by its own clock while its process runs, and the
 * successor's log when TimeoutNow leaves. A node that has closed its connections is exempt.
 */
export class LeadershipTransferChecker extends Checker {
  private readonly timer = new ConditionTimer();

  override sent(node: SimNode, message: Message): void {
    const state = node.raftState;
    if (message.kind !== 'TimeoutNow' || state === null) return;
    const successor = this.runHistory.world.nodes[message.to - 1]!;
    // After its acknowledgement, a later leader or damage may have shortened the successor's log.
    const isOfTerm =
      successor.raftState?.currentTerm === state.currentTerm && !successor.damage.log;
    if (!isOfTerm || successor.raftState.log.lastIndex >= state.log.lastIndex) return;
    throw new Violation(
      'L9',
      `${node.name} transfers leadership to ${successor.name} too early: the successor's log ends ` +
        `at ${successor.raftState.log.lastIndex}, the leader's at ${state.log.lastIndex}`,
    );
  }

  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null || state.asLeader === null || node.isClosed) {
      this.timer.elapsedMs(node, null, 0);
      return;
    }
    const { nowMs } = this.runHistory.world;
    const { transfer } = state.asLeader;
    const lastedMs = this.timer.elapsedMs(node, transfer?.deadlineMs ?? null, nowMs);
    const { electionTimeoutMaxMs, heartbeatMs } = state.timing;
    if (lastedMs <= electionTimeoutMaxMs + SLACK_HEARTBEATS * heartbeatMs) return;
    throw new Violation(
      'L9',
      `${node.name}, the leader of term ${state.currentTerm}, has been transferring leadership to ` +
        `node ${transfer?.to} for ${lastedMs.toFixed(0)} ms and rejects proposals meanwhile`,
    );
  }
}
