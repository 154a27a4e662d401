import { assert } from '../../../src/base/assert.ts';
import { native } from '../../../src/base/bytes/native.ts';
import type { Prng } from '../../../src/base/prng.ts';
import { isRefusal } from '../../../src/storage/recovery/refusal.ts';
import { SLOT_NAMES } from '../../../src/storage/state/hard-state.ts';
import { Storage } from '../../../src/storage/storage.ts';
import { type Life, start, tryStart } from './life.ts';
import { type Bounds, Reachable } from './reachable.ts';
import { type Image, RecordingDisk } from './recording-disk.ts';

export interface ExploreOptions {
  /** How many disk states are tried at each instant. */
  readonly bounds: Bounds;
  /**
   * A second crash can hit the start that follows the first one. It is tried with these bounds,
   * after one of every `secondEvery` first crashes.
   */
  readonly secondBounds: Bounds;
  readonly secondEvery: number;
  /** For one of every `slotEvery` disk states, each hard-state slot is also corrupted. */
  readonly slotEvery: number;
  /** Contents of corrupt files. A start must keep a copy of them. */
  readonly corrupt: readonly Uint8Array[];
}

/** Counts of what was tried. */
export interface Explored {
  /** Instants at which a crash was tried. */
  instants: number;
  /** Distinct disk states from which a start was tried. */
  states: number;
  /** Distinct disk states after a second crash, during such a start. */
  secondStates: number;
  /** Starts with one corrupt hard-state slot. */
  slots: number;
  /** Starts that truncated a half-written log tail. */
  torn: number;
  /** Starts that found a corrupt log. */
  corruptions: number;
}

/**
 * Starts the real recovery from every disk state that a crash during this life could have left, and
 * checks the result. Throws if a promise is broken.
 */
export function explore(life: Life, options: ExploreOptions, random: Prng): Explored {
  const explored: Explored = {
    instants: 0,
    states: 0,
    secondStates: 0,
    slots: 0,
    torn: 0,
    corruptions: 0,
  };
  const reachable = new Reachable(life.disk);
  const seen = new Set<string>();
  let at = 0;
  for (; at < life.startedAt; at++) reachable.step();
  do {
    explored.instants++;
    const epoch = life.ledger.epoch(at);
    for (const image of reachable.images(options.bounds, random)) {
      const key = `${epoch} ${fingerprint(image)}`;
      if (seen.has(key)) continue;
      seen.add(key);
      explored.states++;
      const disk = recoverAndCheck(life, at, image, options, explored);
      if (explored.states % options.slotEvery === 0) checkSlots(life, at, image, explored);
      if (explored.states % options.secondEvery === 0) {
        exploreSecond(life, at, disk, options, explored, random);
      }
    }
    at++;
  } while (reachable.step());
  return explored;
}

/** Crashes the start that follows the first crash, and checks the next one. */
function exploreSecond(
  life: Life,
  at: number,
  disk: RecordingDisk,
  options: ExploreOptions,
  explored: Explored,
  random: Prng,
): void {
  const reachable = new Reachable(disk);
  const seen = new Set<string>();
  do {
    for (const image of reachable.images(options.secondBounds, random)) {
      const key = fingerprint(image);
      if (seen.has(key)) continue;
      seen.add(key);
      explored.secondStates++;
      recoverAndCheck(life, at, image, options, explored);
    }
  } while (reachable.step());
}

/**
 * Corrupts one hard-state slot. Either the other one has everything promised, or it was being
 * written at the crash and the start must refuse.
 */
function checkSlots(life: Life, at: number, image: Image, explored: Explored): void {
  for (const slot of SLOT_NAMES) {
    const bytes = image.get(slot)?.slice();
    if (bytes === undefined || bytes.length === 0) continue;
    bytes[bytes.length - 1]! ^= 1;
    const disk = new RecordingDisk(new Map(image).set(slot, bytes));
    const found = tryStart(disk, life.setting);
    if (isRefusal(found)) continue;
    explored.slots++;
    life.ledger.check(at, found);
  }
}

function recoverAndCheck(
  life: Life,
  at: number,
  image: Image,
  { corrupt }: ExploreOptions,
  explored: Explored,
): RecordingDisk {
  const disk = new RecordingDisk(image);
  try {
    const isEmpty = Storage.isEmpty(disk);
    assert(
      !isEmpty || !life.ledger.wasOpened(at),
      () => 'a directory that was in use appears empty',
    );
    const found = start(disk, life.setting);
    life.ledger.check(at, found);
    const { tornBytes, corruption } = found.storage.recovered;
    if (tornBytes > 0) explored.torn++;
    if (corruption !== null) explored.corruptions++;
    assert(
      corruption === null || corrupt.length > 0,
      () => `a crash was mistaken for corruption: ${corruption!.file}, ${corruption!.what}`,
    );
    const files = [...disk.image().values()];
    for (const bytes of corrupt) {
      assert(
        files.some((file) => isSame(file, bytes)),
        () => 'the start has kept no copy of a corrupt file',
      );
    }
  } catch (error) {
    const what = (error as Error).message;
    throw new Error(`after operation ${at} of ${life.disk.operations.length}: ${what}`, {
      cause: error,
    });
  }
  return disk;
}

function fingerprint(image: Image): string {
  const parts = [...image].map(([name, bytes]) => {
    return `${name} ${bytes.length} ${native.crc32(bytes, 0, bytes.length, 0)}`;
  });
  return parts.sort().join();
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, i) => byte === other[i]);
}
