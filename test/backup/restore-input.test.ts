import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { Prng } from '../../src/base/prng.ts';
import { serveCommand } from '../../src/cli/commands/serve.ts';
import { tableOf } from '../../src/cli/commands.ts';
import { slow } from '../amount.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { applyLines, words } from '../kv/entry-lines.ts';
import { changeWithoutStoring } from '../kv/half-change.ts';
import { machineOfLevel } from '../kv/snapshots.ts';
import { backupOf, backupOfMachine } from './backup-file.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-restore-'));
const startedIn = process.cwd();
before(() => process.chdir(root));
after(() => {
  process.chdir(startedIn);
  rmSync(root, { recursive: true, force: true });
});

const small = backupOf([['greeting', 'hello']]);
/** With one token, restores of the same data write the same bytes. */
const ALONE = ['--name=n1', '--cluster=n1=127.0.0.1:7001', `--token=${new Date().toISOString()}`];

let restores = 0;

/** @returns the snapshot in the new directory */
async function restored(file: string, entry: number, stdin?: Uint8Array): Promise<Buffer> {
  const data = `data-${++restores}`;
  const { code, err } = await runDkvs(['restore', file, '--data', data, ...ALONE], { stdin });
  assert.equal(code, 0, err);
  return readFileSync(join(data, `snapshot-${String(entry).padStart(16, '0')}`));
}

describe('a backup', () => {
  it('can be compressed with gzip', { skip: slow }, async () => {
    // Its blocks lie across the borders of several reads.
    const random = new Prng(1);
    const value = () => Buffer.from(random.bytes(300_000)).toString('hex');
    const large = backupOf([1, 2, 3, 4].map((i) => [`key ${i}`, value()]));
    writeFileSync('large', large);
    writeFileSync('large.gz', gzipSync(large, { level: 1 }));
    assert.ok((await restored('large.gz', 4)).equals(await restored('large', 4)));
    assert.match((await runDkvs(['snapshot', 'verify', 'large.gz'])).out, /^ok: .*4 keys/);
    assert.match((await runDkvs(['snapshot', 'inspect', 'large.gz'])).out, /state +4 keys/);
    const { out } = await runDkvs(['export', '--from', 'large.gz']);
    assert.equal(out.split('\n').length, 5);
  });

  it('can come from standard input, compressed or not', { skip: slow }, async () => {
    writeFileSync('small', small);
    const expected = await restored('small', 1);
    for (const input of [small, gzipSync(small)]) {
      assert.deepEqual(await restored('-', 1, input), expected);
      assert.match((await runDkvs(['export', '--from', '-'], { stdin: input })).out, /"greeting"/);
      assert.match((await runDkvs(['snapshot', 'verify', '-'], { stdin: input })).out, /^ok: /);
    }
  });

  it('is refused before anything is written if it is truncated', async () => {
    for (const input of [small.slice(0, -1), gzipSync(small).subarray(0, -3), small.slice(0, 0)]) {
      const { code, err } = await runDkvs(['restore', '-', '--data', 'never', ...ALONE], {
        stdin: input,
      });
      assert.equal(code, 1);
      assert.match(err, /standard input is not an intact backup/);
      assert.equal(existsSync('never'), false);
    }
  });

  it('is refused if no node could load it, although its checksums are right', async () => {
    const machine = machineOfLevel(FEATURE_LEVEL);
    applyLines(machine, `RPUSH list ${words(130, (at) => `element-number-${at}`)}`);
    changeWithoutStoring(machine, 'list', 'replace');
    writeFileSync('unloadable', backupOfMachine(machine));
    assert.match((await runDkvs(['snapshot', 'verify', 'unloadable'])).out, /^damaged: .*"list"/);
    assert.equal((await runDkvs(['restore', 'unloadable', '--data', 'never', ...ALONE])).code, 1);
  });

  it('gets a hint for the case that another program has compressed it', async () => {
    writeFileSync('small.zst', Buffer.from('28b52ffd0458', 'hex'));
    const { err } = await runDkvs(['restore', 'small.zst', '--data', 'never', ...ALONE]);
    assert.match(err, /small.zst is not an intact backup: .*\n.*other than gzip .* decompress it/);
  });
});

describe('the commands that dkvs restore prints', () => {
  for (const host of ['127.0.0.1', '10.0.0.1']) {
    it(`start a node at ${host}`, async () => {
      writeFileSync('small', small);
      const member = ['--name=n1', `--cluster=n1=${host}:7001`, `--data=at-${host}`];
      const { out } = await runDkvs(['restore', 'small', ...member]);
      const lines = [...out.matchAll(/\bdkvs (.*)/g)].map(([, words]) => words!.split(' '));
      const serve = lines.pop()!;
      for (const line of lines) assert.equal((await runDkvs(line)).code, 0);
      const table = tableOf([serveCommand(() => Promise.reject(new Error('would listen now')))]);
      assert.match((await runDkvs(serve, { table })).err, /would listen now/);
    });
  }
});
