import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import { DiskError } from '../../src/platform/disk.ts';
import { PowerCut, SimDisk } from '../../src/sim/platform/disk.ts';
import { MemoryDisk } from '../../src/sim/platform/memory-disk.ts';
import { diskConformance } from '../conformance/disk.ts';

const queue: (() => void)[] = [];
const later = (callback: () => void) => void queue.push(callback);
const run = () => {
  while (queue.length > 0) queue.shift()!();
};

diskConformance({
  name: 'simulated disk',
  make: () => new SimDisk(later),
  settle: async () => run(),
});

diskConformance({
  name: 'disk in memory',
  make: () => new MemoryDisk(later),
  settle: async () => run(),
});

/** Every content that a crash can leave of a file, over many crashes. */
function leftovers(prepare: (disk: SimDisk) => void): Set<string> {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 300; seed++) {
    const disk = new SimDisk(later);
    prepare(disk);
    disk.crash(new Prng(seed));
    seen.add(
      [...disk.image()]
        .map(
          ([name, bytes]) =>
            `${name}=${Buffer.from(bytes).toString('latin1').replaceAll('\0', '0')}`,
        )
        .join(),
    );
  }
  return seen;
}

test('a crash keeps synced data', () => {
  const seen = leftovers((disk) => {
    const file = disk.create('a');
    file.writeSync(0, Buffer.from('kept'));
    file.syncSync();
    disk.syncDirectorySync();
  });
  assert.deepEqual([...seen], ['a=kept']);
});

test('a crash keeps any subset of the sectors of unsynced writes', () => {
  const seen = leftovers((disk) => {
    const file = disk.create('a');
    file.writeSync(0, new Uint8Array(1024));
    file.syncSync();
    disk.syncDirectorySync();
    file.writeSync(511, Buffer.from('xy'));
  });
  const bytes = (x: string, y: string) => `a=${'0'.repeat(511)}${x}${y}${'0'.repeat(511)}`;
  const expected = [bytes('0', '0'), bytes('x', '0'), bytes('0', 'y'), bytes('x', 'y')];
  assert.deepEqual([...seen].sort(), expected.sort());
});

test('a crash may keep the new length of a file without its new data', () => {
  const seen = leftovers((disk) => {
    const file = disk.create('a');
    disk.syncDirectorySync();
    file.writeSync(0, Buffer.from('x'));
  });
  assert.deepEqual([...seen].sort(), ['a=', 'a=0', 'a=x']);
});

test('a crash may undo the creation or renaming of a file before the directory is synced', () => {
  const created = leftovers((disk) => {
    disk.create('a').syncSync();
  });
  assert.deepEqual([...created].sort(), ['', 'a=']);
  const renamed = leftovers((disk) => {
    disk.create('a').syncSync();
    disk.syncDirectorySync();
    disk.rename('a', 'b');
  });
  assert.deepEqual([...renamed].sort(), ['a=', 'b=']);
});

test('a sync doesn’t cover writes that begin after it', () => {
  const seen = leftovers((disk) => {
    const file = disk.create('a');
    file.writeSync(0, Buffer.from('first'));
    file.syncSync();
    disk.syncDirectorySync();
    file.sync(() => {});
    file.writeSync(0, Buffer.from('other'));
    run();
  });
  assert.deepEqual([...seen].sort(), ['a=first', 'a=other']);
});

test('after a failed sync, a later sync succeeds, but the next crash loses the data', () => {
  const seen = leftovers((disk) => {
    const file = disk.create('a');
    file.writeSync(0, Buffer.from('old'));
    file.syncSync();
    disk.syncDirectorySync();
    file.writeSync(0, Buffer.from('new'));
    disk.failNext('sync', 'EIO');
    let failed: DiskError | null = null;
    file.sync((error) => {
      failed = error;
    });
    run();
    assert.equal((failed as DiskError | null)?.code, 'EIO');
    assert.equal(Buffer.from(file.readSync(0, 3)).toString(), 'new');
    file.syncSync();
  });
  assert.deepEqual([...seen], ['a=old']);
});

test('a block whose first sync has failed loses later writes, until its file is emptied', () => {
  const rewritten = (reopen: 'open' | 'create') => {
    const disk = new SimDisk(later);
    const first = disk.create('a');
    first.writeSync(0, Uint8Array.of(1));
    disk.failNext('sync', 'EIO');
    assert.throws(() => first.syncSync(), DiskError);
    disk.kill();
    const second = disk[reopen]('a');
    second.writeSync(0, Uint8Array.of(2));
    second.syncSync();
    disk.syncDirectorySync();
    return { cached: second.readSync(0, 1)[0], durable: disk.durableFile('a')![0] };
  };
  assert.deepEqual(rewritten('open'), { cached: 2, durable: 0 });
  assert.deepEqual(rewritten('create'), { cached: 2, durable: 2 });
});

test('a killed process gets no callbacks, and the page cache stays', () => {
  const disk = new SimDisk(later);
  const file = disk.create('a');
  file.write(0, [Buffer.from('x')], () => assert.fail('called back'));
  disk.kill();
  run();
  assert.equal(Buffer.from(disk.open('a').readSync(0, 1)).toString(), 'x');
});

test('operations fail by kind, file and count, on a full disk, and after a power cut', () => {
  const disk = new SimDisk(later);
  const file = disk.create('a');
  disk.failNext('write', 'EROFS', 'b');
  file.writeSync(0, Buffer.from('x'));
  disk.failNext('read', 'EIO', 'a');
  assert.throws(() => file.readSync(0, 1), DiskError);
  disk.failLater('write', 'EIO', 1);
  file.writeSync(0, Buffer.from('y'));
  assert.throws(() => file.writeSync(0, Buffer.from('z')), DiskError);
  disk.capacityBytes = 4;
  file.writeSync(0, Buffer.from('1234'));
  assert.throws(() => file.writeSync(4, Buffer.from('5')), /ENOSPC/);
  disk.cutPowerAt = disk.operations + 2;
  file.writeSync(0, Buffer.from('y'));
  assert.throws(() => file.writeSync(0, Buffer.from('z')), PowerCut);
  assert.throws(() => disk.list(), PowerCut);
  file.sync(() => assert.fail('called back'));
  run();
});

test('the longest unsynced write is known for each kind of file', () => {
  const disk = new SimDisk(later);
  const [log, other] = [disk.create('wal'), disk.create('other')];
  const ofLog = () => disk.longestUnsynced((name) => name === 'wal');
  assert.equal(ofLog(), 0);
  other.writeSync(0, new Uint8Array(5000));
  log.writeSync(0, new Uint8Array(10));
  log.writeSync(10, new Uint8Array(700));
  log.writeSync(20, new Uint8Array(20));
  assert.equal(ofLog(), 700);
  log.syncSync();
  assert.equal(ofLog(), 0);
});

for (const Disk of [SimDisk, MemoryDisk]) {
  test(`${Disk.name} lets a buffer change only after its write has ended`, () => {
    const file = new Disk(later).create('a');
    const block = new Uint8Array(1000);
    file.write(0, [block], () => block.fill(1));
    run();
    file.write(0, [Uint8Array.of(7), block], () => {});
    block[999] = 2;
    assert.throws(run, /a buffer changed while it was being written to a/);
  });
}
