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
  askRunning,
  type Control,
  checkNotRunning,
  findRunning,
} from '../../src/cli/local/running-cluster.ts';
import { fetchWhole } from '../fetch-whole.ts';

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

test('a cluster takes a request of version 0.13 for a replacement', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const asked: unknown[] = [];
  const record: Control = (request) => control(request).finally(() => asked.push(request));
  t.after((await announceRunning(directory, [], record)).withdraw);
  const { port, token } = findRunning(directory)!;
  const init = {
    method: 'POST',
    headers: { authorization: token },
    body: '{"name":"n3","login":null}',
  };
  assert.equal((await fetchWhole(`http://127.0.0.1:${port}`, init)).text, 'null');
  assert.deepEqual(asked, [{ action: 'replace', name: 'n3', login: null }]);
});

test('a cluster of version 0.13 is asked only to replace a node', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  t.after((await announceRunning(directory, [], control)).withdraw);
  const old = { ...findRunning(directory), actions: undefined };
  writeFileSync(join(directory, 'running.json'), JSON.stringify(old));
  const node = { name: 'n3', login: null };
  await assert.rejects(askRunning(directory, { action: 'kill', ...node }), /older version/);
  assert.equal(await askRunning(directory, { action: 'replace', ...node }), 'n3');
});
