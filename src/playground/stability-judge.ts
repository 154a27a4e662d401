import type { TraceEvent } from '../raft/trace.ts';
import { Observer, type SimNode, type SimWorldView, Violation } from '../sim/observer.ts';
import type { SimServer } from '../sim/server.ts';

/**
 * Checks invariant L3 all the time: no node deposes a leader that a majority follows. `dkvs sim` checks
 * that only after its faults have stopped, because some faults may rightly cost a leader its role.
 */
export class StabilityJudge extends Observer {
  private world: SimWorldView | null = null;
  /** By node: the term that it leads, and since when. */
  private readonly led = new Map<number, { readonly term: number; readonly sinceMs: number }>();

  override began(world: SimWorldView): void {
    this.world = world;
  }

  override stopped({ id }: SimNode): void {
    this.led.delete(id);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind !== 'role') return;
    const led = this.led.get(node.id);
    const { nodes, nowMs } = this.world!;
    if (event.role === 'leader') {
      this.led.set(node.id, { term: event.term, sinceMs: nowMs });
      return;
    }
    this.led.delete(node.id);
    const { timing, transfer, membership } = node.raftState!;
    // A new leader may still be deposed by a campaign that began before it won.
    const isNew = led === undefined || nowMs - led.sinceMs < timing.electionTimeoutMaxMs;
    if (isNew || event.term <= led.term) return;
    const { term } = led;
    const followers = nodes.filter((other) => {
      const { clock, raftState } = other as SimServer;
      const isFollower = raftState?.leaderId === node.id && raftState.currentTerm === term;
      // The follower has heard from its leader so recently that it would refuse to vote for another
      // node.
      return isFollower && raftState.isLoyal(clock!.now());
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
