import assert from 'node:assert/strict';
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  announceRunning,
  type Control,
  checkNotRunning,
  findRunning,
} from '../../src/cli/local/running-cluster.ts';

const control: Control = async ({ name }) => name!;

test('the file of a dead cluster blocks no start, even if another process has its id', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const file = join(directory, 'running.json');
  const { withdraw: end } = await announceRunning(directory, [], control);
  const left = readFileSync(file);
  await assert.rejects(checkNotRunning(directory, 'stop').finally(end), /already running/);
  writeFileSync(file, left);
  await checkNotRunning(directory, 'stop');
});

test('a cluster that stops removes its file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const { withdraw: end } = await announceRunning(directory, [], control);
  const before = readdirSync(directory);
  end();
  assert.deepEqual([before, readdirSync(directory)], [['running.json'], []]);
});

test('only its owner can read the token, even if an old file was readable to all', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const file = join(directory, 'running.json');
  writeFileSync(file, '{}');
  chmodSync(file, 0o644);
  t.after((await announceRunning(directory, [], control)).withdraw);
  assert.notEqual(findRunning(directory), null);
  assert.equal(statSync(file).mode & 0o777, 0o600);
});
