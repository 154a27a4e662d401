import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { slow } from '../../amount.ts';
import { backupOf } from '../../backup/backup-file.ts';
import { DKVS_IN_SHELL } from '../../real/program.ts';
import { missingMount, SmallDisk } from '../../real/small-disk.ts';
import { missingFile, missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-io-'));
after(() => rmSync(root, { recursive: true, force: true }));

/** Many times the capacity of a pipe. */
const KEYS = 400;
const VALUE_BYTES = 5000;
const backup = join(root, 'b');
const pairs = Array.from({ length: KEYS }, (_, i) => [`k${i}`, 'v'.repeat(VALUE_BYTES)] as const);
writeFileSync(backup, backupOf(pairs));

/** Runs a bash script with `set -o pipefail`, in which `dkvs` is this build. */
async function shell(script: string): Promise<{ code: number | null; out: string; err: string }> {
  const prelude = `set -o pipefail; ${DKVS_IN_SHELL}`;
  const child = spawn('bash', ['-c', `${prelude}; ${script}`], {
    env: { ...process.env, BACKUP: backup },
  });
  let [out, err] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    out += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    err += text;
  });
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  return { code, out: out.trim(), err };
}

describe('the output of a command', () => {
  it('reaches a slow reader completely', {
    skip: slow || missingTool('bash', 'sleep', 'wc'),
  }, async () => {
    const { code, out, err } = await shell('dkvs export --from "$BACKUP" | (sleep 0.5; wc -l)');
    assert.deepEqual([code, out, err], [0, `${KEYS}`, '']);
  });

  it('arrives completely on standard error too', {
    skip: slow || missingTool('bash', 'yes', 'head', 'sleep', 'grep'),
  }, async () => {
    // Each invalid line prints its own error, which doesn't repeat the line.
    const bad = `yes '"' | head -n 3000`;
    const { out } = await shell(`${bad} | dkvs 2>&1 >/dev/null | (sleep 0.5; grep -c unbalanced)`);
    assert.equal(out, '3000');
  });

  it('is reported as incomplete if the disk is full, and the command fails', {
    skip: slow || missingFile('/dev/full') || missingTool('bash'),
  }, async () => {
    const message = 'dkvs: standard output is incomplete: no space left on device (ENOSPC)\n';
    const help = await shell('dkvs --help > /dev/full');
    assert.deepEqual([help.code, help.err], [1, message]);
    const { code, err } = await shell('dkvs snapshot verify "$BACKUP" --json > /dev/full');
    assert.equal(code, 1);
    assert.equal(JSON.parse(err).error.exitCode, 1);
  });

  it('is reported as incomplete if the disk has room for only a part', {
    skip: slow || missingTool('bash') || missingMount(),
  }, async () => {
    const disk = new SmallDisk(1);
    try {
      const { code, err } = await shell(`dkvs export --from "$BACKUP" > ${disk.path}/lines`);
      assert.equal(code, 1);
      assert.match(err, /standard output is incomplete: no space left/);
    } finally {
      disk.remove();
    }
  });

  it('can be cut short by its reader without an error', {
    skip: slow || missingTool('bash', 'head'),
  }, async () => {
    const { code, out, err } = await shell('dkvs export --from "$BACKUP" | head -c 5');
    assert.deepEqual([code, out, err], [0, '{"key', '']);
  });

  it('does not change the exit code if standard error is lost', {
    skip: slow || missingFile('/dev/full') || missingTool('bash'),
  }, async () => {
    const { code } = await shell('dkvs nonsense 2> /dev/full');
    assert.equal(code, 2);
    const closed = await shell('dkvs --version 2>&-');
    assert.equal(closed.code, 0);
  });

  it('waits for its reader instead of filling the memory', async () => {
    const io = new FakeIo();
    let release = () => {};
    const reader = new Promise<void>((resolve) => {
      release = resolve;
    });
    let waits = 0;
    io.stdout.flushed = () => {
      waits++;
      return reader;
    };
    const running = main(['export', '--from', backup], io);
    await until(
      () => waits === 1,
      () => 'the export to wait',
    );
    const waiting = io.stdout.bytes.length;
    assert.ok(waiting < (KEYS * VALUE_BYTES) / 1.5, `${waiting} bytes wait`);
    release();
    assert.equal(await running, 0);
    assert.equal(io.stdout.text.split('\n').length, KEYS + 1);
  });
});

describe('a process that receives SIGTERM', () => {
  it('does not wait for a reader that has stopped reading', { skip: slow }, async () => {
    const script = `
      import { processIo } from ${JSON.stringify(new URL('../../../src/cli/output/io.js', import.meta.url).href)};
      const io = processIo();
      io.onStop(async () => process.exit(await io.finish(0)));
      setInterval(() => {}, 1000);
      io.stdout.write('x'.repeat(1_000_000));
      io.stderr.write('ready');`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', script]);
    await new Promise((resolve) => child.stderr.once('data', resolve));
    child.kill('SIGTERM');
    const code = await new Promise((resolve) => child.on('exit', resolve));
    assert.equal(code, 1, 'and says that it has lost some of its output');
    child.stdout.destroy();
  });
});
