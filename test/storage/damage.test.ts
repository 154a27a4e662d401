import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { writeU32 } from '../../src/base/bytes/bytes.ts';
import { native } from '../../src/base/bytes/native.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { index } from '../../src/base/log/ids.ts';
import type { Persist } from '../../src/base/log/persist.ts';
import { Prng } from '../../src/base/prng.ts';
import { isZero } from '../../src/storage/log/sectors.ts';
import { describeCorruption } from '../../src/storage/recovery/corruption.ts';
import type { RemovedCorruption } from '../../src/storage/recovery/recovered-log.ts';
import { Storage } from '../../src/storage/storage.ts';
import { amount, slow } from '../amount.ts';
import {
  create,
  directory,
  emptyWorld,
  entries,
  entry,
  logOf,
  open,
  Run,
  readLog,
  refused,
  suspected,
  vote,
  type World,
  worldOf,
} from './world.ts';

/**
 * Damages a small log in many ways, and checks what a start does. It must never use a log that is
 * shorter than what was certainly synced without reporting it, nor return an entry that was never
 * written.
 */

const limits = { ...defaultLimits, segmentBytes: 7 * 1024, batchBytesMax: 4 * 1024 };
const SEGMENT = 'wal-0000000001';
type Image = ReadonlyMap<string, Uint8Array>;

/** Four batches: small entries, long entries, a truncation, and an entry with many zeros. */
const batches: Partial<Persist>[] = [
  { entries: entries(1, 3, 1) },
  { entries: entries(4, 5, 1, 800), commitIndex: index(2) },
  { truncateFrom: index(5), entries: entries(5, 6, 2) },
  { entries: [entry(7, 2, zerosWithin(2200)), entry(8, 2, 'the last')] },
];
/** The log before each batch and after the last one. */
const logs: string[][] = [
  [],
  logOf(entries(1, 3, 1)),
  logOf([...entries(1, 3, 1), ...entries(4, 5, 1, 800)]),
  logOf([...entries(1, 3, 1), ...entries(4, 4, 1, 800), ...entries(5, 6, 2)]),
  logOf([
    ...entries(1, 3, 1),
    ...entries(4, 4, 1, 800),
    ...entries(5, 6, 2),
    entry(7, 2, zerosWithin(2200)),
    entry(8, 2, 'the last'),
  ]),
];
/** Where each batch ends. */
const ends: number[] = [];
/** The directory after a kill: no mark follows the last batch. */
let killed: Image;
/** The directory after a clean stop. */
let closed: Image;

/** Plain `npm test` tries every seventh byte, and those on both sides of each sector's end. */
const STEP = amount(7, 1);
const isTried = (at: number) => at % STEP === 0 || (at + 1) % 512 <= 1;

function zerosWithin(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  bytes.fill(120, 0, 10);
  bytes.fill(121, length - 10);
  return bytes;
}

before(() => {
  const { disk, run } = create(limits);
  run.persistNow({ hardState: vote(3, 1) });
  ends.push(512);
  for (const batch of batches) {
    const before = run.storage.stats.bytes;
    run.persistNow(batch);
    ends.push(ends.at(-1)! + run.storage.stats.bytes - before);
  }
  killed = disk.image();
  assert.deepEqual(ends, [512, 1024, 3072, 3584, 6144]);
  run.close();
  closed = disk.image();
});

function damaged(image: Image, file: string, change: (bytes: Uint8Array) => Uint8Array): Image {
  const copy = new Map(image);
  copy.delete('wal-next');
  copy.set(file, change(copy.get(file)!.slice()));
  return copy;
}

/** Opens the directory and reads the log. If it was truncated, a second start must find the same. */
function start(image: Image): string[] | 'suspect' {
  const world = worldOf(image);
  const { storage } = open(world, limits);
  assert.equal(storage.state.currentTerm, 3);
  assert.equal(storage.state.suspect, storage.recovered.corruption !== null);
  if (storage.recovered.corruption !== null) {
    // There are thousands of images, so only every tenth is checked.
    if (suspects++ % 10 === 0) checkSuspect(image, world, storage.recovered.corruption);
    return 'suspect';
  }
  if (storage.recovered.tornBytes === 0) return readLog(new Run(storage, world.later));
  world.disk.kill();
  const again = open(world, limits);
  assert.equal(again.storage.recovered.tornBytes, 0, 'what was torn is gone');
  assert.deepEqual(again.storage.recovered.termRuns, storage.recovered.termRuns);
  return readLog(again);
}

