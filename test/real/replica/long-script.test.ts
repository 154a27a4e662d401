import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { defaultRequestTiming } from '../../../src/service/options.ts';
import { SMALL_DKVS, withCluster } from '../cluster.ts';

/** It has many ways to fail to match, so it runs until its steps are used up. That takes longer than an
 *  election timeout. */
const SCRIPT = "return ('a'):rep(100):find(('.-'):rep(20) .. 'b')";
/** A fraction of a second, or a few seconds without V8's optimizer. */
const SHORTER = "return ('a'):rep(23):find(('.-'):rep(6) .. 'b')";
const electionTimeoutMs = () => 700;

test('a leader stays in office during a long script, and other clients get their replies', async () => {
  await withCluster({ electionTimeoutMs }, async (cluster) => {
    const leader = await cluster.leader();
    const { term } = await cluster.runningStatus(leader);
    for (let i = 1; i <= 2; i++) {
      const script = cluster.ask(leader, 'EVAL', SCRIPT, '0');
      const meanwhile = cluster.ask(leader, 'INCR', 'count');
      assert.match((await script).text, /takes more than \d+ steps/);
      assert.equal((await meanwhile).text, String(i));
    }
    await cluster.caughtUp();
    assert.equal((await cluster.runningStatus(leader)).term, term);
  });
});

test('clients of forwarding followers wait for a long read, which only the leader runs', async () => {
  await withCluster({ flags: () => ['--follower', 'proxy'] }, async (cluster) => {
    const leader = await cluster.leader();
    const clients = cluster.names
      .filter((name) => name !== leader)
      .map((name) => new Redis(cluster.atNode(name).ioredis));
    try {
      let longestMs = 0;
      let writes = 0;
      // The read gets longer until it has outlasted every deadline of a request.
      for (let steps = 1e8; longestMs < 1.5 * defaultRequestTiming.outcomeWaitMs; steps *= 2) {
        assert.equal(
          (await cluster.ask(leader, 'CONFIG', 'SET', 'script-steps-max', `${steps}`)).text,
          'OK',
        );
        let isOver = false;
        const read = clients[0]!.call('EVAL_RO', SCRIPT, 0).finally(() => {
          isOver = true;
        });
        const write = async () => {
          while (!isOver) {
            const startMs = performance.now();
            assert.equal(await clients[1]!.incr('count'), ++writes);
            longestMs = Math.max(longestMs, performance.now() - startMs);
          }
        };
        await Promise.all([assert.rejects(read, /takes more than \d+ steps/), write()]);
      }
    } finally {
      for (const client of clients) client.disconnect();
    }
  });
});

test('it stays if its followers need much longer for the script', async () => {
  const leader = 'n1';
  const withoutOptimizer = [SMALL_DKVS[0], '--no-opt', ...SMALL_DKVS.slice(1)] as const;
  const program = (name: string) => (name === leader ? null : withoutOptimizer);
  await withCluster({ electionTimeoutMs, program }, async (cluster) => {
    await cluster.makeLeader(leader);
    const { term } = await cluster.runningStatus(leader);
    assert.equal((await cluster.ask(leader, 'EVAL', SHORTER, '0')).text, 'null');
    await cluster.caughtUp();
    const now = await cluster.runningStatus(leader);
    assert.deepEqual([now.role, now.term], ['leader', term]);
    assert.doesNotMatch(cluster.log(leader), /Lost the connection/);
  });
});
