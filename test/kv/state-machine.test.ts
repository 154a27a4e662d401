import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, term } from '../../src/base/log/ids.ts';
import {
  asResult,
  bulk,
  error,
  integer,
  NULL,
  OK,
  type Reply,
} from '../../src/base/replies/reply.ts';
import type { Command } from '../../src/kv/commands/command.ts';
import type { SetCondition } from '../../src/kv/commands/encoding.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { replyText, wordsOf } from '../../src/sim/reference/command-text.ts';
import { ReferenceMachine } from '../../src/sim/reference/machine.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { bytes, entryAt, entryOf, olderCommandOver, setCommand } from './commands.ts';
import { machineOfLevel } from './snapshots.ts';

const NOT_AN_INTEGER = asResult(error('ERR value is not an integer or out of range'));
const OVERFLOW = asResult(error('ERR increment or decrement would overflow'));

/** A machine with short methods for common commands. */
class TestMachine {
  readonly machine: StateMachine;

  constructor(machine = new StateMachine()) {
    this.machine = machine;
  }

  apply(command: Command, timeMs = 0): Reply {
    return this.machine.apply(entryAt(this.machine.lastApplied + 1, command, timeMs));
  }

  set(key: string, value: string, condition: SetCondition = 'none', comparand = ''): Reply {
    return this.apply({ ...setCommand(key, value), condition, comparand: bytes(comparand) });
  }

  setGet(key: string, value: string, condition: SetCondition = 'none', comparand = ''): Reply {
    const command = { ...setCommand(key, value), condition, comparand: bytes(comparand) };
    return this.apply({ ...command, get: true });
  }

  get(key: string): Reply {
    return this.apply({ kind: 'get', key: bytes(key) });
  }

  del(...keys: string[]): Reply {
    return this.apply({ kind: 'del', keys: keys.map(bytes) });
  }

  exists(...keys: string[]): Reply {
    return this.apply({ kind: 'exists', keys: keys.map(bytes) });
  }

  incrBy(key: string, delta: number | bigint): Reply {
    return this.apply({ kind: 'incrby', key: bytes(key), delta });
  }
}

test('GET returns what SET stored', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.get('k'), NULL);
  assert.deepEqual(kv.set('k', 'v'), OK);
  assert.deepEqual(kv.get('k'), bulk('v'));
  assert.deepEqual(kv.set('k', ''), OK);
  assert.deepEqual(kv.get('k'), bulk(''));
  assert.deepEqual(kv.set('k', '\r\n\0\xff'), OK);
  assert.deepEqual(kv.get('k'), bulk('\r\n\0\xff'));
});

test('SET NX only creates keys', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.set('k', 'v', 'nx'), OK);
  assert.deepEqual(kv.set('k', 'w', 'nx'), NULL);
  assert.deepEqual(kv.get('k'), bulk('v'));
});

test('SET XX only changes existing keys', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.set('k', 'v', 'xx'), NULL);
  assert.deepEqual(kv.get('k'), NULL);
  kv.set('k', 'v');
  assert.deepEqual(kv.set('k', 'w', 'xx'), OK);
  assert.deepEqual(kv.get('k'), bulk('w'));
});

// The following tests of IFEQ and IFNE agree with those of Redis 8.4, tests/unit/type/string.tcl.
test('SET IFEQ changes a key only if its value is equal, and never creates one', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.set('k', 'world', 'ifeq', 'hello'), NULL);
  assert.deepEqual(kv.exists('k'), integer(0));
  kv.set('k', 'hello');
  assert.deepEqual(kv.set('k', 'world', 'ifeq', 'different'), NULL);
  assert.deepEqual(kv.get('k'), bulk('hello'));
  assert.deepEqual(kv.set('k', 'world', 'ifeq', 'hello'), OK);
  assert.deepEqual(kv.get('k'), bulk('world'));
  kv.set('k', '');
  assert.deepEqual(kv.set('k', 'world', 'ifeq', ''), OK);
});

test('SET IFNE changes a key if its value differs, and creates missing keys', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.set('k', 'hello', 'ifne', 'hello'), OK);
  assert.deepEqual(kv.set('k', 'world', 'ifne', 'hello'), NULL);
  assert.deepEqual(kv.get('k'), bulk('hello'));
  assert.deepEqual(kv.set('k', 'world', 'ifne', 'different'), OK);
  assert.deepEqual(kv.get('k'), bulk('world'));
  kv.set('k', '');
  assert.deepEqual(kv.set('k', 'world', 'ifne', ''), NULL);
});

