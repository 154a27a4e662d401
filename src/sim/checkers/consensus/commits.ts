import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, type SimRecovery, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * S8: while a node runs, its commit index never decreases. S10: lastApplied <= commitIndex <=
 * lastIndex. S11 (§5.4.2, Figure 8): a leader commits by counting copies only if the entry is of
 * its own term; earlier entries are committed with it. S7, for commits: the entries that a node
 * considers committed are those in the ledger.
 *
 * Evidence: the core's commit events, compared with the ledger. The run history extends the ledger
 * before this checker runs, so the first commit of an entry always matches; only a node that
 * disagrees with an earlier commit fails.
 */
export class CommitChecker extends Checker {
  /** For each node id, the highest commit index since the node's last start. */
  private readonly commitIndex: number[] = [];

  override started(node: SimNode, { recovered }: SimRecovery): void {
    this.commitIndex[node.id] = 0;
    this.check(node, recovered.commitIndex);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'commit') return;
    const { commitIndex, term } = event;
    this.check(node, commitIndex);
    if (!this.runHistory.isLeading(node, term)) return;
    const termThere = this.runHistory.of(node).log.termAt(commitIndex);
    if (termThere === term) return;
    throw new Violation(
      'S11',
      `${node.name}, the leader of term ${term}, commits entry ${commitIndex} of the earlier term ` +
        `${termThere} by counting copies`,
    );
  }

  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null) return;
    const { appliedIndex, commitIndex, log } = state;
    if (appliedIndex <= commitIndex && commitIndex <= log.lastIndex) return;
    throw new Violation(
      'S10',
      `${node.name} has applied entry ${appliedIndex}, with commitIndex ${commitIndex} and ` +
        `lastIndex ${log.lastIndex}`,
    );
  }

  private check(node: SimNode, commitIndex: number): void {
    const before = this.commitIndex[node.id] ?? 0;
    if (commitIndex < before) {
      throw new Violation(
        'S8',
        `the commitIndex of ${node.name} goes back from ${before} to ${commitIndex}`,
      );
    }
    this.commitIndex[node.id] = commitIndex;
    const { ledger } = this.runHistory;
    const { log } = this.runHistory.of(node);
    if (log.sharesPrefix(ledger, commitIndex)) return;
    throw new Violation(
      'S7',
      `${node.name} considers its log committed up to ${commitIndex}, but other entries were ` +
        'committed there first',
    );
  }
}
