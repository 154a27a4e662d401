import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { withCluster } from '../../cluster.ts';

/** It runs until its steps are used up. */
const SCRIPT = "return ('a'):rep(100):find(('.-'):rep(20) .. 'b')";
/** Longer than the gateway waits for a silent node, or for a dead one. */
const BUSY_MS = 6000;

test('a read that blocks the leader for seconds runs once, and the gateway stays at that leader', async () => {
  await withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const gateway = await cluster.startGateway();
    const open = () => new Redis(cluster.atGateway().ioredis);
    const [reader, watcher] = [open(), open()] as const;
    try {
      await watcher.watch('count');
      await gateway.prints(/Sends commands to the leader/);
      const { output } = gateway;
      let runs = 0;
      for (let steps = 1e7, tookMs = 0; tookMs < BUSY_MS; steps *= 2, runs++) {
        await cluster.ask(leader, 'CONFIG', 'SET', 'script-steps-max', `${steps}`);
        const beganMs = performance.now();
        await assert.rejects(reader.call('EVAL_RO', SCRIPT, 0), /takes more than \d+ steps/);
        tookMs = performance.now() - beganMs;
      }
      assert.deepEqual(await watcher.multi().incr('count').exec(), [[null, 1]]);
      assert.match(await reader.info('commandstats'), new RegExp(`eval_ro:calls=${runs},`));
      assert.equal(gateway.output, output);
    } finally {
      for (const client of [reader, watcher]) client.disconnect();
    }
  });
});
