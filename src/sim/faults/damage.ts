import type { Prng } from '../../base/prng.ts';
import {
  BATCH_HEADER_BYTES,
  batchExtent,
  decodeBatchHeader,
  directorySalt,
} from '../../storage/log/batch.ts';
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  segmentIdOf,
} from '../../storage/log/segment.ts';
import { snapshotIndexOf } from '../../storage/snapshot/snapshot-file.ts';
import { SLOT_BYTES, SLOT_NAMES } from '../../storage/state/hard-state.ts';
import type { SimDamageReport } from '../observer.ts';
import { pick } from '../pick.ts';
import type { SimServer } from '../server.ts';
import type { FaultWorld } from './fault.ts';

const SECTOR_BYTES = 512;
/** How much of the log's end counts as recent: about a second of writes under load. */
const RECENT_BYTES = 8 * 1024;

/** A range of bytes to overwrite on a disk. The checkers are told before it happens. */
export interface Damage extends SimDamageReport {
  readonly bytes: Uint8Array;
}

export function inflict(world: FaultWorld, server: SimServer, damage: Damage): void {
  world.coverage.count(damage.what);
  world.observer.damaged(server, damage);
  server.disk.damage(damage.path, damage.offset, damage.bytes);
}

// Each function below draws one kind of damage, or returns null if the disk has nothing to damage.

/** A bit of the log flips, or a whole sector turns to garbage. */
export function corruptLog(server: SimServer, random: Prng): Damage | null {
  const files = segmentsOf(server);
  if (files.length === 0) return null;
  const { path, bytes, end } = pick(random, files);
  const offset = random.below(end);
  if (random.chance(0.5)) return flipped(path, bytes, offset, random);
  const from = offset - (offset % SECTOR_BYTES);
  return {
    what: 'corruption',
    path,
    offset: from,
    length: SECTOR_BYTES,
    bytes: random.bytes(SECTOR_BYTES),
  };
}

/** A bit flips in one of the two newest snapshots. */
export function corruptSnapshot(server: SimServer, random: Prng): Damage | null {
  const names = server.disk.list().filter((name) => snapshotIndexOf(name) > 0);
  return names.length === 0 ? null : corruptSnapshotFile(server, pick(random, names), random);
}

export function corruptSnapshotFile(server: SimServer, path: string, random: Prng): Damage | null {
  const bytes = server.disk.durableFile(path);
  if (bytes === null || bytes.length === 0) return null;
  return { ...flipped(path, bytes, random.below(bytes.length), random), what: 'corrupt snapshot' };
}

/** A bit flips in a file that a running node no longer writes to. */
export function corruptOldFile(server: SimServer, random: Prng): Damage | null {
  const old = segmentsOf(server).slice(0, -1);
  if (old.length === 0 || random.chance(0.3)) return corruptSnapshot(server, random);
  const { path, bytes, end } = pick(random, old);
  return flipped(path, bytes, random.below(end), random);
}

/** A bit flips in one of the two slots of the hard state. */
export function corruptSlot(server: SimServer, random: Prng): Damage | null {
  const path = pick(random, SLOT_NAMES);
  const bytes = server.disk.durableFile(path);
  if (bytes?.length !== SLOT_BYTES) return null;
  return flipped(path, bytes, random.below(SLOT_BYTES), random);
}

/**
 * Simulates a lost write: a sector of a batch still holds its old zeros although the sync succeeded. The
 * last batch is spared, because that would look like a shorter log, which a node can't notice by itself
 * (docs/internals/storage.md).
 */
export function lostWrite(server: SimServer, random: Prng): Damage | null {
  const place = beforeLastBatch(server, random);
  if (place === null) return null;
  return { what: 'lost-write', ...place, bytes: new Uint8Array(SECTOR_BYTES) };
}

/** Notes where the log ends now. The result turns all that is written after that into zeros, if the log
 *  continues in the same segment and has two more batches: one of them has entries. */
export function laterLoss(server: SimServer): () => Damage | null {
  const before = segmentsOf(server).at(-1);
  // The last sectors of a batch may be zeros, so the loss begins where that batch begins.
  const offset = before === undefined ? 0 : lastBatchAt(before);
  return () => {
    const after = segmentsOf(server).at(-1);
    if (before === undefined || after?.path !== before.path) return null;
    if (offset === 0 || lastBatchAt(after) <= before.end) return null;
    const length = after.end - offset;
    const bytes = new Uint8Array(length);
    return { what: 'lost end of the log', path: after.path, offset, length, bytes };
  };
}