let suspects = 0;

/** The removed part must be kept, the rest must be intact, and the next start must agree. */
function checkSuspect(image: Image, world: World, corruption: RemovedCorruption): void {
  for (const name of corruption.kept) {
    const same = Buffer.compare(world.disk.image().get(name)!, image.get(SEGMENT)!);
    assert.equal(same, 0, 'kept as it was found');
  }
  world.disk.kill();
  const again = open(world, limits);
  const { recovered, state } = again.storage;
  assert.deepEqual([state.suspect, recovered.corruption, recovered.tornBytes], [true, null, 0]);
  assert.equal(recovered.lastIndex, corruption.goodIndex);
  const log = readLog(again);
  assert.ok(
    logs.some((one) => one.join() === log.join()),
    `[${log}] was never the log`,
  );
}

test('finds a flipped bit in any byte of the log', { skip: slow }, () => {
  for (const [image, marks] of [
    [killed, 0],
    [closed, 1],
  ] as const) {
    const end = ends.at(-1)! + marks * 512;
    for (let at = 0; at < limits.segmentBytes; at++) {
      // Recovering a corrupt log is slow, so only every fifth byte is tested after a clean stop.
      if (!isTried(at) || (marks === 1 && at % 5 !== 0)) continue;
      for (const mask of marks === 0 ? [0x01 << (at % 8)] : [0xff]) {
        const flipped = damaged(image, SEGMENT, (bytes) => {
          bytes[at]! ^= mask;
          return bytes;
        });
        // Checksums cover every byte of header, batches and padding. After the log, a changed byte
        // looks like the beginning of a batch in the next sector, and like a torn one further on.
        const expected = at < end + 512 ? 'suspect' : logs.at(-1);
        assert.deepEqual(start(flipped), expected, `byte ${at} ^ ${mask}`);
      }
    }
  }
});

test('finds a segment that was truncated at any length', { skip: slow }, () => {
  for (let length = 0; length <= limits.segmentBytes; length++) {
    if (!isTried(length)) continue;
    const cut = damaged(killed, SEGMENT, (bytes) => bytes.slice(0, length));
    // A zero after the last batch shows that no other batch began there. Without it, data may be
    // missing.
    const expected = length > ends.at(-1)! ? logs.at(-1) : 'suspect';
    assert.deepEqual(start(cut), expected, `${length} bytes`);
  }
});

test('tells a torn tail from corruption when the log ends in zeros at any offset', {
  skip: slow,
}, () => {
  for (let from = 0; from < limits.segmentBytes; from++) {
    if (!isTried(from)) continue;
    const zero = (bytes: Uint8Array) => bytes.fill(0, from);
    const original = killed.get(SEGMENT)!;
    // After a kill, every batch that wasn't changed must be there.
    const log = start(damaged(killed, SEGMENT, zero));
    const whole = ends.findLastIndex((end) => isZero(original, Math.min(from, end), end));
    if (log !== 'suspect') assert.deepEqual(log, logs[whole], `zeros from ${from}`);
    if (isZero(original, from, original.length)) assert.deepEqual(log, logs.at(-1));
    // A crash leaves complete sectors.
    if (from >= 512 && from % 512 === 0) assert.notEqual(log, 'suspect', `zeros from ${from}`);
    // After a clean stop there is no torn tail: the hard state has the end of the log.
    const stopped = isZero(closed.get(SEGMENT)!, from, limits.segmentBytes);
    const expected = stopped ? logs.at(-1) : 'suspect';
    assert.deepEqual(start(damaged(closed, SEGMENT, zero)), expected, `clean, zeros from ${from}`);
  }
});

test('truncates the last batch if any of its sectors are missing', () => {
  const [from, to] = [ends.at(-2)!, ends.at(-1)!];
  const sectors = (to - from) / 512;
  const original = killed.get(SEGMENT)!;
  for (let subset = 0; subset < 2 ** sectors; subset++) {
    const torn = damaged(killed, SEGMENT, (bytes) => {
      for (let sector = 0; sector < sectors; sector++) {
        if ((subset & (1 << sector)) === 0)
          bytes.fill(0, from + sector * 512, from + sector * 512 + 512);
      }
      return bytes;
    });
    const isWhole = Buffer.compare(torn.get(SEGMENT)!, original) === 0;
    assert.deepEqual(start(torn), isWhole ? logs.at(-1) : logs.at(-2), `subset ${subset}`);
  }
});

