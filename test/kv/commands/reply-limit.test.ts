import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { slow } from '../../amount.ts';
import { raiseLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const TOO_LONG = /^ERR the reply would be longer than 1000000 bytes/;

/** A machine whose replies may have a million bytes. */
function newKv(level = FEATURE_LEVEL): TestMachine {
  const machine = new StateMachine(undefined, { ...defaultLimits, replyBytesMax: 1e6 });
  raiseLevel(machine, level);
  return new TestMachine({}, machine);
}

const script = (value: string) => ['EVAL', `redis.call('INCR', 'n') return ${value}`, '0'];
const transaction = (...commands: string[][]) => [
  'TRANSACTION',
  ...commands.flatMap((words) => [`${words.length}`, ...words]),
];

describe('the limit on replies', () => {
  const TEXT = "('a'):rep(4e5)";
  const NUMBERS = '(function() local t = {} for i = 1, 19000 do t[i] = 1e17 end return t end)()';
  for (const value of [TEXT, `{ok = ${TEXT}}`, `{err = ${TEXT}}`, `{{ok = ${TEXT}}}`, NUMBERS]) {
    it(`at level 8, undoes only the script that would exceed it: ${value}`, { skip: slow }, () => {
      const kv = newKv(8);
      const words = transaction(script(value), script(value), script(value), ['INCR', 'm']);
      const replies = plain(kv.runWords(words)) as unknown[];
      assert.match(String(replies[2]).slice(0, 99), TOO_LONG);
      assert.deepEqual([replies[3], kv.plain('GET n')], [1, '2']);
    });
  }

  it('undoes a single script, but not at level 7', () => {
    for (const level of [7, FEATURE_LEVEL]) {
      const kv = newKv(level);
      const reply = kv.runWords(script("('a'):rep(1e6)"));
      assert.deepEqual(
        [reply.kind, kv.plain('GET n')],
        level === 7 ? ['bulk', '1'] : ['error', null],
      );
    }
  });

  it('is shared by the commands of a transaction, but not by those that its scripts call', () => {
    const kv = newKv();
    kv.runWords(['RPUSH', 'l', 'a'.repeat(3e5), 'b'.repeat(3e5)]);
    const range = ['LRANGE', 'l', '0', '-1'];
    const count = script("#redis.call('LRANGE', 'l', 0, -1)");
    for (const second of [range, ['LPOP', 'l', '2']]) {
      const reply = plain(kv.runWords(transaction(range, second)));
      assert.match(String(reply).slice(0, 99), /^EXECABORT command 2 .* replyBytesMax/);
    }
    assert.equal((plain(kv.runWords(transaction(range, count))) as unknown[])[1], 2);
  });

  it('counts the digits of scores', { skip: slow }, () => {
    const kv = newKv();
    const members = Array.from({ length: 30_000 }, (_, i) => [`${i + 1 / 3}`, `m${i}`]);
    kv.runWords(['ZADD', 'z', ...members.flat()]);
    for (const line of ['ZRANGE z 0 -1 WITHSCORES', 'ZPOPMIN z 30000']) {
      assert.match(String(kv.plain(line)).slice(0, 99), TOO_LONG);
    }
    assert.equal((kv.plain('ZRANGE z 0 -1') as unknown[]).length, 30_000);
  });
});

it('the error for too many elements says which commands have that limit', { skip: slow }, () => {
  const kv = newKv();
  const add = (count: number) => plain(kv.runWords(['RPUSH', 'l', ...Array(count).fill('a')]));
  assert.match(
    String(add(65_535)),
    /65537; the limit is 65536 for a command on the elements of one key/,
  );
  assert.equal(add(65_534), 65_534);
});
