import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { NodeDisk } from '../../../src/nodejs/files/disk.ts';
import { createBeacon, parseBeacon, probeBeacon } from '../../../src/nodejs/lock/beacon.ts';
import type { DirectoryLock } from '../../../src/nodejs/lock/directory-lock.ts';
import { acquireDirectoryLock, lockHolder } from '../../../src/nodejs/lock/lock.ts';
import { hasOpen, isRunning } from '../../../src/nodejs/lock/process-identity.ts';
import { DiskError } from '../../../src/platform/disk.ts';
import { slow } from '../../amount.ts';
import { missingMount, SmallDisk } from '../../real/small-disk.ts';
import { Stopwatch } from '../../stopwatch.ts';
import { missingFile, missingTool } from '../../tools.ts';

/** Runs a process that can't see others, as in a container. */
const CONTAINER = ['unshare', '--pid', '--fork', '--mount-proc', '--net', '--kill-child'];
/** Without /proc, a lock knows only its owner's process id, and can't tell a copy from the original. */
const missingProc = missingFile('/proc/self');
const hasContainers =
  !missingProc && spawnSync(CONTAINER[0]!, [...CONTAINER.slice(1), 'true']).status === 0;

/** Takes the lock and keeps it, or prints which process has it. */
const LOCKER = `
  import { acquireDirectoryLock } from ${JSON.stringify(new URL('../../../src/nodejs/lock/lock.js', import.meta.url).href)};
  const lock = await acquireDirectoryLock(process.argv[1], { onWait: (text) => console.error(text) });
  console.log('heldBy' in lock ? lock.heldBy : 'mine');
  if (!('heldBy' in lock)) process.stdin.resume();
`;

let directory = '';
const children: ChildProcess[] = [];
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'dkvs-lock-'));
});
afterEach(async () => {
  await Promise.all(children.splice(0).map(kill));
  fs.rmSync(directory, { recursive: true });
});

async function acquire(): Promise<DirectoryLock> {
  const lock = await acquireDirectoryLock(directory);
  if ('heldBy' in lock) assert.fail(lock.heldBy);
  return lock;
}

function locker(prefix: readonly string[] = []): { child: ChildProcess; answer: Promise<string> } {
  const line = [...prefix, process.execPath, '--input-type=module', '-e', LOCKER, directory];
  const child = spawn(line[0]!, line.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] });
  children.push(child);
  const ended = once(child, 'close').then(([code]) => [`exit code ${code}`]);
  const answer = Promise.race([once(child.stdout!, 'data'), ended]);
  return { child, answer: answer.then(([text]) => String(text).trim()) };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}

const files = () => fs.readdirSync(directory);