test('reports corruption if sectors of an earlier batch are missing', () => {
  const [from, to] = [ends[1]!, ends[2]!];
  for (let subset = 0; subset < 2 ** 4 - 1; subset++) {
    const corrupted = damaged(killed, SEGMENT, (bytes) => {
      for (let at = from; at < to; at += 512) {
        if ((subset & (1 << ((at - from) / 512))) === 0) bytes.fill(0, at, at + 512);
      }
      return bytes;
    });
    const corruption = suspected(worldOf(corrupted), limits);
    assert.equal(corruption.offset, from);
    assert.match(describeCorruption(corruption), /byte 1024.*intact up to entry 3/);
  }
});

test('uses the other slot if one slot of the hard state is corrupt or missing', {
  skip: slow,
}, () => {
  for (const slot of ['state.0', 'state.1']) {
    for (let at = 0; at < 4096; at++) {
      if (!isTried(at)) continue;
      const flipped = damaged(killed, slot, (bytes) => {
        bytes[at]! ^= 0x01;
        return bytes;
      });
      const world = worldOf(flipped);
      const { state } = open(world, limits).storage;
      assert.deepEqual([state.currentTerm, state.votedFor, state.incarnation], [3, 1, 2]);
      const [first, second] = ['state.0', 'state.1'].map((name) => world.disk.image().get(name));
      assert.deepEqual(first, second, 'both are good again');
    }
    const missing = new Map(killed);
    missing.delete(slot);
    assert.deepEqual(start(missing), logs.at(-1));
    for (const length of [0, 1, 512, 4095]) {
      const cut = damaged(killed, slot, (bytes) => bytes.slice(0, length));
      assert.deepEqual(start(cut), logs.at(-1));
    }
  }
});

test('refuses to start without an intact slot of the hard state', () => {
  const flip = (bytes: Uint8Array) => bytes.fill(bytes[100]! ^ 1, 100, 101);
  const both = damaged(damaged(killed, 'state.0', flip), 'state.1', flip);
  assert.equal(refused(worldOf(both), limits).kind, 'state');
  const one = damaged(killed, 'state.0', flip);
  (one as Map<string, Uint8Array>).delete('state.1');
  assert.equal(refused(worldOf(one), limits).kind, 'state');
  const none = new Map(killed);
  none.delete('wal-next');
  none.delete('state.0');
  none.delete('state.1');
  assert.ok(!Storage.isEmpty(worldOf(none).disk), 'and it is not a first start either');
  assert.equal(refused(worldOf(none), limits).kind, 'missing');
});

test('uses the newer slot', () => {
  const world = worldOf(killed);
  const run = open(world, limits);
  const older = world.disk.image().get('state.1')!;
  run.persistNow({ hardState: vote(9, 2) });
  for (const slot of ['state.0', 'state.1']) {
    const stale = damaged(world.disk.image(), slot, () => older);
    assert.equal(open(worldOf(stale), limits).storage.state.currentTerm, 9);
  }
});

test('refuses a directory with other files', () => {
  const world = worldOf(new Map([['photo.jpg', new Uint8Array(9)]]));
  assert.ok(!Storage.isEmpty(world.disk));
  assert.equal(refused(world, limits).kind, 'not-empty');
});

test('names an unknown format version', () => {
  const slot = damaged(killed, 'state.0', (bytes) => {
    bytes[12] = 2;
    writeU32(bytes, 0, native.crc32(bytes, 4, 4096, 0));
    return bytes;
  });
  assert.equal(refused(worldOf(slot), limits).kind, 'version');
  const segment = damaged(killed, SEGMENT, (bytes) => {
    bytes[8] = 2;
    writeU32(bytes, 508, native.crc32(bytes, 0, 508, 0));
    return bytes;
  });
  assert.equal(refused(worldOf(segment), limits).kind, 'version');
});

test('rejects a batch that belongs to another place', () => {
  const batch = killed.get(SEGMENT)!.slice(ends[0], ends[1]);
  // After the log, within it, and one sector after its own place.
  for (const at of [ends[4]!, ends[2]!, ends[1]!, 1536]) {
    const phantom = damaged(killed, SEGMENT, (bytes) => {
      bytes.set(batch, at);
      return bytes;
    });
    assert.equal(start(phantom), 'suspect', `at ${at}`);
  }
});