/** Simulates a misdirected write: the disk wrote one sector to the place of another. */
export function misdirectedWrite(server: SimServer, random: Prng): Damage | null {
  const place = beforeLastBatch(server, random);
  if (place === null) return null;
  const from = pick(random, segmentsOf(server));
  const sectors = Math.floor(from.end / SECTOR_BYTES);
  const offset = random.below(sectors) * SECTOR_BYTES;
  const bytes = from.bytes.slice(offset, offset + SECTOR_BYTES);
  return { what: 'misdirected-write', ...place, bytes };
}

/** Applies `corruptLog` or `misdirectedWrite` to the recent part of the log, which a slow follower needs.
 *  The last batch is spared. */
export function corruptRecent(server: SimServer, random: Prng): Damage | null {
  const segment = segmentsOf(server).at(-1);
  if (segment === undefined) return null;
  const { path, bytes } = segment;
  const last = lastBatchAt(segment);
  const first = Math.max(SEGMENT_HEADER_BYTES, last - RECENT_BYTES);
  const sectors = Math.floor((last - first) / SECTOR_BYTES);
  if (sectors <= 0) return null;
  const offset = first + random.below(sectors) * SECTOR_BYTES;
  if (random.chance(0.5)) return flipped(path, bytes, offset + random.below(SECTOR_BYTES), random);
  const from = first + random.below(sectors) * SECTOR_BYTES;
  const moved = bytes.slice(from, from + SECTOR_BYTES);
  return { what: 'misdirected-write', path, offset, length: SECTOR_BYTES, bytes: moved };
}

interface Segment {
  readonly path: string;
  readonly bytes: Uint8Array;
  /** The end of the last sector that is not all zeros. */
  readonly end: number;
}

function segmentsOf(server: SimServer): readonly Segment[] {
  const names = server.disk.list().filter((name) => segmentIdOf(name) > 0);
  return names.flatMap((path) => {
    const bytes = server.disk.durableFile(path);
    return bytes === null || bytes.length === 0 ? [] : [{ path, bytes, end: endOf(bytes) }];
  });
}

/** Finds the end of a file's data, before its trailing zeros. It is a top-level function for speed: V8
 *  discards the optimized code of a loop in a closure together with the closure. */
function endOf(bytes: Uint8Array): number {
  let end = bytes.length;
  while (end > SECTOR_BYTES && bytes[end - 1] === 0) end--;
  return Math.min(bytes.length, Math.ceil(end / SECTOR_BYTES) * SECTOR_BYTES);
}

function beforeLastBatch(
  server: SimServer,
  random: Prng,
): { path: string; offset: number; length: number } | null {
  const places = segmentsOf(server).flatMap((segment) => {
    const sectors = Math.floor((lastBatchAt(segment) - SEGMENT_HEADER_BYTES) / SECTOR_BYTES);
    return sectors > 0 ? [{ path: segment.path, sectors }] : [];
  });
  if (places.length === 0) return null;
  const { path, sectors } = pick(random, places);
  const offset = SEGMENT_HEADER_BYTES + random.below(sectors) * SECTOR_BYTES;
  return { path, offset, length: SECTOR_BYTES };
}

function lastBatchAt({ bytes }: Segment): number {
  const header = decodeSegmentHeader(bytes);
  if (typeof header !== 'object') return 0;
  const salt = directorySalt(header.directoryId);
  let last = 0;
  for (let at = SEGMENT_HEADER_BYTES; at + BATCH_HEADER_BYTES <= bytes.length;) {
    const batch = decodeBatchHeader(bytes, at, salt);
    if (typeof batch === 'string') break;
    last = at;
    at += batchExtent(batch.bodyBytes);
  }
  return last;
}

function flipped(path: string, bytes: Uint8Array, offset: number, random: Prng): Damage {
  const byte = bytes[offset]! ^ (1 << random.below(8));
  return { what: 'corruption', path, offset, length: 1, bytes: Uint8Array.of(byte) };
}
