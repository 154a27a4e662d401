import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs, { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LongRunningOutput } from '../../../src/cli/output/long-running-output.ts';
import { slow } from '../../amount.ts';
import { missingMount, SmallDisk } from '../../real/small-disk.ts';
import { missingFile, missingTool } from '../../tools.ts';
import { until } from '../../until.ts';

const directory = mkdtempSync(join(tmpdir(), 'dkvs-output-'));
after(() => rmSync(directory, { recursive: true }));

const { O_RDWR, O_RDONLY, O_WRONLY, O_NONBLOCK } = fs.constants;

/** The output reopens its pipe or file through /proc. */
const missingProc = missingFile('/proc/self');

/** Far more than a busy machine needs. */
const PATIENCE_MS = 60_000;

/** A pipe with both ends in this process. Its writing end blocks, like that of a shell. */
class Pipe {
  readonly reader: number;
  readonly writer: number;
  text = '';

  constructor(name: string) {
    const path = join(directory, name);
    execFileSync('mkfifo', [path]);
    this.reader = fs.openSync(path, O_RDONLY | O_NONBLOCK);
    this.writer = fs.openSync(path, O_WRONLY);
  }

  /** Reads what has arrived. */
  read(): string {
    const chunk = Buffer.alloc(1 << 20);
    try {
      for (let n = 1; n > 0;) {
        n = fs.readSync(this.reader, chunk);
        this.text += chunk.toString('latin1', 0, n);
      }
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'EAGAIN');
    }
    return this.text;
  }
}

/** An output that reports lost lines in its own stream. */
function longRunning(fd: number): LongRunningOutput {
  const output: LongRunningOutput = new LongRunningOutput(fd, (count, reason) => {
    output.write(`${count} lost: ${reason}\n`);
  });
  return output;
}

const line = (i: number): string => `${i} ${'.'.repeat(1000)}\n`;

/** The numbers of the complete lines, and the reports between them. */
const received = (text: string): string[] =>
  text
    .split('\n')
    .slice(0, -1)
    .map((each) => each.replace(/ \.{1000}$/, ''));

describe('the output of a process that must outlive it', () => {
  it('never blocks: a full pipe loses lines, and the gap says how many', {
    skip: missingProc || missingTool('mkfifo'),
  }, async () => {
    const pipe = new Pipe('stalled');
    const output = longRunning(pipe.writer);
    for (let i = 0; i < 1000; i++) output.write(line(i));
    await until(
      () => pipe.read().includes('lost'),
      () => `${pipe.text.length} bytes`,
    );
    output.write('after\n');
    const lines = received(pipe.read());
    const kept = lines.length - 2;
    assert.ok(kept > 64 && kept < 1000, `${kept} lines were kept`);
    const expected = Array.from({ length: kept }, (_, i) => `${i}`);
    const loss = `${1000 - kept} lost: the reader didn't keep up`;
    assert.deepEqual(lines, [...expected, loss, 'after']);
  });

  it('can lose its reader, and continues with the next', {
    skip: missingProc || missingTool('mkfifo'),
  }, async () => {
    const pipe = new Pipe('left');
    const output = longRunning(pipe.writer);
    output.write('one\n');
    assert.equal(pipe.read(), 'one\n');
    fs.closeSync(pipe.reader);
    for (let i = 0; i < 1000; i++) output.write(line(i));
    const next = fs.openSync(join(directory, 'left'), O_RDWR | O_NONBLOCK);
    const chunk = Buffer.alloc(2);
    await until(
      () => {
        try {
          return fs.readSync(next, chunk) === 2;
        } catch {
          return false;
        }
      },
      () => 'a line for the next reader',
    );
    assert.equal(chunk.toString(), '0 ');
  });

  it('gives a slow reader time to finish, but waits only briefly for a stopped one', {
    skip: missingProc || missingTool('mkfifo'),
  }, () => {
    const pipe = new Pipe('last');
    const output = longRunning(pipe.writer);
    for (let i = 0; i < 100; i++) output.write(line(i));
    const startMs = performance.now();
    output.finish();
    const tookMs = performance.now() - startMs;
    assert.ok(tookMs >= 490 && tookMs < PATIENCE_MS, `${tookMs} ms`);
    pipe.read();
    output.finish();
    assert.equal(received(pipe.read()).length, 100);
  });

  it('completes lines in a file as soon as a full disk has room again', {
    skip: slow || missingMount(),
  }, async () => {
    const disk = new SmallDisk(1);
    try {
      const path = join(disk.path, 'log');
      const fd = fs.openSync(path, 'a');
      const output = longRunning(fd);
      output.write(line(0));
      disk.fill();
      for (let i = 1; i < 2000; i++) output.write(line(i));
      disk.grow(4);
      const text = () => fs.readFileSync(path, 'utf8');
      await until(
        () => text().includes('lost'),
        () => text().slice(-100),
      );
      const lines = received(text());
      const expected = Array.from({ length: lines.length - 1 }, (_, i) => `${i}`);
      const loss = `${2000 - expected.length} lost: the disk was full`;
      assert.deepEqual(lines, [...expected, loss]);
      fs.closeSync(fd);
    } finally {
      disk.remove();
    }
  });

  it('starts a new file if the old one was moved', { skip: missingProc }, () => {
    const path = join(directory, 'log');
    const output = longRunning(fs.openSync(path, 'a'));
    output.write('one\n');
    output.reopen();
    output.write('two\n');
    fs.renameSync(path, `${path}.1`);
    output.write('three\n');
    output.reopen();
    output.write('four\n');
    assert.equal(fs.readFileSync(`${path}.1`, 'utf8'), 'one\ntwo\nthree\n');
    assert.equal(fs.readFileSync(path, 'utf8'), 'four\n');
  });

  it('includes the error of a crash, after everything that a slow reader still has to read', {
    skip: slow || missingTool('bash', 'sleep', 'cat'),
  }, async () => {
    const script = fileURLToPath(new URL('./crashing-command.js', import.meta.url));
    // The reader starts only when the process already waits for it.
    const shell = ['-c', 'set -o pipefail; "$0" "$1" 2>&1 | { sleep 0.3; cat; }'];
    const { status, stdout } = spawnSync('bash', [...shell, process.execPath, script], {
      encoding: 'utf8',
    });
    assert.equal(status, 1);
    const lines = stdout.split('\n');
    assert.equal(
      lines.findIndex((each) => each.startsWith('dkvs: ')),
      200,
    );
    assert.match(lines[200]!, /these are the last words/);
  });
});
