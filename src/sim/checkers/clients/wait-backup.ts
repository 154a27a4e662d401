import { StateRestorer } from '../../../kv/snapshot/state-restorer.ts';
import { SnapshotVerifier } from '../../../storage/snapshot/snapshot-verifier.ts';
import {
  type SimBackup,
  type SimDamageReport,
  type SimNode,
  type SimWait,
  Violation,
} from '../../observer.ts';
import { Checker } from '../checker.ts';
import type { StateMachineChecker } from '../consensus/state-machines.ts';
import type { RunHistory } from '../run-history/run-history.ts';

const ANY_HASH_KEY = { low: 1, high: 2 };

/**
 * R5, true answers, for results that rest on more than one command or on other nodes:
 *
 * - WAIT counts only nodes that would still have the write after a power cut.
 * - A backup contains every write acknowledged before it began, and exactly the state after the
 *   entry that it names.
 *
 * Evidence: the clients' reports, compared with the durable images and with the state hashes that
 * the state-machine checker has recorded.
 */
export class WaitBackupChecker extends Checker {
  private readonly machines: StateMachineChecker;
  /** The nodes in whose memory a fault has flipped a bit. Their backups may be wrong. */
  private readonly flipped = new Set<SimNode>();

  constructor(runHistory: RunHistory, machines: StateMachineChecker) {
    super(runHistory);
    this.machines = machines;
  }

  override damaged(node: SimNode, { what }: SimDamageReport): void {
    if (what === 'flipped memory') this.flipped.add(node);
  }

  override waited({ args, node, holders }: SimWait): void {
    const index = this.indexOf(args);
    const { records } = this.runHistory;
    // A node whose log the fault plan has destroyed since may have had the entry when WAIT counted
    // it.
    const isHolder = (other: SimNode) =>
      other.damage.log || other.damage.lost || this.has(other, index);
    const most = records.filter((record, at) => at !== node && isHolder(record.node)).length;
    if (holders <= most) return;
    throw new Violation(
      'R5',
      `WAIT counted ${holders} other nodes with entry ${index} on disk, but at most ${most} have it`,
    );
  }

  override backedUp({ args, node, bytes }: SimBackup): void {
    const source = this.runHistory.records[node]!.node;
    if (this.flipped.has(source)) return;
    const from = `the backup from ${source.name}`;
    const verifier = new SnapshotVerifier();
    const restorer = new StateRestorer(ANY_HASH_KEY);
    const taken = verifier.take(bytes, 0, bytes.length, (payload) => restorer.add(payload));
    if (typeof taken === 'string' || !verifier.isWhole) {
      throw new Violation(
        'R5',
        `${from} is corrupt: ${typeof taken === 'string' ? taken : 'incomplete'}`,
      );
    }
    const { index } = verifier.snapshot;
    const acknowledged = this.indexOf(args);
    if (index < acknowledged) {
      throw new Violation(
        'R5',
        `${from} ends at entry ${index}, but entry ${acknowledged} was acknowledged before it began`,
      );
    }
    const { hash } = restorer.finish(Number.POSITIVE_INFINITY)!;
    if (hash === this.machines.hashAt(index)) return;
    throw new Violation(
      'R5',
      `${from} doesn't have the state after entry ${index}, which it names`,
    );
  }

  private has(node: SimNode, index: number): boolean {
    const { ledger } = this.runHistory;
    const { image } = this.runHistory.of(node);
    return image.log.lastIndex >= index && image.log.sharesPrefix(ledger, index);
  }

  /** The index of the entry with this command, which only one client has sent, once. */
  private indexOf(args: readonly string[]): number {
    const { commands, interner } = this.runHistory;
    return commands.lastIndexOf(interner.internOperation(args));
  }
}
