import { INDEX_ZERO, type Index, TERM_ZERO, type Term } from '../../base/log/ids.ts';

/**
 * The entry after which this process delivers messages.
 *
 * After a start, a node applies entries that are older than all of its subscriptions: those of its
 * log, and those that were committed while it was down. A subscriber must not get them, and it must
 * get every message that is published after its SUBSCRIBE was answered. The commit index of a leader
 * separates the two: a message that is published later gets a greater index, because committed
 * entries are never replaced. The last index of a log can't do that: the end of a log may be replaced
 * by newer entries with the same indexes.
 *
 * A new leader's commit index may be far too low, after a restart of the whole cluster as low as its
 * snapshot. It is right once the leader has committed an entry of its own term (§5.4.2, §8). A
 * follower recognizes that in two ways: the entry at the commit index is of that term, or the commit
 * index has moved within the term.
 */
export class DeliveryStart {
  /** The index after which messages are delivered. Null until it is known; then it never changes. */
  private index: Index | null = null;
  /** The first commit index heard from the leader of `term`. */
  private firstHeard: Index = INDEX_ZERO;
  private term: Term = TERM_ZERO;

  get isKnown(): boolean {
    return this.index !== null;
  }

  /** Whether the messages of the entry at `index` are delivered. */
  isBefore(index: Index): boolean {
    return this.index !== null && this.index < index;
  }

  /**
   * Records that the leader of `term`, perhaps this node, has committed the log up to `commitIndex`.
   * @param termThere the term of the entry at `commitIndex`; TERM_ZERO if this node doesn't have that
   *   entry
   * @returns whether this call has determined the index after which messages are delivered
   */
  heard(term: Term, commitIndex: Index, termThere: Term): boolean {
    if (this.index !== null) return false;
    if (term !== this.term) {
      this.term = term;
      this.firstHeard = commitIndex;
    }
    if (termThere !== term && commitIndex === this.firstHeard) return false;
    this.index = commitIndex;
    return true;
  }
}