test('SET GET returns the old value, even if the condition fails', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.setGet('k', 'a'), NULL);
  assert.deepEqual(kv.setGet('k', 'b'), bulk('a'));
  assert.deepEqual(kv.setGet('k', 'c', 'nx'), bulk('b'));
  assert.deepEqual(kv.get('k'), bulk('b'));
  assert.deepEqual(kv.setGet('k', 'c', 'xx'), bulk('b'));
  assert.deepEqual(kv.setGet('new', 'a', 'xx'), NULL);
  assert.deepEqual(kv.setGet('new', 'a', 'nx'), NULL);
  assert.deepEqual(kv.get('new'), bulk('a'));
  assert.deepEqual(kv.setGet('k', 'd', 'ifeq', 'c'), bulk('c'));
  assert.deepEqual(kv.setGet('k', 'e', 'ifeq', 'c'), bulk('d'));
  assert.deepEqual(kv.setGet('k', 'e', 'ifne', 'd'), bulk('d'));
  assert.deepEqual(kv.get('k'), bulk('d'));
  assert.deepEqual(kv.setGet('none', 'a', 'ifeq', 'x'), NULL);
  assert.deepEqual(kv.exists('none'), integer(0));
  assert.deepEqual(kv.setGet('none', 'a', 'ifne', 'x'), NULL);
  assert.deepEqual(kv.get('none'), bulk('a'));
});

test('DEL counts deleted keys, EXISTS counts repeated keys each time', () => {
  const kv = new TestMachine();
  kv.set('a', '1');
  kv.set('b', '2');
  assert.deepEqual(kv.exists('a', 'b', 'c', 'a'), integer(3));
  assert.deepEqual(kv.del('a', 'a', 'c'), integer(1));
  assert.deepEqual(kv.exists('a', 'b'), integer(1));
  assert.deepEqual(kv.del('a'), integer(0));
});

test('INCRBY starts at 0 and stores decimal text', () => {
  const kv = new TestMachine();
  assert.deepEqual(kv.incrBy('n', 1), integer(1));
  assert.deepEqual(kv.incrBy('n', 41), integer(42));
  assert.deepEqual(kv.incrBy('n', -50), integer(-8));
  assert.deepEqual(kv.get('n'), bulk('-8'));
  assert.deepEqual(kv.incrBy('zero', 0), integer(0));
  assert.deepEqual(kv.get('zero'), bulk('0'));
});

test("INCRBY rejects values that aren't decimal 64-bit integers, and keeps them", () => {
  const kv = new TestMachine();
  for (const value of ['', ' 1', '1 ', '+1', '01', '-0', '1.5', 'x', '9223372036854775808']) {
    kv.set('n', value);
    assert.deepEqual(kv.incrBy('n', 1), NOT_AN_INTEGER, JSON.stringify(value));
    assert.deepEqual(kv.get('n'), bulk(value));
  }
});

test('INCRBY is exact for all 64-bit integers, and rejects an overflow', () => {
  const kv = new TestMachine();
  kv.set('n', '9007199254740991');
  assert.deepEqual(kv.incrBy('n', 2), integer(9007199254740993n));
  assert.deepEqual(kv.incrBy('n', -2), integer(9007199254740991));
  kv.set('n', '9223372036854775806');
  assert.deepEqual(kv.incrBy('n', 1), integer(9223372036854775807n));
  assert.deepEqual(kv.incrBy('n', 1), OVERFLOW);
  assert.deepEqual(kv.get('n'), bulk('9223372036854775807'));
  assert.deepEqual(kv.incrBy('n', -9223372036854775808n), integer(-1));
  assert.deepEqual(kv.incrBy('n', -9223372036854775808n), OVERFLOW);
  assert.deepEqual(kv.incrBy('n', -9223372036854775807n), integer(-9223372036854775808n));
  assert.deepEqual(kv.incrBy('n', -1), OVERFLOW);
});

