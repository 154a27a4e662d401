import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { NodeDisk } from '../../../src/nodejs/files/disk.ts';
import { DiskError } from '../../../src/platform/disk.ts';
import { inspect } from '../../../src/storage/recovery/inspect.ts';
import { isRefusal } from '../../../src/storage/recovery/refusal.ts';
import { Storage } from '../../../src/storage/storage.ts';
import { diskConformance } from '../../conformance/disk.ts';
import { directory, entries, request } from '../../storage/world.ts';

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'dkvs-disk-'));
let made = 0;
const newDirectory = () => {
  const name = path.join(root, String(++made));
  fs.mkdirSync(name);
  return name;
};
after(() => fs.rmSync(root, { recursive: true }));

diskConformance({
  name: 'real disk',
  make: () => new NodeDisk(newDirectory()),
  // Long enough for a sync in another thread. The caller checks the result.
  settle: () => new Promise((resolve) => setTimeout(resolve, 60)),
});

test('lists only regular files', () => {
  const name = newDirectory();
  fs.mkdirSync(path.join(name, 'lost+found'));
  assert.deepEqual(new NodeDisk(name).list(), []);
});

test("doesn't list the files of file managers, so that an emptied folder counts as empty", () => {
  const name = newDirectory();
  for (const file of ['.DS_Store', '._state.0', 'Thumbs.db', 'desktop.ini', '.directory', '.env'])
    fs.writeFileSync(path.join(name, file), '');
  assert.deepEqual(new NodeDisk(name).list(), ['.env']);
});

test('counts free space in fragments, not in the best size for a transfer', (context) => {
  const name = newDirectory();
  const real = fs.statfsSync(name);
  const statfs = context.mock.method(fs, 'statfsSync');
  const freeBytesWith = (stats: object) => {
    statfs.mock.mockImplementation(() => ({ ...real, bavail: 1000, ...stats }) as never);
    const disk = new NodeDisk(name);
    context.after(() => disk.close());
    return disk.freeBytes();
  };
  assert.equal(freeBytesWith({ bsize: 2 ** 20, frsize: 512 }), 512_000);
});

test('reports the error code of the operating system', () => {
  assert.throws(
    () => new NodeDisk(path.join(root, 'nowhere')),
    (error) => {
      return error instanceof DiskError && error.code === 'ENOENT';
    },
  );
  const name = newDirectory();
  const disk = new NodeDisk(name);
  disk.create('a').close();
  const reader = new NodeDisk(name, 'read').open('a');
  assert.throws(() => reader.writeSync(0, Uint8Array.of(1)), DiskError);
});

test('continues short reads and writes', async (t) => {
  const { read, readSync, writeSync, writev } = fs;
  const most = 3;
  const short = (length: number) => Math.min(length, most);
  type Io = [descriptor: number, bytes: Uint8Array, from: number, length: number, at: number];
  type Done = (error: NodeJS.ErrnoException | null, count: number) => void;
  t.mock.method(fs, 'writeSync', (...[fd, bytes, from, length, at]: Io) =>
    writeSync(fd, bytes, from, short(length), at),
  );
  t.mock.method(fs, 'readSync', (...[fd, bytes, from, length, at]: Io) =>
    readSync(fd, bytes, from, short(length), at),
  );
  t.mock.method(fs, 'writev', (fd: number, chunks: Uint8Array[], at: number, done: Done) =>
    writev(fd, [Buffer.concat(chunks).subarray(0, most)], at, done),
  );
  t.mock.method(fs, 'read', (...[fd, bytes, from, length, at, done]: [...Io, Done]) =>
    read(fd, bytes, from, short(length), at, done),
  );
  const file = new NodeDisk(newDirectory()).create('a');
  file.writeSync(0, Buffer.from('at once, '));
  const chunks = ['o', '', 'r l', 'at', 'er', ''].map((text) => Buffer.from(text));
  await new Promise((resolve) => file.write(9, chunks, resolve));
  assert.equal(Buffer.from(file.readSync(0, 100)).toString(), 'at once, or later');
  const late = await new Promise<Uint8Array>((resolve) => {
    file.read(0, 100, (_error, bytes) => resolve(bytes));
  });
  assert.equal(Buffer.from(late).toString(), 'at once, or later');
  file.close();
});

test('a storage on real files can be reopened and inspected', async () => {
  const limits = { ...defaultLimits, segmentBytes: 256 * 1024, batchBytesMax: 128 * 1024 };
  const name = newDirectory();
  const disk = new NodeDisk(name);
  assert.ok(Storage.isEmpty(disk));
  Storage.create(disk, limits, directory);
  const storage = open(disk);
  const all = entries(1, 100, 1, 9000);
  storage.onFatal = (error) => assert.fail(error.message);
  await new Promise<void>((resolve) => {
    storage.onPersisted = (sequence) => sequence === 2 && resolve();
    storage.persist(request(1, { entries: all.slice(0, 10) }));
    storage.persist(request(2, { entries: all.slice(10) }));
  });
  await new Promise<void>((resolve) => storage.close(resolve));

  const again = open(disk);
  assert.equal(again.recovered.lastIndex, 100);
  assert.ok(again.recovered.segments > 3);
  const read = await new Promise<readonly { index: number }[] | DiskError>((resolve) =>
    again.readEntries(index(1), index(100), 1e7, () => term(1), resolve),
  );
  assert.ok(!(read instanceof DiskError));
  assert.deepEqual(
    read.map((one) => one.index),
    all.map((one) => one.index),
  );
  await new Promise<void>((resolve) => again.close(resolve));
  const items = [...inspect(new NodeDisk(name, 'read'))];
  assert.equal(items.filter(({ kind }) => kind === 'entry').length, 100);
  assert.equal(items.at(-1)?.kind, 'end');

  function open(from: NodeDisk): Storage {
    const opened = Storage.open(from, limits, new Uint8Array(8));
    if (isRefusal(opened)) assert.fail(opened.message);
    return opened;
  }
});
