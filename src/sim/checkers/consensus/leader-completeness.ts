import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';
import type { NodeRecord } from '../run-history/run-history.ts';

/**
 * S6, leader completeness (§5.4.3): an entry committed in one term is in the log of every leader of
 * a later term. S19: a log that is at least as up to date as another (§5.4.1) has every entry that
 * the other log's node knows to be committed.
 *
 * Evidence: all logs in memory, and the term in which the ledger first got each entry. S19 is
 * checked only if the other log has reached that term: before that, as in Figure 8, an entry of an
 * earlier term may be committed and still lose against a newer log.
 */
export class LeaderCompletenessChecker extends Checker {
  /** Nodes whose log or commit index changed in this step. */
  private readonly changed = new Set<SimNode>();
  /** For each log index, the term of the leader that committed the entry first. */
  private readonly committedIn: number[] = [0];

  override started(node: SimNode): void {
    this.changed.add(node);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    switch (event.kind) {
      case 'append':
      case 'truncate':
      case 'snapshot':
        this.changed.add(node);
        return;
      case 'role':
        if (event.role === 'leader') this.checkLeader(node, event.term);
        return;
      case 'commit':
        this.changed.add(node);
        this.checkGrowth(event.term);
        return;
      default:
        return;
    }
  }

  override stepped(): void {
    if (this.changed.size === 0) return;
    for (const node of this.changed) {
      for (const other of this.runHistory.records) {
        if (other.node === node) continue;
        this.checkPair(this.runHistory.of(node), other);
        this.checkPair(other, this.runHistory.of(node));
      }
    }
    this.changed.clear();
  }

  private checkLeader(node: SimNode, term: number): void {
    const { ledger } = this.runHistory;
    const { log } = this.runHistory.of(node);
    const committed = this.committedBefore(term);
    if (log.sharesPrefix(ledger, committed)) return;
    throw new Violation(
      'S6',
      `${node.name} leads term ${term}, but its log lacks entries up to ${committed} that were ` +
        'committed in earlier terms',
    );
  }

  /**
   * The last entry committed in earlier terms. A paused candidate may count its votes late and lead
   * a term that its voters have already left. It need not have what they committed since then.
   */
  private committedBefore(term: number): number {
    let at = this.committedIn.length - 1;
    while (at > 0 && this.committedIn[at]! >= term) at--;
    return at;
  }

  /** Checks, after a commit in this term, that the leaders of later terms already have the new
   *  entries. */
  private checkGrowth(term: number): void {
    const { ledger, records } = this.runHistory;
    if (ledger.lastIndex < this.committedIn.length) return;
    while (this.committedIn.length <= ledger.lastIndex) this.committedIn.push(term);
    for (const { node } of records) {
      const state = node.raftState;
      if (state?.role === 'leader' && state.currentTerm > term) {
        this.checkLeader(node, state.currentTerm);
      }
    }
  }

  private checkPair(a: NodeRecord, b: NodeRecord): void {
    const committed = b.node.raftState?.commitIndex ?? 0;
    if (committed === 0 || a.node.raftState === null) return;
    if (b.log.lastTerm < this.committedIn[committed]!) return;
    const isUpToDate =
      a.log.lastTerm > b.log.lastTerm ||
      (a.log.lastTerm === b.log.lastTerm && a.log.lastIndex >= b.log.lastIndex);
    if (!isUpToDate || a.log.sharesPrefix(b.log, committed)) return;
    throw new Violation(
      'S19',
      `the log of ${a.node.name}, up to ${a.log.lastIndex} of term ${a.log.lastTerm}, is at least ` +
        `as up to date as that of ${b.node.name}, but lacks committed entries up to ${committed}`,
    );
  }
}