test('each command that changes something increases the revision by one', () => {
  const kv = new TestMachine();
  const { machine } = kv;
  const costs = (revisions: number, what: () => Reply) => {
    const before = machine.revision;
    const hash = machine.hash();
    what();
    assert.equal(machine.revision - before, revisions, String(what));
    if (revisions === 0) assert.equal(machine.hash(), hash);
    else assert.notEqual(machine.hash(), hash);
  };
  costs(1, () => kv.set('a', '1'));
  costs(1, () => kv.set('a', '1'));
  costs(0, () => kv.get('a'));
  costs(0, () => kv.exists('a'));
  costs(0, () => kv.set('a', '2', 'nx'));
  costs(0, () => kv.set('z', '2', 'xx'));
  costs(1, () => kv.setGet('b', '2'));
  costs(1, () => kv.set('c', 'x'));
  costs(1, () => kv.incrBy('a', 0));
  costs(0, () => kv.incrBy('c', 1));
  costs(0, () => kv.del('none', 'nothing'));
  costs(1, () => kv.del('a', 'b', 'c'));
});

test('a no-op and a configuration only change lastApplied', () => {
  const machine = new StateMachine();
  const hash = machine.hash();
  machine.apply(
    sealEntry(unsealedRecord(bytes('any')), EntryType.Configuration, term(1), index(1)),
  );
  machine.apply(sealEntry(unsealedRecord(bytes('')), EntryType.Noop, term(1), index(2)));
  assert.equal(machine.lastApplied, 2);
  assert.equal(machine.revision, 0);
  assert.equal(machine.hash(), hash);
});

test('entries must be applied in order, without gaps or repetitions', () => {
  const machine = new StateMachine();
  const set = setCommand('k', 'v');
  assert.throws(() => machine.apply(entryOf(2, set)), /entry 2 can't be applied after 0/);
  machine.apply(entryOf(1, set));
  assert.throws(() => machine.apply(entryOf(1, set)), /entry 1 can't be applied after 1/);
  assert.equal(machine.lastApplied, 1);
});

test('a malformed command is skipped by all replicas, an unknown one stops the node', () => {
  const machine = new StateMachine();
  const raw = (at: number, ...payload: number[]) => {
    const record = unsealedRecord(Uint8Array.from(payload));
    return sealEntry(record, EntryType.Command, term(1), index(at));
  };
  const hash = machine.hash();
  const malformed = error('ERR malformed command in the log: nothing was changed');
  assert.deepEqual(machine.apply(raw(1)), malformed);
  assert.deepEqual(machine.apply(raw(2, 1, 1, 9)), malformed);
  assert.equal(machine.lastApplied, 2);
  assert.equal(machine.hash(), hash);
  assert.throws(() => machine.apply(raw(3, 3)), /entry 3 .* upgrade this node/);
  assert.throws(() => new StateMachine().apply(raw(1, 1, 99)), /upgrade this node/);
});

const fewKeys = fc.constantFrom('a', 'b', 'ab', '\0', 'ÿ').map(bytes);
const fewValues = fc
  .constantFrom(
    '',
    'x',
    '0',
    '7',
    '-0',
    '*',
    'a*',
    '?',
    'string',
    '9223372036854775807',
    '-9223372036854775808',
    '9007199254740991',
  )
  .map(bytes);

/** As numbers, these positions would be equal. */
const hugePositions: [Command, number][] = [
  [setCommand('a', 'x'), 0],
  [{ kind: 'getrange', start: -(2n ** 63n) + 1n, end: -(2n ** 63n), key: bytes('a') }, 0],
];

for (const level of [1, FEATURE_LEVEL]) {
  test(`replies and the whole state match the reference machine at feature level ${level}`, {
    skip: slow,
  }, async () => {
    const command = olderCommandOver(fewKeys, fewValues);
    const commands = fc.array(fc.tuple(command, fc.nat({ max: 5 })), {
      maxLength: 60,
      size: 'max',
    });
    const property = fc.property(commands, (commands) => {
      const { machine } = new TestMachine(machineOfLevel(level));
      const reference = new ReferenceMachine();
      reference.raiseFeatureLevel(level);
      let timeMs = 0;
      for (const [command, passedMs] of commands) {
        timeMs += passedMs;
        const words = wordsOf(command);
        const reply = machine.apply(entryAt(machine.lastApplied + 1, command, timeMs));
        assert.equal(replyText(reply), reference.apply(words, timeMs), words.join(' '));
        assert.equal(machine.revision, reference.revision);
        assert.equal(machine.hash(), reference.hash(machine.partsDigest), words.join(' '));
      }
      assert.equal(machine.size, Number(reference.apply(['DBSIZE'], timeMs).slice(1)));
    });
    await fc.assert(property, { numRuns: 200, examples: [[hugePositions]] });
  });
}
