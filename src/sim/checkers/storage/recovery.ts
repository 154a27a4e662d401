import type { Message } from '../../../raft/messages.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { type SimNode, type SimRecovery, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/** What a node has promised to other nodes, and must still know after a restart. */
interface Promised {
  term: number;
  /** The candidate that the node voted for in `term`, or 0. */
  votedFor: number;
  /** The last entry that the node acknowledged and has not truncated since. */
  index: number;
  /** The hash of the node's log up to `index`. */
  prefix: number;
}

/**
 * D2, recovery keeps promises: a start recovers exactly what an independent decoder finds in the
 * same bytes, and that includes every promise the node has made: its terms, its vote, and the
 * entries it acknowledged, unless a later leader made it truncate them. S18: its term is at least
 * that of its last entry.
 *
 * Evidence: the messages that the node sent in earlier runs, and its durable image. Nodes that the
 * fault plan has damaged may have lost promises; storage/suspects.ts checks those (D3).
 */
export class RecoveryChecker extends Checker {
  private readonly promised = new Map<SimNode, Promised>();

  override sent(node: SimNode, message: Message): void {
    switch (message.kind) {
      case 'RequestVote':
        this.voted(node, message.term, node.id);
        return;
      case 'RequestVoteResponse':
        this.voted(node, message.term, message.voteGranted ? message.to : 0);
        return;
      case 'AppendEntriesResponse':
        this.voted(node, message.term, 0);
        if (message.success) this.acknowledged(node, message.term, message.matchIndex);
        return;
      default:
        return;
    }
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'snapshot') this.replaceLog(node, event.index);
    else if (event.kind === 'truncate' && event.from <= this.of(node).index) {
      this.truncatePromise(node, event.from - 1);
    }
  }

  /** A later leader has made the node remove everything after `index`. */
  private truncatePromise(node: SimNode, index: number): void {
    const promised = this.of(node);
    promised.index = Math.min(promised.index, index);
    promised.prefix = this.runHistory.of(node).log.prefixAt(promised.index);
  }

  /**
   * A snapshot replaces the log. Until that is durable a crash brings the old log back, so only the
   * part that both have in common counts as promised.
   */
  private replaceLog(node: SimNode, index: number): void {
    const { log, image } = this.runHistory.of(node);
    let common = Math.min(this.of(node).index, index);
    while (image.log.prefixAt(common) !== log.prefixAt(common)) common--;
    this.truncatePromise(node, common);
  }

  override started(node: SimNode, recovery: SimRecovery): void {
    this.checkReading(node, recovery);
    const promised = this.of(node);
    const { currentTerm, votedFor } = recovery.state;
    if (!node.damage.lost && currentTerm < promised.term) {
      throw new Violation(
        'D2',
        `${node.name} starts in term ${currentTerm}, although it has promised term ${promised.term}`,
      );
    }
    const forgot =
      currentTerm === promised.term && promised.votedFor !== 0 && votedFor !== promised.votedFor;
    if (!node.damage.lost && forgot) {
      throw new Violation(
        'D2',
        `${node.name} voted for node ${promised.votedFor} in term ${currentTerm}, but recovers a ` +
          `vote for node ${votedFor} (0: none)`,
      );
    }
    const { log } = this.runHistory.of(node);
    const { lost, hardState } = node.damage;
    if (!lost && !hardState && log.lastTerm > currentTerm) {
      throw new Violation(
        'S18',
        `${node.name} starts in term ${currentTerm}, but its last entry is of term ${log.lastTerm}`,
      );
    }
    if (node.damage.lost || log.prefixAt(promised.index) === promised.prefix) return;
    if (node.damage.log) {
      // The damage has destroyed acknowledged entries. Until a leader has repaired the log, only the
      // surviving entries count as promised (D3).
      promised.index = Math.min(promised.index, log.lastIndex);
      promised.prefix = log.prefixAt(promised.index);
      return;
    }
    throw new Violation(
      'D2',
      `${node.name} has acknowledged entries up to ${promised.index}, but recovers a log that ` +
        `ends at ${log.lastIndex}, or differs`,
    );
  }

  /** Checks that the node has recovered what the checkers' own decoder finds in the same bytes. */
  private checkReading(node: SimNode, { recovered, state }: SimRecovery): void {
    const { image } = this.runHistory.of(node);
    const { log } = image;
    const runs = recovered.termRuns;
    const isSameLog =
      recovered.lastIndex === log.lastIndex &&
      log.termAt(recovered.base.index) === recovered.base.term &&
      runs.every(({ from, term }, i) => {
        const end = (runs[i + 1]?.from ?? recovered.lastIndex + 1) - 1;
        return log.termAt(from) === term && log.termAt(end) === term;
      });
    if (!isSameLog) {
      throw new Violation(
        'D2',
        `${node.name} recovers a log up to ${recovered.lastIndex}, but its disk holds one up to ` +
          `${log.lastIndex} of term ${log.lastTerm}`,
      );
    }
    for (const slot of image.hardStates) {
      if (slot?.term === state.currentTerm && slot.votedFor === state.votedFor) continue;
      throw new Violation(
        'D2',
        `${node.name} recovers term ${state.currentTerm} and a vote for node ${state.votedFor}, ` +
          `but one slot ${slot === null ? 'is corrupt' : `says ${slot.term} and ${slot.votedFor}`}`,
      );
    }
  }

  private voted(node: SimNode, term: number, candidate: number): void {
    const promised = this.of(node);
    if (term < promised.term) return;
    if (term > promised.term) promised.votedFor = 0;
    promised.term = term;
    if (candidate !== 0) promised.votedFor = candidate;
  }

  private acknowledged(node: SimNode, term: number, index: number): void {
    const { image, log } = this.runHistory.of(node);
    // The node is durably in a later term, so it may already have removed what it acknowledges
    // here.
    if (image.hardStates.some((slot) => slot !== null && slot.term > term)) return;
    const promised = this.of(node);
    if (index < promised.index || !image.log.sharesPrefix(log, index)) return;
    promised.index = index;
    promised.prefix = log.prefixAt(index);
  }

  private of(node: SimNode): Promised {
    let promised = this.promised.get(node);
    if (promised === undefined) {
      promised = {
        term: 0,
        votedFor: 0,
        index: 0,
        prefix: this.runHistory.of(node).log.prefixAt(0),
      };
      this.promised.set(node, promised);
    }
    return promised;
  }
}
