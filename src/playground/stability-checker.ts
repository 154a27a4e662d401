import type { NodeId } from '../base/log/ids.ts';
import type { Leader } from '../raft/leader.ts';
import type { Message } from '../raft/messages.ts';
import type { TraceEvent } from '../raft/trace.ts';
import { Observer, type SimNode, type SimWorldView, Violation } from '../sim/observer.ts';
import type { SimServer } from '../sim/server.ts';

/**
 * Checks invariant L3 all the time: no node deposes a leader that a majority follows. `dkvs sim` checks
 * that only after its faults have stopped, because some faults may rightly cost a leader its role.
 *
 * A visitor's faults never stop. So a term is excused if a majority had agreed to its election, or a
 * leader had asked for it: its candidate may have been frozen or cut off since then.
 */
export class StabilityChecker extends Observer {
  private world: SimWorldView | null = null;
  /** For each node, the term that it leads, and since when. */
  private readonly led = new Map<number, { term: number; sinceMs: number; leader: Leader }>();

  /** By candidate and term: the nodes that have granted it their pre-votes. */
  private readonly preVotes = new Map<string, Set<NodeId>>();
  /** The terms that a node has begun although no majority had agreed and no leader had asked. */
  private readonly uninvited = new Set<number>();

  override began(world: SimWorldView): void {
    this.world = world;
  }

  override stopped({ id }: SimNode): void {
    this.led.delete(id);
  }

  override sent(_node: SimNode, message: Message): void {
    if (message.kind !== 'PreVoteResponse' || !message.voteGranted) return;
    const election = `${message.to} ${message.term}`;
    const agreed = this.preVotes.get(election) ?? new Set([message.to]);
    this.preVotes.set(election, agreed.add(message.from));
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'role') return;
    if (event.role === 'candidate' && event.reason !== 'leadership transfer') {
      const agreed = this.preVotes.get(`${node.id} ${event.term}`) ?? new Set([node.id]);
      if (!node.raftState!.quorum.isMajority(agreed)) this.uninvited.add(event.term);
    }
    const led = this.led.get(node.id);
    const { nodes, nowMs } = this.world!;
    if (event.role === 'leader') {
      const leader = node.raftState!.asLeader!;
      this.led.set(node.id, { term: event.term, sinceMs: nowMs, leader });
      return;
    }
    this.led.delete(node.id);
    const { timing, membership } = node.raftState!;
    // A new leader may still be deposed by a campaign that began before it won.
    const isNew = led === undefined || nowMs - led.sinceMs < timing.electionTimeoutMaxMs;
    if (isNew || event.term <= led.term || !this.uninvited.has(event.term)) return;
    const { term } = led;
    const { transfer } = led.leader;
    const followers = nodes.filter((other) => {
      const { clock, raftState } = other as SimServer;
      const isFollower = raftState?.leaderId === node.id && raftState.currentTerm === term;
      // A follower counts only if it has heard from its leader so recently that it would refuse other
      // votes.
      return isFollower && raftState.hasRecentLeader(clock!.now());
    });
    const isMajority = 2 * (followers.length + 1) > membership.voters.length;
    if (!isMajority || transfer !== null) return;
    const names = followers.map(({ name }) => name).join(' and ');
    throw new Violation(
      'L3',
      `${node.name} led term ${term}, and ${names} followed it, but term ${event.term} has deposed it`,
    );
  }
}
