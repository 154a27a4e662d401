import assert from 'node:assert/strict';
import { it } from 'node:test';
import { dataLimits } from '../../../src/server/http/data/limits.ts';
import { Pacer } from '../../../src/server/http/data/pacer.ts';

it('a read of the data page waits for the cost of earlier ones, even if they failed', async (t) => {
  // The pacer's own timer doesn't keep a process alive.
  const alive = setInterval(() => {}, 1000);
  t.after(() => clearInterval(alive));
  const pacer = new Pacer();
  const startMs = performance.now();
  const failing = pacer.run({ costMs: dataLimits.burstMs + 100 }, () =>
    Promise.reject(new Error('no')),
  );
  const others = Array.from({ length: dataLimits.waitingMax }, () =>
    pacer.run({ costMs: 0 }, async () => performance.now() - startMs),
  );
  await Promise.all([
    assert.rejects(failing, /no/),
    assert.rejects(others.pop()!, { status: 429 }),
  ]);
  assert.ok(Math.min(...(await Promise.all(others))) >= 100);
});
