import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { cutOff, demandSuccessor, healServers } from './scenario-steps.ts';

// Fault scenarios in which all disks and links are slow at once, so that no fast majority can help. That
// happens with throttled cloud volumes, or with members on different continents. Every sync stays below
// `storageStallMs`.

const SYNC_MS = [0, 120, 250, 700] as const;
const ONE_WAY_MS = [0, 0, 40, 100] as const;
/** L15: a lost leader is replaced within the time of this many syncs, plus `SLACK_MS`. */
const SYNCS_MAX = 10;
const SLACK_MS = 3000;
/** The time to replace a leader may also include this many message delays, which allows for a split
 *  vote. */
const MESSAGES_MAX = 14;
/**
 * How long everything is slow before the leader is lost, so that the disks are busy with slow writes
 * then.
 */
const BEFORE_MAX_MS = 1000;
const SLOW_MAX_MS = 15_000;

export const SLOW_SCENARIO_MAX_MS: number =
  BEFORE_MAX_MS + SYNCS_MAX * SYNC_MS[3] + SLACK_MS + MESSAGES_MAX * ONE_WAY_MS[3];

/** Slows down all disks and links. @returns the longest sync, and the delay of a message */
function slowDown(world: FaultWorld, random: Prng): readonly [syncMs: number, oneWayMs: number] {
  const syncMs = pick(random, SYNC_MS);
  const oneWayMs = syncMs === 0 ? ONE_WAY_MS[3] : pick(random, ONE_WAY_MS);
  const minMs = syncMs * pick(random, [0.5, 0.99]);
  if (syncMs > 0) {
    for (const server of world.servers) {
      server.diskDelay = { minMs, maxMs: syncMs, longChance: 0, longMs: 0 };
    }
  }
  world.network.slowDown(oneWayMs);
  return [syncMs, oneWayMs];
}

function speedUp({ network, servers }: FaultWorld): void {
  for (const server of servers) server.diskDelay = server.usualDiskDelay;
  network.slowDown(0);
}

/** Slows down all disks and links while the run's other faults continue. Only safety is required during
 *  that time. */
function slowEverywhere(world: FaultWorld, random: Prng): void {
  world.coverage.count('all disks and links slow');
  slowDown(world, random);
  world.later(SLOW_MAX_MS * random.float(), () => speedUp(world));
}

/** The leader is killed or isolated, and the others must replace it while everything is still slow. */
function slowFailover(world: FaultWorld, random: Prng): void {
  const [syncMs, oneWayMs] = slowDown(world, random);
  const withinMs = SYNCS_MAX * syncMs + SLACK_MS + MESSAGES_MAX * oneWayMs;
  world.later(BEFORE_MAX_MS * random.float(), () => {
    const { leader, servers } = world;
    if (leader !== null) {
      world.coverage.count('leader lost while all disks and links are slow');
      if (random.chance(0.5)) leader.kill();
      else cutOff(world, leader);
      const others = servers.filter((server) => server !== leader);
      const when = `the loss of the leader, with syncs of ${syncMs} ms and messages of ${oneWayMs} ms`;
      demandSuccessor(world, others, withinMs, when);
    }
    world.later(withinMs + 1, () => {
      speedUp(world);
      healServers(world);
      if (leader?.isUp === false) leader.startLater(1);
    });
  });
}

export const SLOW_FAULTS = { 'slow-everywhere': slowEverywhere } satisfies Record<string, Fault>;
export const SLOW_SCENARIOS = { 'slow-failover': slowFailover } satisfies Record<string, Fault>;
