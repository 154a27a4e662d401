import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL, OK } from '../../../src/base/replies/reply.ts';
import { encodeOperation } from '../../../src/kv/commands/transaction.ts';
import { bytes, entryAt, setCommand } from '../commands.ts';
import { machineOfLevel2 } from '../snapshots.ts';

test('a transaction notices that a watched absent key has come and has expired', () => {
  const machine = machineOfLevel2();
  const key = bytes('k');
  const guards = [{ key, revision: 0 }];
  const operations = [encodeOperation({ kind: 'get', key })];
  const expiring = { ...setCommand('k', 'v'), kind: 'setex', expiry: 'after', ms: 5 } as const;
  assert.deepEqual(machine.apply(entryAt(2, expiring, 1000)), OK);
  machine.apply(entryAt(3, { kind: 'tick' }, 1005));
  assert.deepEqual([machine.size, machine.expiry.expiredKeys], [0, 1]);
  const transaction = { kind: 'transaction', guards, operations } as const;
  assert.deepEqual(machine.apply(entryAt(4, transaction, 1006)), NULL);
});
