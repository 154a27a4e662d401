import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, type SimRecovery, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * How a log may change while its node runs.
 *
 * - S4: a leader only appends to its log.
 * - S5, log matching (§5.3): two logs with an entry of the same index and term are equal up to it.
 * - S17: a node removes no entry that it knows to be committed and none that it then appends again,
 *   and replaces no log that contains the snapshot's last entry.
 * - S18: terms never decrease along a log, and none is later than the node's current term.
 *
 * Evidence: the core's append, truncate and snapshot events, with the contents of the log in
 * memory. An entry is identified by a hash of everything up to it, so S5 takes one comparison per
 * entry.
 */
export class LogChecker extends Checker {
  /** For each term and index, the hash of all entries up to there, which every log must share. */
  private readonly seen = new Map<number, Map<number, number>>();
  /** For each node id, the first entry that the last truncation removed, until another takes its
   *  place. */
  private readonly removed: ({ readonly index: number; readonly term: number } | null)[] = [];
  /** By node id: the last entry that was checked. */
  private readonly checkedTo: number[] = [];
  /** For each node id, the terms of the entries in its log, which tell what a truncation removed. */
  private readonly terms: number[][] = [];

  override started(node: SimNode, _recovery: SimRecovery): void {
    const { log } = this.runHistory.of(node);
    this.checkedTo[node.id] = 0;
    this.removed[node.id] = null;
    this.terms[node.id] = [0];
    this.check(node, log.lastIndex);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'append') {
      this.appended(node, event.from, event.to, event.term);
    } else if (event.kind === 'truncate') {
      this.truncated(node, event.from, event.term);
    } else if (event.kind === 'snapshot') {
      this.reset(node, event.index, event.snapshotTerm, event.term);
    }
  }

  private appended(node: SimNode, from: number, to: number, currentTerm: number): void {
    const { log } = this.runHistory.of(node);
    const removed = this.removed[node.id] ?? null;
    if (removed?.index === from && removed.term === log.termAt(from)) {
      throw new Violation(
        'S17',
        `${node.name} removed entry ${from} of term ${removed.term}, then appended the same entry again`,
      );
    }
    this.removed[node.id] = null;
    for (let index = from; index <= to; index++) {
      if (log.termAt(index) <= currentTerm && log.termAt(index) >= log.termAt(index - 1)) continue;
      throw new Violation(
        'S18',
        `${node.name}, in term ${currentTerm}, appends entry ${index} of term ${log.termAt(index)} ` +
          `after one of term ${log.termAt(index - 1)}`,
      );
    }
    this.check(node, to);
  }

  private truncated(node: SimNode, from: number, term: number): void {
    if (this.runHistory.isLeading(node, term)) {
      throw new Violation(
        'S4',
        `${node.name} leads term ${term} and removes entry ${from} of its own log`,
      );
    }
    const commitIndex = node.raftState?.commitIndex ?? 0;
    if (from <= commitIndex) {
      throw new Violation(
        'S17',
        `${node.name} removes entry ${from}, although its commitIndex is ${commitIndex}`,
      );
    }
    const terms = this.terms[node.id]!;
    this.removed[node.id] = { index: from, term: terms[from] ?? -1 };
    terms.length = Math.min(terms.length, from);
    this.checkedTo[node.id] = Math.min(this.checkedTo[node.id]!, from - 1);
  }

  /**
   * §7: a snapshot may replace only a log that lacks the snapshot's last entry. The node may have
   * acknowledged the entries after it.
   */
  private reset(node: SimNode, index: number, snapshotTerm: number, term: number): void {
    if (this.runHistory.isLeading(node, term)) {
      throw new Violation(
        'S4',
        `${node.name} leads term ${term} and replaces its own log with a snapshot`,
      );
    }
    if (this.terms[node.id]![index] === snapshotTerm) {
      throw new Violation(
        'S17',
        `${node.name} replaces its log with a snapshot up to entry ${index} of term ` +
          `${snapshotTerm}, although the log contains that entry`,
      );
    }
    this.removed[node.id] = null;
    this.terms[node.id] = [0];
    this.checkedTo[node.id] = 0;
    this.check(node, index);
  }

  private check(node: SimNode, to: number): void {
    const { log } = this.runHistory.of(node);
    const terms = this.terms[node.id]!;
    for (let index = this.checkedTo[node.id]! + 1; index <= to; index++) {
      const term = log.termAt(index);
      const prefix = log.prefixAt(index);
      terms[index] = term;
      const seen = this.seenIn(term);
      const known = seen.get(index);
      if (known === undefined) seen.set(index, prefix);
      else if (known !== prefix) {
        throw new Violation(
          'S5',
          `entry ${index} of term ${term} is in the log of ${node.name} and in another log, but the ` +
            'logs differ at or before it',
        );
      }
    }
    this.checkedTo[node.id] = Math.max(this.checkedTo[node.id]!, to);
  }

  private seenIn(term: number): Map<number, number> {
    let seen = this.seen.get(term);
    if (seen === undefined) {
      seen = new Map();
      this.seen.set(term, seen);
    }
    return seen;
  }
}
