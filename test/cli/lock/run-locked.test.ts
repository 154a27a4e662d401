import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { LockLog } from '../../../src/cli/lock/lock-log.ts';
import { type LockOptions, runLocked } from '../../../src/cli/lock/run-locked.ts';
import { SleepingClock } from '../../../src/nodejs/time/sleeping-clock.ts';
import { slow } from '../../amount.ts';
import { assertInTime, Stopwatch, timed } from '../../stopwatch.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { FakeCluster } from './fake-cluster.ts';

/** Long enough for a busy machine. */
const TTL_MS = 2000;

const directory = mkdtempSync(join(tmpdir(), 'dkvs-lock-'));
let files = 0;

/** Runs a shell script under a lock. */
function run(cluster: FakeCluster, script: string, options: Partial<LockOptions> = {}) {
  const io = new FakeIo();
  const interruption = new AbortController();
  const file = join(directory, String(files++));
  const command = ['sh', '-c', script, file];
  const exitCode = runLocked(
    { name: 'backup', command, ttlMs: TTL_MS, waitMs: 5000, ...options },
    cluster,
    new SleepingClock(),
    new LockLog(io, Buffer.from('backup'), true),
    interruption.signal,
  );
  const events = () => {
    const lines = io.stderr.text.trimEnd().split('\n');
    return lines.filter((line) => line !== '').map((line) => JSON.parse(line));
  };
  return {
    exitCode,
    file,
    interruption,
    events,
    kinds: () => events().map(({ kind }) => kind),
    written: () => readFileSync(file, 'utf8'),
  };
}

describe('a command under a lock', {
  skip: process.platform === 'win32',
  concurrency: true,
}, () => {
  after(() => rmSync(directory, { recursive: true }));

  it('gets the name and the token, and passes on its exit code', async () => {
    const cluster = new FakeCluster();
    const { exitCode, kinds, written } = run(
      cluster,
      'echo "$DKVS_LOCK_NAME $DKVS_LOCK_TOKEN" > "$0"; exit 42',
    );
    assert.equal(await exitCode, 42);
    assert.equal(written(), 'backup 101\n');
    assert.deepEqual(kinds(), ['acquired', 'released']);
    assert.equal(cluster.value, null);
  });

  it('keeps the lock for longer than its TTL', {
    skip: timed || missingTool('sleep'),
  }, async () => {
    const cluster = new FakeCluster();
    const { exitCode, kinds } = run(cluster, 'sleep 2.5');
    assert.equal(await exitCode, 0);
    assert.deepEqual(kinds(), ['acquired', 'released']);
    assert.ok(cluster.commands.filter((line) => line.includes('IFEQ')).length >= 3);
  });

  it('waits for another holder, and does not run if that takes too long', {
    skip: missingTool('sleep'),
  }, async () => {
    const cluster = new FakeCluster();
    const first = run(cluster, 'until [ -e "$0" ]; do sleep 0.05; done');
    await until(
      () => cluster.value !== null,
      () => 'the first holder',
    );
    const impatient = run(cluster, 'touch "$0"', { waitMs: 0 });
    const patient = run(cluster, 'echo "$DKVS_LOCK_TOKEN" > "$0"');
    try {
      await impatient.exitCode;
      await until(
        () => patient.kinds().length > 0,
        () => 'the second contender',
      );
    } finally {
      writeFileSync(first.file, '');
    }
    assert.equal(await impatient.exitCode, 124);
    assert.throws(impatient.written);
    assert.match(impatient.events().at(-1).reason, /^held by ".*:\d+:/);
    assert.equal(await first.exitCode, 0);
    assert.equal(await patient.exitCode, 0);
    assert.ok(Number(patient.written()) > 101);
    assert.deepEqual(patient.kinds(), ['waiting', 'acquired', 'released']);
  });

  it('continues with a lock that it took although the reply was lost', async () => {
    const cluster = new FakeCluster();
    cluster.repliesToLose = 1;
    const { exitCode, kinds } = run(cluster, 'true');
    assert.equal(await exitCode, 0);
    assert.deepEqual(kinds(), ['waiting', 'acquired', 'released']);
  });

  it('releases a lock whose acquisition it never heard of', async () => {
    const cluster = new FakeCluster();
    cluster.repliesToLose = 1;
    const { exitCode, kinds } = run(cluster, 'true', { waitMs: 0 });
    assert.equal(await exitCode, 124);
    assert.deepEqual(kinds(), ['released', 'not-acquired']);
    assert.equal(cluster.value, null);
  });

  it('frees the lock whatever its exit code is', async () => {
    const cluster = new FakeCluster();
    assert.equal(await run(cluster, 'exit 125').exitCode, 125);
    assert.equal(cluster.value, null);
  });

  it('is stopped with everything that it started if another client has the lock', {
    skip: slow || missingTool('sleep'),
  }, async () => {
    const cluster = new FakeCluster();
    const { exitCode, file, kinds, written } = run(
      cluster,
      'trap \'echo told > "$0"\' TERM; sleep 600 & : > "$0"; while :; do wait; done',
    );
    await until(
      () => existsSync(file),
      () => 'the trap',
    );
    cluster.value = 'another';
    const watch = new Stopwatch();
    assert.equal(await exitCode, 125);
    watch.stopWithin(5000);
    assert.equal(written(), 'told\n');
    assert.deepEqual(kinds(), ['acquired', 'lost']);
    assert.equal(cluster.value, 'another');
  });

  it('is stopped before the lock expires if the cluster does not answer', {
    skip: slow || missingTool('sleep'),
  }, async () => {
    const cluster = new FakeCluster();
    const { exitCode, kinds } = run(cluster, 'sleep 600', { ttlMs: 5000 });
    await until(
      () => kinds().length > 0,
      () => 'the start',
    );
    cluster.isDown = true;
    assert.equal(await exitCode, 125);
    assertInTime(performance.now(), cluster.expiresAtMs);
    assert.deepEqual(kinds(), ['acquired', 'not-renewed', 'lost']);
  });

  it('does not run after an interruption', async () => {
    const cluster = new FakeCluster();
    cluster.value = 'another';
    cluster.expiresAtMs = Number.POSITIVE_INFINITY;
    const { exitCode, interruption, kinds, written } = run(cluster, 'touch "$0"');
    await until(
      () => kinds().length > 0,
      () => 'the start',
    );
    interruption.abort();
    assert.equal(await exitCode, 124);
    assert.throws(written);
  });

  it('frees the lock if the command cannot be started', async () => {
    const cluster = new FakeCluster();
    const missing = run(cluster, '', { command: ['/no/such/program'] });
    assert.equal(await missing.exitCode, 127);
    const folder = run(cluster, '', { command: [directory] });
    assert.equal(await folder.exitCode, 126);
    assert.equal(cluster.value, null);
  });
});
