import type { Prng } from '../../base/prng.ts';
import { segmentIdOf } from '../../storage/log/segment.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import {
  corruptLog,
  corruptSlot,
  corruptSnapshot,
  type Damage,
  inflict,
  lostWrite,
  misdirectedWrite,
} from './damage.ts';
import { durableState, isEstablished, stateIn } from './durable-state.ts';
import { anyUp, type Fault, type FaultWorld } from './fault.ts';
import { whileWriting } from './power.ts';

// Faults that destroy synced data, on as many nodes as the damage limit allows (damage-limit.ts).

/**
 * The physical sector of many drives, which they write as one piece even if they offer 512-byte sectors.
 */
const DRIVE_SECTOR_BYTES = 4096;
const COPY_AGE_MAX_MS = 6000;

function damageLog(
  world: FaultWorld,
  random: Prng,
  draw: (server: SimServer, random: Prng) => Damage | null,
): void {
  const server = pick(random, world.servers);
  const damage = draw(server, random);
  if (damage === null || !world.damageLimit.claim(server)) return;
  server.damage.log = true;
  inflict(world, server, damage);
  // A running node reads its log only for a slow follower, so half of the time the node is restarted to
  // make it find the damage.
  if (server.isUp && random.chance(0.5)) {
    server.kill();
    world.restartLater(server);
  }
}

/**
 * Corrupts one slot of the hard state, but only while the other one is good. With both gone, a running
 * node would lose its promises without noticing, so this rule holds even in runs without a damage limit.
 */
function damageSlot(world: FaultWorld, random: Prng): void {
  const server = pick(random, world.servers);
  const damage = corruptSlot(server, random);
  const hasBadSlot = world.damageLimit.isDamaged(server) && server.damage.hardState;
  if (damage === null || hasBadSlot || !world.damageLimit.claim(server)) return;
  server.damage.hardState = true;
  inflict(world, server, damage);
}

/**
 * The power fails while a drive writes one of its own sectors, and all 4096 bytes of it are garbage
 * afterwards, even those of earlier batches that were synced and acknowledged (SPEC.md, A7).
 */
function tearDriveSector(world: FaultWorld, random: Prng): void {
  const server = anyUp(world, random);
  if (server === null) return;
  whileWriting(world, server, () => {
    const write = server.disk.firstUnsynced((name) => segmentIdOf(name) > 0);
    if (write === null || !world.damageLimit.claim(server)) return;
    const first = Math.floor(write.offset / DRIVE_SECTOR_BYTES);
    const last = Math.floor((write.offset + write.length - 1) / DRIVE_SECTOR_BYTES);
    const sector = pick(random, [first, last]);
    const offset = sector * DRIVE_SECTOR_BYTES;
    const size = server.disk.files.get(write.path)?.size ?? 0;
    const length = Math.min(DRIVE_SECTOR_BYTES, size - offset);
    server.powerOff();
    // The power cut may remove a new segment, whose name wasn't synced yet.
    if (server.disk.files.has(write.path)) {
      server.damage.log = true;
      const damage = { what: 'torn drive sector', path: write.path, offset, length } as const;
      inflict(world, server, { ...damage, bytes: random.bytes(length) });
    }
    world.restartLater(server);
  });
}

/**
 * Replaces a node's data directory. The node forgets its promises, and may never serve again under its
 * name.
 */
function replaceDirectory(
  world: FaultWorld,
  server: SimServer,
  what: 'wiped' | 'restored',
  image: ReadonlyMap<string, Uint8Array>,
): void {
  if (server.isUp) server.kill();
  server.damage.lost = true;
  world.coverage.count(what);
  world.observer.damaged(server, { what, path: '', offset: 0, length: 0 });
  server.disk.replace(image);
  world.restartLater(server);
}

/**
 * Whether the cluster can do without this node for good. A node in its first start needs nearly all
 * others (docs/internals/admission.md), so all others must have finished theirs.
 */
function mayForget(world: FaultWorld, server: SimServer): boolean {
  const others = world.servers.filter((other) => other !== server);
  return others.every(isEstablished) && world.damageLimit.claimForgetting(server);
}

/**
 * Whether all other nodes know the latest start of this node's directory. Only then can they detect
 * an older copy of it (docs/internals/admission.md, "Old copies").
 */
function isKnownToAll(world: FaultWorld, server: SimServer): boolean {
  const own = durableState(server);
  if (own === null) return false;
  return world.servers.every((other) => {
    if (other === server) return true;
    const binding = durableState(other)?.bindings.find(({ nodeId }) => nodeId === server.id);
    return binding !== undefined && binding.incarnation >= own.incarnation;
  });
}

export const DAMAGE_FAULTS = {
  'corrupt-log': (world, random) => damageLog(world, random, corruptLog),
  'corrupt-hard-state': damageSlot,
  'lost-write': (world, random) => damageLog(world, random, lostWrite),
  'misdirected-write': (world, random) => damageLog(world, random, misdirectedWrite),
  'corrupt-snapshot': (world, random) => damageLog(world, random, corruptSnapshot),
  'tear-drive-sector': tearDriveSector,
  // The data directory is emptied.
  wipe: (world, random) => {
    const server = pick(random, world.servers);
    if (mayForget(world, server)) replaceDirectory(world, server, 'wiped', new Map());
  },
  // The data directory is set back to an older copy.
  restore: (world, random) => {
    const server = pick(random, world.servers);
    if (server.isUp) server.kill();
    const copy = server.disk.image();
    world.restartLater(server);
    world.later(1000 + COPY_AGE_MAX_MS * random.float(), () => {
      const then = stateIn((name) => copy.get(name) ?? null)?.incarnation ?? 0;
      const now = durableState(server)?.incarnation ?? 0;
      // Only nodes that stay members get an old copy. After a removal, no member that knows the node may
      // be left, and a copy from a time when it was the only voter could lead a cluster of its own.
      if (!world.roster.isStaying(server.id)) return;
      if (then === 0 || then === now || !isKnownToAll(world, server)) return;
      if (mayForget(world, server)) replaceDirectory(world, server, 'restored', copy);
    });
  },
} satisfies Record<string, Fault>;
