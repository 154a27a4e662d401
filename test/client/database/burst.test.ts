import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { amount, slow } from '../../amount.ts';
import { timed } from '../../stopwatch.ts';
import { OneNode } from './one-node.ts';

const CALLS = amount(20_000, 50_000);

const node = new OneNode();

describe('a new client', () => {
  it(`carries out ${CALLS} calls that begin at once`, { skip: slow }, async () => {
    const db = node.connect();
    const { signal } = new AbortController();
    const writes = Array.from({ length: CALLS / 2 }, () => db.increment('burst'));
    const others = Array.from({ length: CALLS / 2 }, () =>
      db.command(['INCR', 'burst'], { signal }),
    );
    await Promise.all([...writes, ...others]);
    assert.equal(await db.get('burst'), String(CALLS));
  });
});

describe('a burst that takes longer than the time limit of a call', () => {
  it('waits in the client, and succeeds', { skip: timed }, async () => {
    const db = node.connect({ timeout: '3s' });
    const value = 'x'.repeat(100_000);
    const writes = Array.from({ length: 2000 }, (_, i) => db.set(`large:${i % 10}`, value));
    assert.deepEqual(new Set(await Promise.all(writes)), new Set([true]));
  });
});

describe('a process that was blocked for three seconds', () => {
  it('gets the replies to all calls, however short their time limit', { skip: timed }, async () => {
    const run = node.program(`
      const hurried = connect(${JSON.stringify(node.address)}, { timeout: '1s' });
      const block = () => {
        const untilMs = performance.now() + 3000;
        while (performance.now() < untilMs);
      };
      const many = () => Array.from({ length: 1000 }, () => hurried.increment('blocked'));
      const first = many();
      block();
      await Promise.all(first);
      const second = many();
      // The calls are on their way.
      setImmediate(block);
      await Promise.all(second);
      console.log(await hurried.get('blocked'));`);
    assert.deepEqual(await run.exited, [0, null]);
    assert.equal(run.text, '2000\n');
  });
});
