import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { type TestContext, test } from 'node:test';
import type { CommandReport } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { OneNode } from '../database/one-node.ts';

const node = new OneNode();
const request = new AsyncLocalStorage<string>();

/** Collects the contexts in which this command is reported. */
function contextsOf(t: TestContext, command: string): unknown[] {
  const seen: unknown[] = [];
  const take = (report: unknown) => {
    if ((report as CommandReport).name === command) seen.push(request.getStore());
  };
  subscribe('dkvs:command', take);
  t.after(() => {
    unsubscribe('dkvs:command', take);
    request.disable();
  });
  return seen;
}

test('a lock is renewed and lost in the context of its own request', { skip: slow }, async (t) => {
  const db = node.connect();
  const first = await request.run('first', () => db.lock('a', { ttl: '5s' }));
  const { signal } = await request.run('second', () => db.lock('b', { ttl: '5s' }));
  await first.release();
  const seen = contextsOf(t, 'SET');
  const lost = new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(request.getStore()));
  });
  await db.delete('b');
  assert.deepEqual([await lost, [...new Set(seen)]], ['second', ['second']]);
});

test('an abort listener has the context of its lock, whichever request causes it', {
  skip: slow,
}, async (t) => {
  const db = node.connect();
  const seen = contextsOf(t, '');
  const lock = await request.run('first', () => db.lock('c'));
  lock.signal.addEventListener('abort', () => seen.push(request.getStore()));
  await Promise.all([request.run('second', () => db.end()), lock.release()]);
  assert.deepEqual(seen, ['first']);
});

test('a change that has waited is reported in its own context', { skip: slow }, async (t) => {
  const me = await node.connect().map('').hold('me', 0, { ttl: '1h' });
  const seen = contextsOf(t, 'TRANSACTION');
  await Promise.all(['first', 'second'].map((name) => request.run(name, () => me.set(name))));
  assert.deepEqual(seen, ['first', 'second']);
});
