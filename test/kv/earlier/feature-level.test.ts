import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { hex } from '../../../src/base/bytes/bytes.ts';
import {
  ENTRY_HEADER_BYTES,
  EntryType,
  sealEntry,
  unsealedRecord,
} from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, revision, term } from '../../../src/base/log/ids.ts';
import { bulk, error } from '../../../src/base/replies/reply.ts';
import {
  type Command,
  type CommandSession,
  decodeCommand,
  encodeCommand,
  sessionOf,
  stampTime,
  timeOf,
} from '../../../src/kv/commands/command.ts';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import { encodeStateHeader } from '../../../src/kv/snapshot/state-stream.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { anyCommand, bytes, setCommand } from '../commands.ts';
import {
  contentOf,
  machineOfLevel,
  restoreMachine,
  restoreState,
  streamOf,
  takeAll,
} from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const session: CommandSession = {
  id: Uint8Array.from({ length: 16 }, (_, i) => i),
  sequence: 3,
  acknowledged: 2,
};

function applyLevel(machine: StateMachine, level: number): void {
  const record = unsealedRecord(encodeFeatureLevel(level));
  const at = index(machine.lastApplied + 1);
  machine.apply(sealEntry(record, EntryType.FeatureLevel, term(1), at));
}

function applyAt(machine: StateMachine, timeMs: number, command: Command) {
  const record = encodeCommand(command, undefined, 2);
  stampTime(record, timeMs);
  const at = index(machine.lastApplied + 1);
  return machine.apply(sealEntry(record, EntryType.Command, term(1), at));
}

describe('the feature level of the state machine', () => {
  it('starts at 1 and never falls', () => {
    const machine = new StateMachine();
    const levels = [3, 2, 4].map((level) => {
      applyLevel(machine, level);
      return machine.featureLevel;
    });
    assert.deepEqual([new StateMachine().featureLevel, ...levels], [1, 3, 3, 4]);
  });

  it("doesn't change the hash of the keys", () => {
    const machine = new StateMachine();
    const hash = machine.hash();
    applyLevel(machine, 2);
    assert.equal(machine.hash(), hash);
  });
});

describe('a command with a time', () => {
  it('has the released encoding', () => {
    const record = encodeCommand({ kind: 'get', key: bytes('k') }, undefined, 2);
    stampTime(record, 0x0102);
    const payload = record.subarray(ENTRY_HEADER_BYTES);
    assert.equal(hex(payload), '0200' + '0201000000000000' + '026b');
    const once = encodeCommand({ kind: 'get', key: bytes('k') }, undefined, 2, session);
    assert.equal(
      hex(once.subarray(ENTRY_HEADER_BYTES)),
      '0201' +
        '0000000000000000' +
        '000102030405060708090a0b0c0d0e0f' +
        '0300000000000000' +
        '0200000000000000' +
        '026b',
    );
  });

  it('is decoded with its time and session, for all commands', async () => {
    const property = fc.property(anyCommand, fc.maxSafeNat(), fc.boolean(), (command, ms, once) => {
      const own = once ? session : null;
      const record = encodeCommand(command, undefined, 2, own);
      stampTime(record, ms);
      assert.deepEqual(decodeCommand(record, ENTRY_HEADER_BYTES), command);
      assert.equal(timeOf(record, ENTRY_HEADER_BYTES), ms);
      assert.deepEqual(sessionOf(record, ENTRY_HEADER_BYTES), own);
    });
    await fc.assert(property);
  });

  it('is malformed if it is truncated, or has unknown flags or an unsafe number', () => {
    const whole = encodeCommand({ kind: 'dbsize' }, undefined, 2, session);
    const payload = whole.slice(ENTRY_HEADER_BYTES);
    for (let length = 1; length < payload.length; length++) {
      assert.equal(decodeCommand(payload.slice(0, length)), 'malformed');
    }
    for (const at of [1, 9, 33, 41]) {
      const bad = payload.slice();
      // The highest bit of the time says that a ceiling follows it.
      bad[at] = 0x7f;
      assert.equal(decodeCommand(bad), 'malformed', `byte ${at}`);
    }
    const machine = new StateMachine();
    const record = unsealedRecord(payload.slice(0, 20));
    const reply = machine.apply(sealEntry(record, EntryType.Command, term(1), index(1)));
    assert.deepEqual(reply, error('ERR malformed command in the log: nothing was changed'));
  });

  it('sets the clock of the state machine, which never goes back', () => {
    const machine = new StateMachine();
    const clocks = [5, 3, 9].map((ms) => {
      applyAt(machine, ms, setCommand('k', `${ms}`));
      return machine.clockMs;
    });
    assert.deepEqual(clocks, [5, 5, 9]);
    assert.deepEqual(applyAt(machine, 9, { kind: 'get', key: bytes('k') }), bulk('9'));
  });

  it("doesn't change records of version 1", () => {
    const record = encodeCommand(setCommand('k', 'v'));
    const before = record.slice();
    stampTime(record, 77);
    assert.deepEqual(record, before);
  });
});

