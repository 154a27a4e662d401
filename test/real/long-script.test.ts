import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withCluster } from './cluster.ts';

/** It has many ways to fail to match, so it runs until its steps are used up. That takes longer than an
 *  election timeout. */
const SCRIPT = "return ('a'):rep(100):find(('.-'):rep(20) .. 'b')";

test('a leader stays in office during a long script, and other clients get their replies', async () => {
  // All nodes run the script at the same time. On a busy machine, they don't end it at the same time.
  const flags = () => ['--election-timeout=700ms'];
  await withCluster({ flags }, async (cluster) => {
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
