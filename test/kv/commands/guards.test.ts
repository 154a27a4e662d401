import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { encodeCommand, levelOf } from '../../../src/kv/commands/command.ts';
import { undoneBy } from '../../../src/kv/commands/errors.ts';
import { transaction } from '../../../src/kv/commands/transaction.ts';
import { argumentsOf } from '../commands.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

function filled(level = 9): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  for (const line of ['HSET h a 1 empty ""', 'SADD s a', 'ZADD z 0.1 a inf top']) kv.run(line);
  return kv;
}

describe('a guard on an element', () => {
  it('holds if its read has the reply', () => {
    const kv = filled();
    for (const [guard, holds] of [
      ['IFREPLY HGET h a 1', true],
      ['ifreply hmget h a 1', true],
      ['IFREPLY HGET h a 2', false],
      ['IFREPLY HGET h empty ""', true],
      ['IFREPLY HGET h b ""', false],
      ['IFNULL HGET h empty', false],
      ['IFNULL HGET missing a', true],
      ['IFNULL HGET s a', false],
      ['IFREPLY HEXISTS h b 0', true],
      ['IFREPLY SISMEMBER s a 0', false],
      ['IFREPLY ZSCORE z a 0.1 IFREPLY ZSCORE z top inf', true],
      ['IFNULL ZSCORE z b IFNULL ZSCORE z a', false],
      ['IFNULL ZSCORE z b IFREV z 0', false],
    ] as const) {
      assert.deepEqual(kv.plain(`TRANSACTION ${guard} 2 INCR n`), holds ? [1] : null, guard);
      assert.equal(kv.plain('DEL n'), Number(holds), guard);
    }
  });

  it('sees that a field has expired', () => {
    const kv = filled();
    kv.run('HPEXPIRE h 10 FIELDS 1 a');
    kv.clockMs += 20;
    assert.equal(kv.plain('TRANSACTION IFREPLY HGET h a 1'), null);
  });

  it("doesn't count in the numbers of the commands", () => {
    const reply = (rest: string) => String(filled().plain(`TRANSACTION IFNULL HGET h b ${rest}`));
    assert.equal(undoneBy(reply('2 INCR n 2 INCR h ATOMIC'))?.place, 2);
    assert.match(reply('1 INCR'), /in command 1 /);
  });

  it('must be complete, and name a read of an element', () => {
    const kv = filled();
    assert.equal(kv.plain('TRANSACTION IFREPLY HGET h a'), 'ERR syntax error');
    assert.match(
      String(kv.plain('TRANSACTION IFREPLY HDEL h a 1')),
      /^ERR IFREPLY and IFNULL need/,
    );
  });

  it('needs feature level 9, also in a script', () => {
    const command = transaction.parse(argumentsOf('TRANSACTION IFNULL HGET h b'), defaultLimits);
    assert.ok(command.kind === 'transaction');
    assert.equal(levelOf(encodeCommand(command)), 9);
    const script = ['EVAL', "return redis.pcall('TRANSACTION', 'IFNULL', 'HGET', 'h', 'b')", '0'];
    assert.equal(plain(filled(8).runWords(script)), 'ERR value is not an integer or out of range');
    assert.deepEqual(plain(filled(9).runWords(script)), []);
  });
});
