import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { ReplyError } from '../../src/client/errors.ts';
import { JoinedWrites } from '../../src/interchange/import/joined-writes.ts';

const OK = { kind: 'simple', text: 'OK' } as const;
const FORBIDDEN = bytesOf('forbidden');

function joined(hasTransactions = false) {
  const sent: string[] = [];
  const sets = new JoinedWrites(
    {
      async command(args) {
        sent.push(`${args[0]} ${args.length - 1}`);
        if (args.includes(FORBIDDEN)) throw new ReplyError('NOPERM no permissions');
        if (args[0] !== 'TRANSACTION') return OK;
        return { kind: 'array', items: [OK, OK, OK, { kind: 'null' }] };
      },
    },
    hasTransactions,
  );
  const add = (key = bytesOf('k')) =>
    sets.command(['EVAL', key], undefined, [
      ['DEL', key],
      ['SADD', key, key],
    ]);
  const set = (key = bytesOf('k'), ...more: string[]) => sets.command(['SET', key, key, ...more]);
  return { add, sent, set };
}

test('an import joins plain SETs, and keeps the order of its commands', async () => {
  const { sent, set } = joined();
  await Promise.all([...Array.from({ length: 130 }, () => set()), set(undefined, 'NX'), set()]);
  assert.deepEqual(sent, ['MSET 256', 'MSET 4', 'SET 3', 'SET 2']);
});

test('other writes are joined into a transaction without scripts, and each gets its reply', async () => {
  const { add, sent, set } = joined(true);
  const replies = await Promise.all([set(), add(), set(undefined, 'NX')]);
  assert.deepEqual(replies, [OK, OK, { kind: 'null' }]);
  assert.deepEqual(sent, ['TRANSACTION 17']);
});

test('after a refused transaction, collections use their scripts, and SETs are still joined', async () => {
  const { add, sent, set } = joined(true);
  const outcomes = await Promise.allSettled([add(), add(FORBIDDEN)]);
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ['fulfilled', 'rejected'],
  );
  await Promise.all([add(), set(), set()]);
  assert.deepEqual(sent, ['TRANSACTION 15', 'EVAL 1', 'EVAL 1', 'EVAL 1', 'MSET 4']);
});

test('after a refused MSET, each key gets its own reply', async () => {
  const { set } = joined();
  const outcomes = await Promise.allSettled([set(), set(FORBIDDEN), set()]);
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  );
});
