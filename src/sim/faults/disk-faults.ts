import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { DiskOperation } from '../platform/disk.ts';
import type { SimServer } from '../server.ts';
import { anyUp, duration, type Fault, type FaultWorld } from './fault.ts';
import { restart } from './scenario-steps.ts';

// Faults that make disks slow, full or failing. Synced data stays intact (but see damage-faults.ts).

const SECTOR_BYTES = 512;
const SLOW_MAX_MS = 8000;
const HANG_MAX_MS = 5000;
const FULL_MAX_MS = 8000;
const ERRORS_MAX_MS = 3000;

/** Makes some of the given kinds of disk operations fail for a while. */
function failSome(
  world: FaultWorld,
  random: Prng,
  server: SimServer,
  operations: readonly DiskOperation[],
  chance = pick(random, [0.02, 0.1, 0.5]),
): void {
  const own = random.fork();
  const faults = {
    errorOf: (operation: DiskOperation) => {
      if (!operations.includes(operation) || !own.chance(chance)) return null;
      world.coverage.count(`disk error: ${operation}`);
      server.erred = true;
      if (operation === 'read' && !server.damage.log) {
        // The node treats unreadable data as corrupt, and may truncate its log there.
        server.damage.log = true;
        world.observer.damaged(server, { what: 'unreadable', path: '', offset: 0, length: 0 });
      }
      return 'EIO';
    },
    // The kernel copies a write page by page, so a failed write stops at a sector boundary.
    partOf: (length: number) => own.below(Math.floor(length / SECTOR_BYTES) + 1) * SECTOR_BYTES,
  };
  server.disk.faults = faults;
  world.later(duration(random, ERRORS_MAX_MS), () => {
    if (server.disk.faults === faults) server.disk.faults = null;
  });
}

export const DISK_FAULTS = {
  'disk-slow': (world, random) => {
    const server = pick(random, world.servers);
    const before = server.usualDiskDelay;
    world.coverage.count('slow disk');
    server.diskDelay = { minMs: 5, maxMs: 60, longChance: 0.1, longMs: 1000 };
    world.later(duration(random, SLOW_MAX_MS), () => {
      server.diskDelay = before;
    });
  },
  'disk-hang': (world, random) => {
    const server = random.chance(0.5) ? world.leader : anyUp(world, random);
    if (server === null) return;
    world.coverage.count('hung disk');
    server.diskHangsUntilMs = world.scheduler.nowMs + HANG_MAX_MS * random.float();
  },
  'disk-full': (world, random) => {
    const server = pick(random, world.servers);
    world.coverage.count('disk nearly full');
    server.disk.capacityBytes = server.disk.usedBytes + random.below(20_000);
    world.later(duration(random, FULL_MAX_MS), () => {
      server.disk.capacityBytes = Number.POSITIVE_INFINITY;
    });
  },
  'sync-error': (world, random) => failSome(world, random, pick(random, world.servers), ['sync']),
  'disk-errors': (world, random) => {
    const server = pick(random, world.servers);
    // A failed read during a start looks like corruption, and may make the node a suspect.
    const reads = world.damageLimit.claim(server) ? (['read'] as const) : [];
    failSome(world, random, server, [...reads, 'write', 'create', 'rename']);
  },
  // A running node hardly reads, so this one is restarted.
  'read-error': (world, random) => {
    const server = anyUp(world, random);
    if (server === null || !world.damageLimit.claim(server)) return;
    failSome(world, random, server, ['read'], 0.2);
    restart(server);
  },
} satisfies Record<string, Fault>;
