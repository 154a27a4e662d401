import type { SnapshotInfo } from '../../../base/log/snapshot.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * S21: a snapshot covers only committed entries, on each node snapshots never go back to an earlier
 * entry, and when a node reports a snapshot as taken, it is durable.
 *
 * Evidence: the ledger, and the node's durable image. That the snapshot holds the right state is
 * checked when it is restored or installed (consensus/state-machines.ts). A node whose log was
 * damaged in this run is exempt from the durability check.
 */
export class SnapshotChecker extends Checker {
  /** By node id: the last entry of the newest snapshot, taken or installed. */
  private readonly newest: number[] = [];

  override started(node: SimNode): void {
    this.newest[node.id] = this.runHistory.of(node).image.snapshot?.index ?? 0;
  }

  override snapshotTaken(node: SimNode, info: SnapshotInfo): void {
    this.check(node, info);
    const { snapshot } = this.runHistory.of(node).image;
    const isDurable = snapshot?.index === info.index && snapshot.term === info.term;
    if (isDurable || this.runHistory.hasUnseenDamage(node)) return;
    throw new Violation(
      'S21',
      `${node.name} reports a snapshot up to entry ${info.index}, but a power cut would leave ` +
        (snapshot === null ? 'none' : `the one up to entry ${snapshot.index}`),
    );
  }

  override snapshotInstalled(node: SimNode, info: SnapshotInfo): void {
    this.check(node, info);
  }

  private check(node: SimNode, { index, term }: SnapshotInfo): void {
    const { ledger } = this.runHistory;
    if (ledger.termAt(index) !== term) {
      throw new Violation(
        'S21',
        `${node.name} has a snapshot up to entry ${index} of term ${term}, but the entry committed ` +
          `there is of term ${ledger.termAt(index)} (-1: none)`,
      );
    }
    const before = this.newest[node.id] ?? 0;
    // A second snapshot at the same index is allowed, because the first may have turned out to be
    // corrupt.
    if (index < before) {
      throw new Violation(
        'S21',
        `${node.name} has a snapshot up to entry ${index}, after one up to entry ${before}`,
      );
    }
    this.newest[node.id] = index;
  }
}
