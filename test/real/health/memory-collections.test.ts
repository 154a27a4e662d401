import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { LimitedNode, MIB } from './limited-node.ts';
import { RUNTIMES } from './runtimes.ts';

// A node measures its memory by the clock, so on a busy machine it collects more often for the same data.
// That's why this file belongs to the stage `timing`.

for (const runtime of RUNTIMES) {
  test(`a node on the runtime "${runtime.name}" fills again after FLUSHALL, with few collections`, {
    skip: runtime.skip,
  }, async (t) => {
    const node = await LimitedNode.start(t, runtime, 256 * MIB);
    const random = new Prng(1);
    const fill = () =>
      node.send(4, (i) => ['SET', `k${i}`, 'v'.repeat(2000 + random.below(198_000))]);
    await fill();
    await node.sendAll(1, 1, () => ['FLUSHALL']);
    await fill();
    const { collections } = node;
    t.diagnostic(`${collections} collections`);
    assert.ok(collections > 0 && collections < 70, `${collections} collections`);
    await node.assertUses(0.85);
  });
}
