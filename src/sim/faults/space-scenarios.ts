import type { Prng } from '../../base/prng.ts';
import type { SimServer } from '../server.ts';
import type { Fault, FaultWorld } from './fault.ts';
import { restart, SCENARIO_MAX_MS } from './scenario-steps.ts';

// Scenarios around disks that fill up together, so that no node can help the others.

/** Space for all files other than the log and the snapshots. */
const OTHER_BYTES = 8 * 1024;

/** The length of the longest file whose name has this prefix. */
function longest({ disk }: SimServer, prefix: string): number {
  const sizes = [...disk.files].map(([name, { size }]) => (name.startsWith(prefix) ? size : 0));
  return Math.max(0, ...sizes);
}

/**
 * Shrinks all disks at once, so that they are too small for more data, or even for what they hold.
 * Sometimes a node also restarts.
 */
function fullTogether(world: FaultWorld, random: Prng): void {
  const { servers } = world;
  for (const server of servers) {
    const log = 2 * longest(server, 'wal-');
    const snapshots = (1.5 + random.float()) * longest(server, 'snapshot-');
    server.disk.capacityBytes = OTHER_BYTES + log + Math.ceil(snapshots);
  }
  world.coverage.count('all disks full');
  const restarting = servers[random.below(servers.length)]!;
  if (random.chance(0.5)) world.later(0.3 * SCENARIO_MAX_MS, () => restart(restarting));
  world.later(SCENARIO_MAX_MS, () => {
    for (const { disk } of servers) disk.capacityBytes = Number.POSITIVE_INFINITY;
  });
}

export const SPACE_SCENARIOS = { 'full-together': fullTogether } satisfies Record<string, Fault>;
