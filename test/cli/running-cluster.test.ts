import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { announceRunning, checkNotRunning } from '../../src/cli/local/running-cluster.ts';

test('the file of a dead cluster blocks no start, even if another process has its id', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const file = join(directory, 'running.json');
  const end = await announceRunning(directory, [], async () => {});
  const left = readFileSync(file);
  await assert.rejects(checkNotRunning(directory).finally(end), /already running/);
  writeFileSync(file, left);
  await checkNotRunning(directory);
});

test('a cluster that stops removes its file', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-running-'));
  const end = await announceRunning(directory, [], async () => {});
  const before = readdirSync(directory);
  end();
  assert.deepEqual([before, readdirSync(directory)], [['running.json'], []]);
});
