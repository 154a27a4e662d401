import { majorityOf } from '../../base/log/majority.ts';
import type { Prng } from '../../base/prng.ts';
import { WRONG_CLOCK_MS } from '../../protocol/cluster-time.ts';
import { Violation } from '../observer.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { SCENARIO_MAX_MS } from './scenario-steps.ts';

// Scenarios in which a leader hears all wrong clocks, and as few right ones as possible.

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** How long the missing nodes stay away. */
const LATE_MS = 3000;

/** The most nodes with right clocks that the cluster can do without; the leader first. */
function dispensable({ leader, servers }: FaultWorld): readonly SimServer[] {
  return servers
    .filter(({ wallClock }) => !wallClock.isWrong)
    .sort((a, b) => Number(b === leader) - Number(a === leader))
    .slice(0, servers.length - majorityOf(servers.length));
}

function setWrongClocks({ servers }: FaultWorld, errorMs: number): void {
  for (const { wallClock } of servers)
    if (wallClock.isWrong) wallClock.hold(errorMs, SCENARIO_MAX_MS);
}

function electionAmongWrongClocks(world: FaultWorld): void {
  const { leader } = world;
  if (leader === null) return;
  const missing = dispensable(world);
  world.coverage.count('election among wrong clocks');
  setWrongClocks(world, DAY_MS);
  for (const server of [leader, ...missing]) {
    server.kill();
    server.startLater(missing.includes(server) ? LATE_MS : 1);
  }
}

/** All nodes lose power for an hour, which passes only on their wall clocks. Some come back late. */
function longPowerCut(world: FaultWorld, random: Prng, errorMs: number): void {
  const late = dispensable(world);
  world.coverage.count('power cut of an hour');
  setWrongClocks(world, errorMs);
  for (const server of world.servers) {
    server.powerOff();
    server.wallClock.skip(HOUR_MS);
    server.startLater((late.includes(server) ? LATE_MS : 0) + 100 * random.float());
  }
}

/** The wrong clocks are behind the log, which proves them wrong. So the others settle the time (R8). */
function returnWithResetClocks(world: FaultWorld, random: Prng): void {
  const hasTime = (world.leader?.machine?.clockMs ?? 0) > 0;
  if (!hasTime) return;
  const [right] = dispensable(world);
  longPowerCut(world, random, -365 * DAY_MS);
  world.later(LATE_MS - 1, () => {
    const timeMs = world.leader?.replica?.view.stats.time?.nowMs ?? right!.wallMs;
    const lagMs = Math.round(right!.wallMs - timeMs);
    if (lagMs <= WRONG_CLOCK_MS) return;
    throw new Violation('R8', `clocks that are behind the log hold its time back by ${lagMs} ms`);
  });
}

export const CLOCK_SCENARIOS = {
  'election-among-wrong-clocks': electionAmongWrongClocks,
  'return-with-reset-clocks': returnWithResetClocks,
  // The wrong clocks stood still without power, so nothing tells which are right.
  'return-with-stopped-clocks': (world, random) => longPowerCut(world, random, -HOUR_MS),
} satisfies Record<string, Fault>;