describe('the lock of a data directory', () => {
  it('keeps a second owner out, by the id of the first, until it is released', async () => {
    for (let i = 0; i < 3; i++) {
      const lock = await acquire();
      const held = await acquireDirectoryLock(directory);
      assert.ok('pid' in held);
      assert.equal(held.pid, process.pid);
      if (!missingProc)
        assert.equal(held.heldBy, `process ${process.pid} has the directory ${directory}`);
      assert.equal(await lockHolder(directory), process.pid);
      lock.release();
      assert.equal(await lockHolder(directory), null);
    }
  });

  it('leaves one plain file when it is released, which every tool can copy', {
    skip: missingTool('cp'),
  }, async () => {
    (await acquire()).release();
    assert.deepEqual(files(), ['lock.2']);
    assert.ok(fs.lstatSync(join(directory, 'lock.2')).isFile());
    execFileSync('cp', ['-rL', directory, `${directory}-copy`]);
    fs.rmSync(`${directory}-copy`, { recursive: true });
  });

  it('does not hold a copy of the directory', {
    skip: missingProc || missingTool('cp', 'mkdir', 'tar'),
  }, async () => {
    const original = directory;
    const lock = await acquire();
    const copies = [
      ['cp', '-a', original, `${original}-copy`],
      [
        'sh',
        '-c',
        `mkdir "$0-copy" && tar -C "$0" -cf - . 2>/dev/null | tar -C "$0-copy" -xf -`,
        original,
      ],
    ];
    for (const [program, ...args] of copies) {
      execFileSync(program!, args);
      directory = `${original}-copy`;
      assert.equal(await lockHolder(directory), null);
      const watch = new Stopwatch();
      (await acquire()).release();
      watch.stopWithin(1000);
      fs.rmSync(directory, { recursive: true });
    }
    directory = original;
    assert.ok(lock.verify());
    lock.release();
  });

  it('is free at once when its owner is killed', { skip: slow }, async () => {
    const { child, answer } = locker();
    assert.equal(await answer, 'mine');
    assert.match(await locker().answer, new RegExp(`^process ${child.pid} has the directory`));
    await kill(child);
    assert.equal(await lockHolder(directory), null);
    const watch = new Stopwatch();
    const lock = await acquire();
    watch.stopWithin(1000);
    assert.equal(files().length, 2, 'the lock and its beacon');
    lock.release();
  });

  it('works between containers, and is free at once when its owner is killed', {
    skip: slow || (!hasContainers && 'this user may not make namespaces'),
  }, async () => {
    const first = locker(CONTAINER);
    assert.equal(await first.answer, 'mine');
    const held = /^process 1 on host .* has the directory/;
    assert.match(await locker(CONTAINER).answer, held);
    assert.match(await locker().answer, held);
    assert.equal(await lockHolder(directory), 1);
    // The child of `unshare`, which is process 1 in its namespace.
    const { pid } = first.child;
    const owner = Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1'));
    process.kill(owner, 'SIGSTOP');
    assert.match(await locker(CONTAINER).answer, held);
    await kill(first.child);
    const watch = new Stopwatch();
    assert.equal(await locker(CONTAINER).answer, 'mine');
    watch.stopWithin(5000);
  });

  it('goes to one process if several find a dead owner at once', { skip: slow }, async () => {
    fs.symlinkSync('999999:1:none', join(directory, 'lock.3'));
    const answers = await Promise.all(Array.from({ length: 6 }, () => locker().answer));
    assert.equal(answers.filter((answer) => answer === 'mine').length, 1, answers.join('\n'));
  });

  it('is short enough to need no block of a disk that may be full', async () => {
    const lock = await acquire();
    // With the longest possible process id. Up to 59 bytes, ext4 stores the target in the inode.
    const [, ...rest] = fs.readlinkSync(join(directory, 'lock.1')).split(':');
    assert.ok(`4194304:${rest.join(':')}`.length < 60);
    lock.release();
  });

  it('needs no room on a full disk', { skip: missingMount() }, async () => {
    const empty = directory;
    const disk = new SmallDisk(1);
    disk.fill();
    directory = disk.path;
    const lock = await acquire();
    assert.ok(lock.verify());
    lock.release();
    assert.equal(files().length, 2);
    disk.remove();
    directory = empty;
  });

  it('works where the path is too long for the address of a socket', async () => {
    const short = directory;
    directory = join(short, 'a'.repeat(120));
    fs.mkdirSync(directory);
    const lock = await acquire();
    const hasSocket = files().some((name) => fs.lstatSync(join(directory, name)).isSocket());
    assert.equal(hasSocket, !missingProc);
    assert.match(await locker().answer, /has the directory/);
    lock.release();
    directory = short;
  });

  it('works where the file system can hold no sockets', async (t) => {
    const { mock } = t.mock.method(net.Server.prototype, 'listen', () => {});
    const lock = await acquire();
    mock.restore();
    assert.ok('heldBy' in (await acquireDirectoryLock(directory)));
    assert.match(await locker().answer, new RegExp(`process ${process.pid} has the directory`));
    lock.release();
    await acquire().then((next) => next.release());
  });

  it('knows at once that its owner is gone, also without /proc and a socket', async (t) => {
    for (const name of ['readFileSync', 'readlinkSync'] as const) {
      const read = fs[name] as (...args: unknown[]) => unknown;
      t.mock.method(fs, name, (path: string, ...rest: unknown[]) =>
        read(path.startsWith('/proc/') ? join(directory, 'missing') : path, ...rest),
      );
    }
    t.mock.method(net.Server.prototype, 'listen', () => {});
    const { name, remove } = createBeacon(directory, 1);
    // As if another process had left it.
    const left = name.replace('lock.1.', 'lock.2.');
    fs.renameSync(join(directory, name), join(directory, left));
    remove();
    const probe = (pid: number) =>
      probeBeacon(directory, parseBeacon(left)!, { pid, startTime: '', bootId: '' });
    assert.equal(await probe(spawnSync('sh', ['-c', ':']).pid), 'gone');
    assert.equal(await probe(process.ppid), 'alive');
  });
});

