import type { AppendEntriesResponse, Message, SuspectResponse } from '../../../raft/messages.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/**
 * D1, persist before promising (§5.2, Figure 2): when a message leaves, everything that it promises
 * must survive a power cut.
 *
 * - Every message promises its term, except for pre-votes, which name a term that hasn't begun.
 * - RequestVote promises the candidate's vote for itself, and a granted vote that vote.
 * - A successful AppendEntriesResponse or SuspectResponse promises the log up to matchIndex, equal
 *   to the leader's.
 *
 * Evidence: the sender's durable image at the moment of sending. After a crash either slot of the
 * hard state may be the only one left, so both must hold the promise, except for one that the fault
 * plan has destroyed. If the node has durably entered a later term, promises of earlier terms no
 * longer bind it.
 */
export class PromiseChecker extends Checker {
  override sent(node: SimNode, message: Message): void {
    switch (message.kind) {
      case 'PreVote':
        return;
      case 'PreVoteResponse':
        if (!message.voteGranted) this.checkHardState(node, message, 0);
        return;
      case 'RequestVote':
        this.checkHardState(node, message, node.id);
        return;
      case 'RequestVoteResponse':
        this.checkHardState(node, message, message.voteGranted ? message.to : 0);
        return;
      case 'AppendEntriesResponse':
      case 'SuspectResponse':
        this.checkHardState(node, message, 0);
        if (message.success) this.checkAcknowledgement(node, message);
        return;
      default:
        this.checkHardState(node, message, 0);
        return;
    }
  }

  /** Checks that a message's term and vote are durable. @param votedFor 0 if the message isn't a vote. */
  private checkHardState(node: SimNode, message: Message, votedFor: number): void {
    let good = 0;
    for (const slot of this.runHistory.of(node).image.hardStates) {
      if (slot === null) continue;
      const isTrue =
        slot.term > message.term ||
        (slot.term === message.term && (votedFor === 0 || slot.votedFor === votedFor));
      if (!isTrue) {
        throw new Violation(
          'D1',
          `${node.name} sends ${message.kind} of term ${message.term} to node ${message.to}, but ` +
            `a power cut could leave term ${slot.term} and a vote for node ${slot.votedFor}`,
        );
      }
      good++;
    }
    if (good === 2 || (good === 1 && node.damage.hardState)) return;
    throw new Violation(
      'D1',
      `${node.name} sends ${message.kind} of term ${message.term}, but only ${good} of the two ` +
        'slots of its hard state would survive a power cut',
    );
  }

  private checkAcknowledgement(
    node: SimNode,
    message: AppendEntriesResponse | SuspectResponse,
  ): void {
    const { image } = this.runHistory.of(node);
    const { term, matchIndex } = message;
    if (this.runHistory.hasUnseenDamage(node)) return;
    if (image.hardStates.some((slot) => slot !== null && slot.term > term)) return;
    if (image.log.lastIndex < matchIndex) {
      throw new Violation(
        'D1',
        `${node.name} acknowledges entries up to ${matchIndex} in term ${term}, but after a power ` +
          `cut its log would end at ${image.log.lastIndex}`,
      );
    }
    const leader = this.runHistory.leaders.get(term);
    if (leader === undefined || !this.runHistory.isLeading(leader, term)) return;
    if (image.log.sharesPrefix(this.runHistory.of(leader).log, matchIndex)) return;
    throw new Violation(
      'D1',
      `${node.name} acknowledges entries up to ${matchIndex} in term ${term}, but they differ ` +
        `from those of ${leader.name}, the leader of that term`,
    );
  }
}
