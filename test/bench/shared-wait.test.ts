import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedWait } from '../../bench/jobs/shared-wait.ts';

test('writes of one pass share a WAIT, and a write after it was sent gets another', async () => {
  let sent = 0;
  let later: Promise<unknown> | undefined;
  const wait: SharedWait = new SharedWait(() => {
    later ??= wait.next();
    return Promise.resolve(++sent);
  });
  assert.deepEqual(await Promise.all([wait.next(), wait.next()]), [1, 1]);
  assert.equal(await later, 2);
});