describe('a lock without a beacon', () => {
  /** Creates a lock like a released build. */
  async function lockOf(pid: number): Promise<string> {
    const lock = await acquire();
    const [, start, boot] = fs.readlinkSync(join(directory, 'lock.1')).split(':');
    lock.release();
    for (const name of files()) fs.rmSync(join(directory, name));
    return `${pid}:${start}:${boot}`;
  }

  it('holds while its process runs and has the directory open', { skip: missingProc }, async () => {
    fs.symlinkSync(await lockOf(process.pid), join(directory, 'lock.7'));
    const descriptor = fs.openSync(directory, 'r');
    const held = await acquireDirectoryLock(directory);
    fs.closeSync(descriptor);
    assert.ok('heldBy' in held);
    assert.equal(held.pid, process.pid);
  });

  it('came with a copy of the directory if its process does not have this one open', {
    skip: missingProc,
  }, async () => {
    fs.symlinkSync(await lockOf(process.pid), join(directory, 'lock.7'));
    assert.equal(hasOpen(process.pid, directory), false);
    (await acquire()).release();
  });

  it('is free when its process has ended, or another one has its number', {
    skip: slow,
  }, async () => {
    const ended = spawn(process.execPath, ['-e', '']);
    const { pid } = ended;
    await once(ended, 'exit');
    const [, start, boot] = (await lockOf(process.pid)).split(':');
    const descriptor = fs.openSync(directory, 'r');
    const targets = [`${pid}:${start}:${boot}`, `${process.pid}:${start}9:${boot}`, `1:${start}:x`];
    for (const target of targets) {
      for (const name of files()) fs.rmSync(join(directory, name));
      fs.symlinkSync(target, join(directory, 'lock.7'));
      (await acquire()).release();
      assert.deepEqual(files(), ['lock.9']);
    }
    fs.closeSync(descriptor);
  });

  it('does not name this process where only the id is known: an earlier one had the same', async () => {
    const bootId = (await lockOf(1)).split(':')[2]!;
    assert.equal(isRunning({ pid: process.pid, startTime: '', bootId }), false);
    assert.equal(isRunning({ pid: process.ppid, startTime: '', bootId }), true);
  });
});

describe('a lock whose owner is on another machine', () => {
  const lock = () => join(directory, 'lock.4');
  beforeEach(() => {
    fs.symlinkSync('812:99:another-boot', lock());
    fs.symlinkSync('pid:[1]', join(directory, 'lock.4.55.shared.0a1b2c3d.db-2'));
  });

  it('is taken after it has not been renewed for a while, and the wait is announced', async () => {
    const said: string[] = [];
    const options = { watchMs: 300, onWait: (text: string) => said.push(text) };
    const taken = await acquireDirectoryLock(directory, options);
    assert.ok('release' in taken);
    taken.release();
    assert.equal(said.length, 1);
    assert.match(
      said[0]!,
      /^Waiting for 1 s to be sure that process 812 on host db-2 no longer uses/,
    );
  });

  it('is left alone when it is renewed', async () => {
    const renew = setTimeout(() => fs.lutimesSync(lock(), 5, 5), 50);
    const held = await acquireDirectoryLock(directory, { watchMs: 10_000 });
    clearTimeout(renew);
    assert.ok('heldBy' in held);
    assert.equal(held.heldBy, `process 812 on host db-2 has the directory ${directory}`);
    assert.match(held.remedy, /another machine/);
  });
});

describe('the owner of a lock', () => {
  it('checks the directory if its renewal is late, and stops if another process has the lock', async (t) => {
    const lock = await acquire();
    const lost = t.mock.fn();
    lock.onLost = lost;
    const disk = new NodeDisk(directory, 'write', () => lock.isHeld());
    const file = disk.create('a');
    fs.symlinkSync('812:99:another-boot', join(directory, 'lock.2'));
    assert.equal(lock.isHeld(), true, 'it was renewed a moment ago');
    const { now } = Date;
    t.mock.method(Date, 'now', () => now() + 60_000);
    assert.throws(() => file.writeSync(0, Uint8Array.of(1)), DiskError);
    const error = await new Promise((resolve) => file.write(0, [Uint8Array.of(1)], resolve));
    assert.ok(error instanceof DiskError);
    for (const change of [
      () => disk.create('b'),
      () => disk.remove('a'),
      () => disk.rename('a', 'b'),
    ])
      assert.throws(change, /another process has taken the data directory/);
    assert.equal(lock.isHeld(), false);
    assert.equal(lost.mock.callCount(), 1);
    lock.release();
    assert.ok(files().includes('lock.2'), 'the lock of the other stays');
  });

  it('continues after a pause if no other process came, and creates deleted lock files again', async (t) => {
    const lock = await acquire();
    for (const name of files()) fs.rmSync(join(directory, name));
    const { now } = Date;
    t.mock.method(Date, 'now', () => now() + 60_000);
    assert.equal(lock.isHeld(), true);
    t.mock.restoreAll();
    assert.match(await locker().answer, /has the directory/);
    lock.release();
  });
});
