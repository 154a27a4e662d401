import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import type { Entry } from '../../src/base/log/entry.ts';
import { index, NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import type { HardState } from '../../src/base/log/persist.ts';
import { Prng } from '../../src/base/prng.ts';
import { amount, slow } from '../amount.ts';
import { seeds } from '../seeds.ts';
import { type Explored, type ExploreOptions, explore } from './crash-images/explore.ts';
import { Life } from './crash-images/life.ts';
import { type Image, Killed, RecordingDisk } from './crash-images/recording-disk.ts';
import { entry, directory as small } from './world.ts';

/**
 * Checks every state that a power cut could leave on the disk. They are derived from the recorded
 * writes and syncs of the storage.
 */

const statesMax = 200;
const SECTOR_BYTES = 512;
/** The number of operations in one run. */
const ACTIONS = 12;
/** With these, an update of the hard state changes several sectors of a slot. */
const directory = { ...small, membersImage: new Uint8Array(700).fill(77) };
const setting = {
  limits: { ...defaultLimits, segmentBytes: 3 * 1024, batchBytesMax: 2 * 1024 },
  directory,
};
const secondBounds = { statesMax: 8, samples: 6 };
const options: ExploreOptions = {
  bounds: { statesMax, samples: Math.ceil(statesMax / 4) },
  secondBounds,
  secondEvery: 24,
  slotEvery: 6,
  corrupt: [],
};
const total: Explored = {
  instants: 0,
  states: 0,
  secondStates: 0,
  slots: 0,
  torn: 0,
  corruptions: 0,
};
const count = (explored: Explored): void => {
  for (const [what, times] of Object.entries(explored)) total[what as keyof Explored] += times;
};
after(() => console.log(`# crash images: ${JSON.stringify(total)}`));

/** Random requests of a core, while earlier ones wait for the disk. */
function work(life: Life, random: Prng): void {
  const { disk, ledger, storage } = life;
  let { currentTerm, votedFor, suspect } = storage.state;
  const anew = () => {
    currentTerm = term(currentTerm + 1 + random.below(2));
    votedFor = random.chance(0.5) ? NOBODY : nodeId(1 + random.below(3));
    return { currentTerm, votedFor, suspect };
  };
  const some = (from: number) =>
    Array.from({ length: 1 + random.below(3) }, (_, i) => {
      const text = 'x'.repeat(random.chance(0.5) ? random.below(60) : random.below(1500));
      return entry(from + i, currentTerm, text);
    });
  for (let action = 0; action < ACTIONS; action++) {
    const length = ledger.log.length;
    switch (random.below(8)) {
      case 0:
        life.persist({ hardState: anew() });
        break;
      case 1:
        life.persist({ hardState: anew(), entries: some(length + 1) });
        break;
      case 2:
        if (length > 0) cut(life, 1 + random.below(length), anew(), some);
        break;
      case 3:
        storage.writeMark();
        break;
      case 4:
        if (random.chance(0.5)) life.admit();
        else if (suspect) {
          suspect = false;
          life.persist({ hardState: { currentTerm, votedFor, suspect } });
        }
        break;
      default:
        if (currentTerm > 0) life.persist({ entries: some(length + 1) });
    }
    if (random.chance(0.3)) disk.run();
    for (let steps = random.below(4); steps > 0; steps--) disk.step();
  }
  disk.run();
}

/** Truncates the log, and sometimes appends other entries. */
function cut(life: Life, at: number, hardState: HardState, some: (from: number) => Entry[]): void {
  const entries = at % 2 === 0 ? some(at) : [];
  life.persist({ hardState, truncateFrom: index(at), entries });
}

function exploreLife(
  before: Image,
  random: Prng,
  body: (life: Life, random: Prng) => void,
  corrupted: Uint8Array[] = [],
): void {
  const life = new Life(new RecordingDisk(before), setting);
  body(life, random);
  count(explore(life, { ...options, corrupt: corrupted }, random));
}

/** A run of each kind with each seed. */
function fromSeeds(body: (random: Prng) => void): void {
  for (const seed of seeds(amount(1, 2))) {
    try {
      body(new Prng(seed));
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
}

test('recovers after a crash at any point between the first start and a clean stop', () => {
  fromSeeds((random) => {
    exploreLife(new Map(), random, (life) => {
      work(life, random);
      life.close();
    });
  });
});

/** A directory after a kill, without a mark after the last batch. */
function killed(random: Prng): Image {
  const life = new Life(new RecordingDisk(), setting);
  work(life, random);
  const { currentTerm, votedFor, suspect } = life.storage.state;
  const inTerm = term(currentTerm + 1);
  life.persist({ hardState: { currentTerm: inTerm, votedFor, suspect } });
  life.disk.run();
  life.persist({ entries: [entry(life.ledger.log.length + 1, inTerm, 'x'.repeat(1200))] });
  life.disk.run();
  return life.disk.image();
}

const segmentsOf = (image: Image) =>
  [...image.keys()].filter((name) => /^wal-\d/.test(name)).sort();

/** The image with one changed file. */
function changed(image: Image, file: string, change: (bytes: Uint8Array) => void): Image {
  const bytes = image.get(file)!.slice();
  change(bytes);
  return new Map(image).set(file, bytes);
}

test('recovers after another crash that follows a kill or a torn tail', { skip: slow }, () => {
  fromSeeds((random) => {
    const before = killed(random);
    exploreLife(before, random, work);
    const last = segmentsOf(before).at(-1)!;
    const end = before.get(last)!.findLastIndex((byte) => byte !== 0);
    const from = end - (end % SECTOR_BYTES);
    if (from === 0) return;
    const torn = changed(before, last, (bytes) => bytes.fill(0, from));
    exploreLife(torn, random, work);
  });
});

test('syncs again what a killed process left unsynced', { skip: slow }, () => {
  fromSeeds((random) => {
    for (const before of [new Map(), killed(random)]) {
      for (let killAt = 1; ; killAt += 1 + random.below(6)) {
        const disk = new RecordingDisk(before);
        disk.killAt = killAt;
        let first: Life | null = null;
        try {
          first = new Life(disk, setting);
          work(first, random);
          break;
        } catch (error) {
          if (!(error instanceof Killed)) throw error;
        }
        disk.kill();
        const second = new Life(disk, setting, first?.ledger ?? null);
        count(explore(second, { ...options, bounds: secondBounds }, random));
      }
    }
  });
});

test('recovers a suspect whose log is corrupt at the start, in the middle or at the end', {
  skip: slow,
}, () => {
  fromSeeds((random) => {
    const sound = new Life(new RecordingDisk(), setting);
    work(sound, random);
    sound.close();
    const image = sound.disk.image();
    const files = segmentsOf(image);
    for (const [file, at] of [
      [files[random.below(files.length)]!, 20],
      [files.at(-1)!, SECTOR_BYTES + 70],
      [files[0]!, SECTOR_BYTES + 70],
    ] as const) {
      const corrupted = changed(image, file, (bytes) => {
        bytes[at]! ^= 1;
      });
      exploreLife(corrupted, random, work, [corrupted.get(file)!]);
    }
  });
});

test('recovers after a crash on a full disk', { skip: slow }, () => {
  fromSeeds((random) => {
    exploreLife(killed(random), random, (life) => {
      const { disk, storage } = life;
      disk.capacityBytes = [...disk.image().values()].reduce((sum, { length }) => sum + length, 0);
      work(life, random);
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      storage.retryAllocation();
      disk.run();
    });
  });
});

test('the tests above covered torn tails and corruption', { skip: slow }, () => {
  assert.ok(total.states > 2000 && total.secondStates > 1000, JSON.stringify(total));
  assert.ok(total.torn > 300 && total.corruptions > 50 && total.slots > 300, JSON.stringify(total));
});
