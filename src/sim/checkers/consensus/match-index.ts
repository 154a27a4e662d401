import type { RaftState } from '../../../raft/state.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

/** What a leader last knew about one follower, and in which term and process lifetimes. */
interface Known {
  term: number;
  run: number;
  incarnation: number;
  matchIndex: number;
}

/**
 * S15: up to matchIndex, the follower's durable log equals the leader's log. S16: within a term and
 * one incarnation of the follower, matchIndex never decreases, and nextIndex is greater.
 *
 * Evidence: the leader's progress records, and the follower's durable image. An acknowledgement may
 * arrive late, when the follower has moved to a later term and truncated what it acknowledged. The
 * old leader can't commit with it (S12), so S15 is checked only while both are in the same term.
 * Followers whose log the fault plan has damaged are exempt until the leader has heard from their
 * new process.
 */
export class MatchIndexChecker extends Checker {
  /** What each leader last knew, by the leader's id and then by the follower's. */
  private readonly known: (Known | undefined)[][] = [];

  override stepped(node: SimNode): void {
    const state = node.raftState;
    if (state === null || state.asLeader === null) return;
    const followers = this.knownBy(node);
    for (const { peer, matchIndex, nextIndex, incarnation } of state.asLeader.followers) {
      const known = (followers[peer] ??= { term: 0, run: 0, incarnation: 0, matchIndex: 0 });
      const isSameLife =
        known.term === state.currentTerm &&
        known.run === node.run &&
        known.incarnation === incarnation;
      if (nextIndex <= matchIndex || (isSameLife && matchIndex < known.matchIndex)) {
        throw new Violation(
          'S16',
          `${node.name}, the leader of term ${state.currentTerm}, has matchIndex ${matchIndex} ` +
            `(${known.matchIndex} before) and nextIndex ${nextIndex} for node ${peer}: matchIndex ` +
            'may only grow, and nextIndex must be greater',
        );
      }
      if (isSameLife && matchIndex === known.matchIndex) continue;
      known.term = state.currentTerm;
      known.run = node.run;
      known.incarnation = incarnation;
      known.matchIndex = matchIndex;
      this.checkMatch(node, state, peer, matchIndex);
    }
  }

  private checkMatch(node: SimNode, state: RaftState, peer: number, matchIndex: number): void {
    const follower = this.runHistory.records[peer - 1]!;
    const [first, second] = follower.image.hardStates;
    const isInTerm = first?.term === state.currentTerm && second?.term === state.currentTerm;
    const { damage, raftState } = follower.node;
    if (!isInTerm || this.runHistory.hasUnseenDamage(follower.node) || damage.lost) return;
    // A follower that has lost acknowledged entries is exempt until the leader hears from its new
    // process.
    const known = state.peer(follower.node.id)!.incarnation;
    if (damage.log && known !== raftState?.incarnation) return;
    if (follower.image.log.sharesPrefix(this.runHistory.of(node).log, matchIndex)) return;
    throw new Violation(
      'S15',
      `${node.name}, the leader of term ${state.currentTerm}, has matchIndex ${matchIndex} for ` +
        `${follower.node.name}, but after a power cut the follower's log would end at entry ` +
        `${follower.image.log.lastIndex} of term ${follower.image.log.lastTerm}, or differ`,
    );
  }

  private knownBy({ id }: SimNode): (Known | undefined)[] {
    this.known[id] ??= [];
    return this.known[id];
  }
}
