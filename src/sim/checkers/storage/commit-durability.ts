import type { NodeId } from '../../../base/log/ids.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type DurableChange, type SimNode, type SimRecovery, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import type { NodeRecord } from '../run-history/run-history.ts';

/**
 * S12: when a leader commits an entry, the entry is durable on a majority of the voters; during a
 * change of the members, of the old and of the new ones. S13 and S14: from then on every quorum has a
 * node that knows it, even after a power cut everywhere. During a change either majority is enough for
 * that, because an election needs both.
 *
 * Evidence: all durable images, compared with the ledger. A node whose log the fault plan has destroyed
 * counts as if it still had everything, because the plan destroys only what the cluster can survive.
 * For S12 a node that the leader knows to be a suspect never counts (D3).
 */
export class CommitDurabilityChecker extends Checker {
  /** Whether a check is due, because some node's disk may have lost entries in this step. */
  private isDue = false;

  override started(_node: SimNode, _recovery: SimRecovery): void {
    this.isDue = true;
  }

  override stopped(): void {
    this.isDue = true;
  }

  override durable(_node: SimNode, _change: DurableChange): void {
    this.isDue = true;
  }

  override directory(): void {
    this.isDue = true;
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'commit' || !this.runHistory.isLeading(node, event.term)) return;
    if (this.isSafe(node)) return;
    this.report(
      'S12',
      `${node.name} commits entry ${event.commitIndex} in term ${event.term}`,
      node,
    );
  }

  override stepped(): void {
    if (!this.isDue) return;
    this.isDue = false;
    if (this.isSafe(null)) return;
    this.report('S13', `entry ${this.runHistory.ledger.lastIndex} was committed`, null);
  }

  /** Whether everything in the ledger is durable where it must be. */
  private isSafe(leader: SimNode | null): boolean {
    const membership = leader?.raftState?.membership ?? this.runHistory.membership;
    const { voters, outgoing } = membership;
    if (outgoing.length === 0) return this.hasMajority(voters, leader);
    const [isOnNew, isOnOld] = [voters, outgoing].map((set) => this.hasMajority(set, leader));
    return leader === null ? isOnNew! || isOnOld! : isOnNew! && isOnOld!;
  }

  private hasMajority(voters: readonly NodeId[], leader: SimNode | null): boolean {
    const { records } = this.runHistory;
    let have = 0;
    for (const id of voters) if (!this.lacks(records[id - 1]!, leader)) have++;
    return have > voters.length / 2;
  }

  private report(invariant: 'S12' | 'S13', what: string, leader: SimNode | null): never {
    const { records } = this.runHistory;
    const missing = records.filter((record) => this.lacks(record, leader));
    const ends = missing.map(({ node, image }) => {
      const { lastIndex, lastTerm } = image.log;
      return `${node.name} (log up to ${lastIndex} of term ${lastTerm})`;
    });
    throw new Violation(
      invariant,
      `${what}, but it is not durable on a majority: a power cut now would lose it on ` +
        ends.join(', '),
    );
  }

  /** Whether a committed entry is missing on this node's disk. */
  private lacks({ node, image }: NodeRecord, leader: SimNode | null): boolean {
    const { log, lost } = node.damage;
    if (leader?.raftState?.isPeerSuspect(node.id) === true) return true;
    if (log || lost) return false;
    const { ledger } = this.runHistory;
    return !image.log.sharesPrefix(ledger, ledger.lastIndex);
  }
}
