import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { ReplyError } from '../../src/client/errors.ts';
import { JoinedSets } from '../../src/interchange/import/joined-sets.ts';

const FORBIDDEN = bytesOf('forbidden');

function joined() {
  const sent: string[] = [];
  const sets = new JoinedSets({
    async command(args) {
      sent.push(`${args[0]} ${args.length - 1}`);
      if (args.includes(FORBIDDEN)) throw new ReplyError('NOPERM no permissions');
      return { kind: 'simple', text: 'OK' };
    },
  });
  const set = (key = bytesOf('k'), ...more: string[]) => sets.command(['SET', key, key, ...more]);
  return { sent, set };
}

test('an import joins plain SETs, and keeps the order of its commands', async () => {
  const { sent, set } = joined();
  await Promise.all([...Array.from({ length: 130 }, () => set()), set(undefined, 'NX'), set()]);
  assert.deepEqual(sent, ['MSET 256', 'MSET 4', 'SET 3', 'SET 2']);
});

test('after a refused MSET, each key gets its own reply', async () => {
  const { set } = joined();
  const outcomes = await Promise.allSettled([set(), set(FORBIDDEN), set()]);
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  );
});
