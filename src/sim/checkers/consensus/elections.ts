import type { NodeId } from '../../../base/log/ids.ts';
import type { Message } from '../../../raft/messages.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { areMajorities } from '../../majorities.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

interface Vote {
  readonly voter: NodeId;
  readonly candidate: NodeId;
}

/**
 * S1, election safety (§5.2): at most one node wins a term, and it has the votes of a quorum in that
 * term. S2: in one term a node votes for at most one candidate, itself included, even across restarts.
 *
 * Evidence: the core's role changes, and vote messages as they leave. A vote counts only once it
 * was sent, because a crash may undo one that no other node has heard of. A node whose directory
 * was emptied or replaced by an old copy has forgotten its votes through no fault of its own, and
 * is exempt from S2.
 */
export class ElectionChecker extends Checker {
  private readonly votesByTerm = new Map<number, Vote[]>();

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'role' || event.role !== 'leader') return;
    const winner = this.runHistory.leaders.get(event.term)!;
    if (winner !== node)
      throw new Violation('S1', `${winner.name} and ${node.name} both won term ${event.term}`);
    this.checkQuorum(node, event.term);
  }

  override sent(node: SimNode, message: Message): void {
    if (message.kind === 'RequestVote') this.vote(node, message.term, node.id);
    else if (message.kind === 'RequestVoteResponse' && message.voteGranted) {
      this.vote(node, message.term, message.to);
    }
  }

  private checkQuorum(node: SimNode, term: number): void {
    const { quorum, votedFor } = node.raftState!;
    // An only voter wins without a message.
    if (votedFor === node.id) this.vote(node, term, node.id);
    const voters = (this.votesByTerm.get(term) ?? [])
      .filter(({ candidate }) => candidate === node.id)
      .map(({ voter }) => voter);
    const sets = quorum.sets.map((set) => set.voters);
    if (areMajorities(new Set(voters), sets)) return;
    throw new Violation(
      'S1',
      `${node.name} leads term ${term} without a quorum: it has the votes of [${voters.sort()}]`,
    );
  }

  private vote(node: SimNode, term: number, candidate: NodeId): void {
    const votes = this.votesByTerm.get(term) ?? [];
    const earlier = votes.filter(({ voter }) => voter === node.id).map((vote) => vote.candidate);
    if (earlier.includes(candidate)) return;
    if (earlier.length > 0 && !node.damage.lost) {
      throw new Violation(
        'S2',
        `in term ${term}, ${node.name} voted twice: for node ${earlier[0]} and for node ${candidate}`,
      );
    }
    this.votesByTerm.set(term, [...votes, { voter: node.id, candidate }]);
  }
}
