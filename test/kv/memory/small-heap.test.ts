import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

test('commands on 150,000 elements of each type fit into a heap of 24 MiB', async () => {
  const worker = new Worker(new URL('./small-heap.js', import.meta.url), {
    resourceLimits: { maxOldGenerationSizeMb: 24, maxYoungGenerationSizeMb: 8 },
  });
  let last = '';
  worker.on('message', (line: string) => {
    last = line;
  });
  await once(worker, 'exit').catch((error) => assert.fail(`${last}: ${error}`));
  assert.equal(last, 'done');
});
