import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import type { LinkShape } from '../../src/sim/platform/link.ts';
import { type SimClient, show, World } from './world.ts';

export const KIB = 1024;
export const MIB = KIB * KIB;

export const link = (roundTripMs: number, megabitsPerSecond: number): LinkShape => ({
  roundTripMs,
  megabitsPerSecond,
});

/** The shortest log files for values of this size, because a simulated disk allocates them whole. */
const limitsFor = (valueBytesMax: number): Partial<Limits> => ({
  valueBytesMax,
  entryBytesMax: 2 * valueBytesMax + 16 * KIB,
  batchBytesMax: 2 * valueBytesMax + 32 * KIB,
  segmentBytes: 2 * valueBytesMax + 64 * KIB,
});

/** A cluster with a leader and forwarding followers, whose links have distance and bandwidth. Clients are
 *  beside their nodes. */
export class DistantWorld extends World {
  constructor(shape: LinkShape, size = 3, limits: Partial<Limits> = {}) {
    super(1, size, {
      ...defaultLimits,
      ...limitsFor(limits.valueBytesMax ?? 512 * KIB),
      ...limits,
    });
    this.follower = 'proxy';
    this.startAll();
    this.elect();
    this.upgraded();
    this.network.shapeAll(
      this.members.map(({ host }) => host),
      shape,
    );
    this.run(1000);
    for (const node of this.nodes) node.trace.length = 0;
  }

  /** Every change of a role since the links became slow, even a pre-vote. */
  get roleChanges(): readonly string[] {
    return this.nodes.flatMap(({ member, trace }) =>
      trace.flatMap((event) => (event.kind === 'role' ? `${member.name}: ${event.reason}` : [])),
    );
  }

  /** Runs until the client has this many replies. */
  repliesOf(client: SimClient, count = 1): readonly string[] {
    this.until(() => client.replies.length >= count, 120_000);
    return client.replies.map(show);
  }

  /** The simulated time that `work` takes. */
  time(work: () => void): number {
    const sinceMs = this.scheduler.nowMs;
    work();
    return this.scheduler.nowMs - sinceMs;
  }
}