describe('a snapshot', () => {
  it('of feature level 1 has version 1, as in the first release', () => {
    const machine = new StateMachine();
    const stream = streamOf(takeAll(machine.beginSnapshot()));
    assert.equal(hex(stream.subarray(0, 25)), `01${'00'.repeat(24)}`);
    assert.equal(stream.length, 25 + 4);
  });

  it('of level 2 keeps the level and the clock, for chunks of any size', () => {
    const machine = new StateMachine();
    applyLevel(machine, 2);
    for (const key of ['a', 'b', 'c']) applyAt(machine, 1_700_000_000_000, setCommand(key, key));
    const stream = streamOf(takeAll(machine.beginSnapshot()));
    assert.equal(stream[0], 2);
    for (const size of [1, 7, 40, stream.length]) {
      const chunks: Uint8Array[] = [];
      for (let at = 0; at < stream.length; at += size) chunks.push(stream.slice(at, at + size));
      const restored = restoreMachine(chunks);
      assert.deepEqual(contentOf(restored), contentOf(machine));
      assert.equal(restored.featureLevel, 2);
      assert.equal(restored.clockMs, 1_700_000_000_000);
    }
  });

  it('of level 2 is malformed if any byte has changed', () => {
    const machine = new StateMachine();
    applyLevel(machine, 2);
    applyAt(machine, 1_700_000_000_000, setCommand('key', 'value'));
    const stream = streamOf(takeAll(machine.beginSnapshot()));
    for (let at = 0; at < stream.length; at++) {
      const bad = stream.slice();
      bad[at]! ^= 1;
      assert.throws(() => restoreState([bad]), { name: 'MalformedState' }, `byte ${at}`);
    }
  });

  it("with a part that this build doesn't know is rejected", () => {
    const parts = [{ tag: 7, bytes: bytes('expiries') }];
    const base = { revision: revision(0), keysCreated: 0, count: 0 };
    const header = encodeStateHeader({ ...base, featureLevel: 9, clockMs: 1, parts });
    assert.throws(() => restoreState(header), /part 7 needs a newer build/);
  });
});

describe('a script in a cluster of the second release', () => {
  const runs = (script: string) =>
    plain(new TestMachine({}, machineOfLevel(6)).runWords(['EVAL', script, '0']));

  it('knows no newer command, however it is written', { skip: slow }, () => {
    const newer = replicatedCommands.filter(({ featureLevel }) => featureLevel === 7);
    assert.ok(newer.length > 100);
    for (const { name } of newer) {
      const words = name.split('|').map((word) => `'${word}'`);
      for (const more of [[], ["'k'"], ["'k'", "'1'", "'1'"]]) {
        const call = `return redis.pcall(${[...words, ...more].join()}).err`;
        assert.match(String(runs(call)), /^ERR Unknown Redis command/, call);
      }
    }
  });

  it('has transactions with the commands and the limits of that release', () => {
    const transaction = (...words: readonly string[]) =>
      runs(`return redis.pcall('TRANSACTION',${words.map((word) => `'${word}'`).join()}).err`);
    const inner = /^ERR a transaction can't contain/;
    assert.match(String(transaction('4', 'SETBIT', 'b', '1', '1')), inner);
    assert.match(String(transaction('3', 'RPUSH', 'l', '1')), inner);
    const many = `local a = {} for i = 1, 1025 do a[#a+1] = '2' a[#a+1] = 'INCR' a[#a+1] = 'n' end
      return redis.pcall('TRANSACTION', unpack(a)).err`;
    assert.match(
      String(runs(many)),
      /^ERR too many commands in the transaction; the limit is 1024/,
    );
  });
});