test('reports corruption if the last batch was written to the wrong sector', () => {
  const misdirected = damaged(killed, SEGMENT, (bytes) => {
    bytes.copyWithin(ends[3]! + 512, ends[3]!, ends[4]!);
    return bytes.fill(0, ends[3]!, ends[3]! + 512);
  });
  assert.equal(suspected(worldOf(misdirected), limits).offset, ends[3]);
});

test('rejects a batch of another log, even at the same offset', () => {
  const second = (text: string, directoryId = directory.directoryId) => {
    const world = emptyWorld();
    Storage.create(world.disk, limits, { ...directory, directoryId });
    const run = open(world, limits);
    run.persistNow({ entries: [entry(1, 1, text)] });
    run.persistNow({ entries: [entry(2, 1, text)] });
    return world.disk.image();
  };
  const own = second('ours');
  const mixed = damaged(own, SEGMENT, (bytes) => {
    bytes.set(second('past').get(SEGMENT)!.subarray(1024, 1536), 1024);
    return bytes;
  });
  assert.match(suspected(worldOf(mixed), limits).what, /does not follow/);
  const foreign = damaged(own, SEGMENT, (bytes) => {
    const other = second('ours', new Uint8Array(16).fill(99)).get(SEGMENT)!;
    bytes.set(other.subarray(512, 1536), 512);
    return bytes;
  });
  assert.match(suspected(worldOf(foreign), limits).what, /checksum/);
});

test('rejects a segment of another directory', () => {
  const unrelated = damaged(killed, SEGMENT, (bytes) => {
    bytes[24]! ^= 1;
    writeU32(bytes, 508, native.crc32(bytes, 0, 508, 0));
    return bytes;
  });
  assert.match(suspected(worldOf(unrelated), limits).what, /doesn't continue/);
});

test('finds segments that are missing, swapped, old or unlisted', () => {
  const { disk, run } = create(limits);
  const all = entries(1, 62, 1, 500);
  for (const one of all) run.persistNow({ entries: [one] });
  const early = disk.image();
  for (const one of entries(63, 90, 1, 500)) run.persistNow({ entries: [one] });
  const late = disk.image();
  run.close();
  const files = [...late.keys()].filter((name) => /^wal-\d/.test(name));
  assert.ok(files.length >= 7 && !early.has(files.at(-1)!));
  for (const file of files) {
    const missing = new Map(late);
    missing.delete(file);
    const world = worldOf(missing);
    const refusal = refused(world, limits);
    assert.deepEqual([refusal.kind, refusal.file], ['missing', file]);
    assert.deepEqual(world.disk.image(), missing, 'nothing was changed');
  }
  const swapped = new Map(late).set(files[2]!, late.get(files[3]!)!);
  assert.equal(suspected(worldOf(swapped), limits).file, files[2]);
  const half = files.find(
    (file) => early.has(file) && early.get(file)!.join() !== late.get(file)!.join(),
  )!;
  const stale = new Map(late).set(half, early.get(half)!);
  // It ends too early, so the next one doesn't continue it.
  assert.equal(suspected(worldOf(stale), limits).file, files[files.indexOf(half) + 1]);
  const oldState = new Map(late)
    .set('state.0', early.get('state.0')!)
    .set('state.1', early.get('state.1')!);
  assert.equal(refused(worldOf(oldState), limits).kind, 'state');
});

/** The drive has sectors of 512 bytes, but rewrites eight of them together. */
test('finds a page that the drive corrupted when the power failed', { skip: slow }, () => {
  const DRIVE_SECTOR_BYTES = 4096;
  const prng = new Prng(4096);
  for (let round = 0; round < 50; round++) {
    // The last batch, which was being written, is in both pages.
    for (const from of [0, DRIVE_SECTOR_BYTES]) {
      const found = start(
        damaged(killed, SEGMENT, (bytes) => {
          bytes.set(prng.bytes(Math.min(DRIVE_SECTOR_BYTES, bytes.length - from)), from);
          return bytes;
        }),
      );
      assert.equal(found, 'suspect', `garbage from byte ${from} on`);
    }
  }
});
