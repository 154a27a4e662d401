import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { getHeapStatistics } from 'node:v8';
import { defaultLimits } from '../../src/base/limits.ts';
import { EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { index, revision, term } from '../../src/base/log/ids.ts';
import { array, bulk, error, integer, OK } from '../../src/base/replies/reply.ts';
import { configSet, parseMemory } from '../../src/kv/commands/cluster/settings.ts';
import { encodeCommand, stampTime } from '../../src/kv/commands/command.ts';
import { type Command, replicatedCommand } from '../../src/kv/commands/definitions.ts';
import { mayGrow } from '../../src/kv/commands/growth.ts';
import { encodeOperation } from '../../src/kv/commands/transaction.ts';
import { newSessionId } from '../../src/kv/sessions/session-id.ts';
import { encodeStateHeader } from '../../src/kv/snapshot/state-stream.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { bytes, commandOver, entryAt, olderCommandOver, setCommand } from './commands.ts';
import {
  applyTo,
  machineOfLevel,
  machineOfLevel2,
  restoreMachine,
  restoreState,
  takeAll,
} from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

const OUT_OF_MEMORY = {
  ...error("OOM command not allowed when used memory > 'maxmemory'."),
  isResult: true,
} as const;

const key = bytes('k');
const limitTo = (machine: StateMachine, dataBytesMax: number) =>
  applyTo(machine, { kind: 'config|set', dataBytesMax });

installNodeNative();

describe('the size of the data', () => {
  it('is 64 bytes per key, and the lengths of key and value', () => {
    const machine = machineOfLevel2();
    const sizes = [
      setCommand('k', 'value'),
      setCommand('k', 'v'),
      setCommand('k', 'v'.repeat(1000)),
      setCommand('other', ''),
      { kind: 'del', keys: [key, key] } as const,
      { kind: 'flushall' } as const,
    ].map((command) => {
      applyTo(machine, command);
      return machine.dataBytes;
    });
    assert.deepEqual(sizes, [70, 66, 1065, 1134, 69, 0]);
  });
});

describe('above the limit', () => {
  it('so many long values are not replaced at once that undoing it would need much memory', {
    skip: slow,
  }, () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    const keys = Array.from({ length: 66 }, (_, i) => `k${i}`);
    const text = 'x'.repeat(1_048_000);
    for (const name of keys) kv.runWords(['SET', name, text]);
    limitTo(kv.machine, 1);
    const emptied = (names: readonly string[]) => ['MSET', ...names.flatMap((name) => [name, ''])];
    assert.deepEqual(kv.runWords(emptied(keys)), OUT_OF_MEMORY);
    assert.equal(kv.plain('STRLEN k0'), text.length);
    assert.deepEqual(kv.runWords(emptied(keys.slice(0, 60))), OK);
    assert.equal(kv.plain('STRLEN k0'), 0);
  });

  it('a SET of a new key is refused without a copy of its value', () => {
    const plainSet = setCommand('long', 'v'.repeat(4_000_000));
    const expiring = (['after', 'at', 'keep'] as const).map(
      (expiry) => ({ ...plainSet, kind: 'setex', expiry, ms: 1000 }) as const,
    );
    const conditional = [
      { ...plainSet, condition: 'nx' },
      { ...plainSet, kind: 'setnx' },
    ] as const;
    const commands = [plainSet, ...conditional, ...expiring];
    // All of these stay reachable, so that no collection of them hides an allocation.
    const cases = commands.map((command) => {
      const machine = machineOfLevel(FEATURE_LEVEL);
      applyTo(machine, setCommand('k', '7'));
      limitTo(machine, 1);
      return { machine, entry: entryAt(machine.lastApplied + 1, command, 2) };
    });
    for (const { machine, entry } of cases) {
      const before = getHeapStatistics().external_memory;
      const reply = machine.apply(entry);
      assert.ok(getHeapStatistics().external_memory - before < 1_000_000);
      assert.deepEqual(reply, OUT_OF_MEMORY);
    }
  });

  it('a SET of a new key that stores nothing is not refused', () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    kv.clockMs = 5000;
    kv.run('SET k v');
    limitTo(kv.machine, 1);
    assert.equal(kv.plain('SET l v XX'), null);
    assert.equal(kv.plain('SET l v IFEQ v'), null);
    assert.deepEqual(kv.run('SET l v PXAT 1'), OK);
    assert.equal(kv.machine.size, 1);
  });

  it('a SET of a new key stores its value if its transaction or script makes room', () => {
    const script = "redis.call('set', KEYS[1], '') return redis.call('set', KEYS[2], 'value')";
    for (const words of [
      ['EVAL', script, '2', 'old', 'new'],
      'TRANSACTION 3 SET new value 2 DEL old'.split(' '),
    ]) {
      const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
      kv.runWords(['MSET', 'old', 'v'.repeat(100), 'other', '1']);
      limitTo(kv.machine, 1);
      kv.runWords(words);
      assert.equal(kv.plain('GET new'), 'value');
    }
  });

  it('commands that need memory are refused, and the others work', () => {
    const machine = machineOfLevel2();
    applyTo(machine, setCommand('k', '7'));
    limitTo(machine, 66);
    assert.deepEqual(applyTo(machine, setCommand('l', '7')), OK); // the limit isn't exceeded yet
    const { revision } = machine;
    assert.deepEqual(applyTo(machine, setCommand('k', '')), OUT_OF_MEMORY);
    assert.deepEqual(applyTo(machine, { ...setCommand('k', ''), condition: 'xx' }), OUT_OF_MEMORY);
    assert.deepEqual(applyTo(machine, { kind: 'incrby', key, delta: 1 }), OUT_OF_MEMORY);
    assert.equal(machine.revision, revision);
    assert.deepEqual(applyTo(machine, { kind: 'strlen', key }), integer(1));
    assert.deepEqual(applyTo(machine, { kind: 'del', keys: [key] }), integer(1));
    assert.deepEqual(applyTo(machine, setCommand('k', '')), OK);
  });

  it('a transaction that needs memory is refused as a whole', () => {
    const machine = machineOfLevel2();
    applyTo(machine, setCommand('k', '7'));
    limitTo(machine, 64);
    const run = (...commands: Command[]) => {
      const operations = commands.map(encodeOperation);
      return applyTo(machine, { kind: 'transaction', guards: [], operations });
    };
    const del = { kind: 'del', keys: [key] } as const;
    assert.deepEqual(run(del, setCommand('l', '')), OUT_OF_MEMORY);
    assert.equal(machine.size, 1);
    assert.deepEqual(run({ kind: 'get', key }, del), array([bulk('7'), integer(1)]));
  });

  it('a transaction that is refused leaves users and settings as they are', () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    kv.run('SET k v');
    limitTo(kv.machine, 1);
    for (const change of [
      '4 ACL SETUSER ann on',
      '4 CONFIG SET maxmemory 1gb',
      '4 CONFIG SET hz 5',
    ])
      assert.deepEqual(kv.run(`TRANSACTION ${change} 3 SET l v`), OUT_OF_MEMORY);
    assert.equal(kv.machine.users.find('ann'), undefined);
    assert.equal(kv.machine.dataBytesMax, 1);
    assert.equal(new Map(kv.machine.shownSettings).get('hz'), '10');
    assert.deepEqual(kv.plain('TRANSACTION 4 CONFIG SET maxmemory 0 2 DEL k'), ['OK', 1]);
  });

  it('a transaction that exceeds the limit goes on to its end', () => {
    const machine = machineOfLevel2();
    limitTo(machine, 1);
    const operations = [setCommand('k', ''), setCommand('l', '')].map(encodeOperation);
    const reply = applyTo(machine, { kind: 'transaction', guards: [], operations });
    assert.deepEqual(reply, array([OK, OK]));
    assert.deepEqual(applyTo(machine, setCommand('k', '')), OUT_OF_MEMORY);
  });

  it('0 lifts the limit', () => {
    const machine = machineOfLevel2();
    limitTo(machine, 1);
    applyTo(machine, setCommand('k', ''));
    assert.deepEqual(applyTo(machine, setCommand('k', '')), OUT_OF_MEMORY);
    limitTo(machine, 0);
    assert.deepEqual(applyTo(machine, setCommand('k', '')), OK);
  });

  it('a machine restored from a snapshot refuses the same commands', () => {
    const machine = machineOfLevel2();
    limitTo(machine, 1);
    applyTo(machine, setCommand('k', 'value'));
    const restored = restoreMachine(takeAll(machine.beginSnapshot()));
    assert.equal(restored.hash(), machine.hash());
    assert.deepEqual([restored.dataBytes, restored.dataBytesMax], [70, 1]);
    assert.deepEqual(applyTo(restored, setCommand('k', '')), OUT_OF_MEMORY);
  });

  it('a malformed limit in a snapshot is found', () => {
    const stream = encodeStateHeader({
      revision: revision(0),
      keysCreated: 0,
      count: 0,
      featureLevel: 2,
      clockMs: 0,
      parts: [{ tag: 30, bytes: new Uint8Array(8).fill(255) }],
    });
    assert.throws(() => restoreState(stream), /its limits are malformed/);
  });
});

describe('above the limit, from feature level 7 on', () => {
  const OOM = OUT_OF_MEMORY.text;

  /** A machine whose data has exceeded its limit. */
  function fullMachine(...lines: readonly string[]): TestMachine {
    const kv = new TestMachine({}, machineOfLevel(7));
    for (const line of lines) kv.run(line);
    limitTo(kv.machine, 1);
    return kv;
  }

  /** Runs each command on a machine of its own. */
  function expect(content: readonly string[], expected: Record<string, unknown>): void {
    for (const [line, reply] of Object.entries(expected)) {
      const kv = fullMachine(...content);
      const { dataBytes, revision } = kv.machine;
      const hash = kv.machine.hash();
      assert.deepEqual(kv.plain(line), reply, line);
      assert.ok(kv.machine.dataBytes <= dataBytes, line);
      if (reply !== OOM) continue;
      assert.deepEqual([kv.machine.revision, kv.machine.hash()], [revision, hash], line);
    }
  }

  it('commands work if they keep or shrink the data', () => {
    expect(['SET k 12345', 'SET l 12345'], {
      'SET k 54321': 'OK',
      'SET k 1': 'OK',
      'SET k 54321 XX GET PX 1000': '12345',
      'SET k 54321 IFEQ 12345 PX 1000': 'OK',
      'SET k 123456 IFEQ other': null,
      'SET new value XX': null,
      'SET k 123456 NX GET': '12345',
      'SETEX k 10 12345': 'OK',
      'SETNX k 123456': 0,
      'GETSET k 1': '12345',
      'INCR k': 12346,
      'DECRBY k 12345': 0,
      'INCRBYFLOAT k -12345': '0',
      'APPEND k ""': 5,
      'SETRANGE k 1 xx': 5,
      'MSET k 1 l 123456789': 'OK',
      'MSETNX k 1 new 1': 0,
      'COPY k l REPLACE': 1,
    });
  });

  it('commands that add data are refused, and change nothing', () => {
    expect(['SET k 12345', 'SET l 12345'], {
      'SET k 123456': OOM,
      'SET k 123456 IFEQ 12345': OOM,
      'SET new ""': OOM,
      'SET new 1 NX PX 1000': OOM,
      'SETNX new 1': OOM,
      'GETSET k 123456': OOM,
      'INCRBY k 100000': OOM,
      'APPEND k 6': OOM,
      'SETRANGE k 4 xx': OOM,
      'MSET k 1 l 1 new 1': OOM,
      'MSETNX new 1 newer 1': OOM,
      'COPY k new': OOM,
    });
  });

  it('any command is refused exactly if it would add data', { skip: slow }, async () => {
    const few = fc.constantFrom('', 'a', 'b', 'ab', '7', '10').map(bytes);
    const commands = fc.array(olderCommandOver(few, few), { maxLength: 30, size: 'max' });
    const property = fc.property(commands, fc.constantFrom(70, 150), (commands, limit) => {
      const machine = machineOfLevel(7);
      limitTo(machine, limit);
      for (const command of commands) {
        const { dataBytes } = machine;
        const free = restoreMachine(takeAll(machine.beginSnapshot()));
        limitTo(free, 0);
        applyTo(free, command);
        const mustFail = dataBytes > limit && free.dataBytes > dataBytes && mayGrow(command);
        const reply = applyTo(machine, command);
        assert.equal(reply.kind === 'error' && reply.text === OOM, mustFail, command.kind);
        assert.equal(machine.dataBytes, mustFail ? dataBytes : free.dataBytes, command.kind);
      }
    });
    await fc.assert(property, { numRuns: 100 });
  });

  it('a key that has expired makes room for one of its length', () => {
    const kv = fullMachine('SET k 12345', 'PEXPIRE k 5');
    kv.clockMs = 10;
    assert.deepEqual(kv.plain('SET k 54321 NX PX 1000'), 'OK');
  });

  it('a transaction is checked as a whole', () => {
    expect(['SET k 12345', 'SET l 12345'], {
      'TRANSACTION 3 SET k 54321 3 PEXPIRE k 1000 2 GET l': ['OK', 1, '12345'],
      'TRANSACTION 2 DEL k 3 SET m 1': [1, 'OK'],
      'TRANSACTION 3 SET m 1 2 DEL k': ['OK', 1],
      'TRANSACTION 2 DEL k 3 SET l 1234567890123': [1, 'OK'],
      'TRANSACTION 2 DEL k 3 SET m 123456': OOM,
      'TRANSACTION 3 SET m 123456 3 RENAME k n 2 DEL m': ['OK', 'OK', 1],
      'TRANSACTION 1 FLUSHALL 3 SET m 1': ['OK', 'OK'],
    });
  });

  it('a transaction with FLUSHALL or a script is undone completely', () => {
    const value = 'v'.repeat(300);
    const script = "redis.call('del','k')return(redis.call('set','l','1'))";
    expect(['SET k 12345', 'SET l 12345', 'PEXPIRE l 1000', `SCRIPT LOAD ${script}`], {
      [`TRANSACTION 1 FLUSHALL 3 SET k 1 3 SET m ${value}`]: OOM,
      [`TRANSACTION 3 SET k 2 3 EVAL ${script} 0 3 SET m ${value}`]: OOM,
      [`TRANSACTION 3 EVAL ${script} 0 3 SET m ${value}`]: OOM,
    });
  });

  it('the commands of scripts are checked one by one', () => {
    const run = (body: string, argument = '') => {
      const kv = fullMachine('SET k 12345', 'SET l 12345');
      return plain(kv.runWords(['EVAL', body, '0', argument]));
    };
    const call = "return redis.call('set', 'k', ARGV[1])";
    for (const start of ['', '#!lua\n', '#!lua flags=allow-stale\n']) {
      assert.equal(run(start + call, '54321'), 'OK');
      assert.match(String(run(start + call, '123456')), /^OOM /);
    }
    assert.equal(run(`#!lua flags=allow-oom\n${call}`, '123456'), 'OK');
    const twice = "redis.call('set', 'k', ''); return redis.call('set', 'l', ARGV[1])";
    assert.equal(run(twice, '1234567890'), 'OK', 'it has made room');
    assert.match(String(run(twice, '12345678901')), /^OOM /);
    const caught = "redis.pcall('set', 'm', ''); return redis.call('keys', '*')";
    assert.deepEqual(run(caught), ['k', 'l']);
    const after = "redis.call('del', 'k'); return redis.call('set', 'm', ARGV[1])";
    assert.equal(run(after, '1234567890'), 'OK', 'as in Redis, it is free after another write');
  });

  it('a session keeps the refusal of its command', () => {
    const { machine } = fullMachine('SET k 1');
    const id = newSessionId(machine.clockMs, machine.lastApplied, [1, 0]);
    const once = (sequence: number, value: string) => {
      const session = { id, sequence, acknowledged: 0 };
      const record = encodeCommand(setCommand('k', value), undefined, 2, session);
      stampTime(record, 1);
      const at = index(machine.lastApplied + 1);
      return machine.apply(sealEntry(record, EntryType.Command, term(1), at));
    };
    assert.deepEqual(once(1, '12'), OUT_OF_MEMORY);
    limitTo(machine, 0);
    // Below level 8, a session doesn't remember that the error is the command's own.
    assert.deepEqual(once(1, '12'), error(OUT_OF_MEMORY.text));
    assert.deepEqual(once(2, '12'), OK);
  });
});

describe('a command that may not grow the data, whatever there is', () => {
  const few = fc.constantFrom('', 'a', 'b', 'ab', '7', '10').map(bytes);
  const growthOf = (command: Command) =>
    command.kind === 'rename' || command.kind === 'renamenx'
      ? Math.max(0, command.newKey.length - command.key.length)
      : 0;

  it('never does; only RENAME may, by the length of the new name', { skip: slow }, async () => {
    const property = fc.property(fc.array(commandOver(few, few), { maxLength: 40 }), (commands) => {
      const machine = machineOfLevel(7);
      for (const command of commands) {
        if (command.kind === 'setrange') continue; // it may be very long
        const { dataBytes } = machine;
        applyTo(machine, command);
        if (mayGrow(command)) continue;
        assert.ok(machine.dataBytes <= dataBytes + growthOf(command), command.kind);
      }
    });
    await fc.assert(property, { numRuns: 500 });
  });

  it('is a renewed lock, a deletion, a read, or several of them', () => {
    const commandOf = (line: string) => {
      const args = line.split(' ').map(bytes);
      const command = replicatedCommand(args)!.parse(args, defaultLimits);
      assert.ok(command.kind !== 'error', line);
      return command;
    };
    const never = [
      'SET lock me IFEQ me PX 1000',
      'SET k short IFEQ longer',
      'DEL k',
      'DELEX k IFEQ v',
      'GETDEL k',
      'EXPIRE k 1',
      'PERSIST k',
      'GETEX k EX 1',
      'RENAME k l',
      'GET k',
      'SCAN 0',
      'EVAL_RO x 0',
      'TRANSACTION 2 GET k 2 DEL k 4 PEXPIRE k 1 XX',
      'ACL SETUSER u on',
      'PUBLISH channel text',
    ];
    const perhaps = [
      'SET k v',
      'SET k v XX',
      'SET k longer IFEQ short',
      'SET k v IFNE v',
      'INCR k',
      'COPY k l',
      'EVAL x 0',
      'TRANSACTION 2 GET k 3 SET k v',
    ];
    assert.deepEqual(
      never.filter((line) => mayGrow(commandOf(line))),
      [],
    );
    assert.deepEqual(
      perhaps.filter((line) => !mayGrow(commandOf(line))),
      [],
    );
  });
});

describe('CONFIG SET maxmemory', () => {
  it("takes Redis's units", () => {
    const texts = ['0', '100', '1b', '1k', '1Kb', '2m', '2mb', '2g', '2GB', '8000000gb'];
    const values = [0, 100, 1, 1000, 1024, 2e6, 2 ** 21, 2e9, 2 ** 31, 8e6 * 2 ** 30];
    assert.deepEqual(texts.map(parseMemory), values);
    for (const text of ['', '-1', '1.5gb', 'gb', '1tb', '1 gb', '5%', '9999999gb']) {
      assert.equal(parseMemory(text), null, text);
    }
  });

  it("refuses everything else with Redis's errors", () => {
    const set = (...words: string[]) =>
      configSet.parse(['config', 'set', ...words].map(bytes), defaultLimits);
    assert.deepEqual(set('MaxMemory', '1kb'), { kind: 'config|set', dataBytesMax: 1024 });
    const failed = "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - ";
    assert.deepEqual(set('maxmemory', 'x'), error(`${failed}argument must be a memory value`));
    assert.deepEqual(
      set('maxmemory', '1', 'maxmemory', '1'),
      error(`${failed}duplicate parameter`),
    );
    assert.match(JSON.stringify(set('port', '1')), /'port'\) - DKVS has no such setting/);
    assert.match(JSON.stringify(set('maxmemory', '1', 'port')), /wrong number of arguments/);
  });
});

describe('CONFIG SET with settings of Redis that have no effect', () => {
  const failure = (kv: TestMachine, line: string) => String(kv.plain(line));

  it('shows what was set under each name, also after a snapshot', () => {
    const kv = new TestMachine({}, machineOfLevel(7));
    kv.run('CONFIG SET hz 20 Hash-Max-Ziplist-Entries 1kb maxmemory 1gb');
    kv.run('CONFIG SET hz 30 activedefrag YES');
    const settingsOf = (machine: StateMachine) => {
      const shown = new Map(machine.shownSettings);
      const names = ['hz', 'hash-max-listpack-entries', 'hash-max-ziplist-entries', 'activedefrag'];
      return [...names, 'hash-max-listpack-value'].map((name) => shown.get(name));
    };
    const expected = ['30', '1kb', '1kb', 'yes', '64'];
    assert.deepEqual(settingsOf(kv.machine), expected);
    const restored = restoreMachine(takeAll(kv.machine.beginSnapshot()));
    assert.deepEqual(settingsOf(restored), expected);
    assert.equal(restored.partsDigest, kv.machine.partsDigest);
    assert.equal(restored.dataBytesMax, 2 ** 30);
  });

  it('leaves limits and events as they are', () => {
    const kv = new TestMachine({}, machineOfLevel(7));
    kv.run('CONFIG SET notify-keyspace-events KEA maxmemory 1gb');
    const { keyEvents } = kv.machine;
    kv.run('CONFIG SET hz 20');
    assert.equal(kv.machine.keyEvents, keyEvents);
    assert.equal(kv.machine.dataBytesMax, 2 ** 30);
  });

  it('refuses what would be a lie, and values that Redis refuses', () => {
    const kv = new TestMachine({}, machineOfLevel(7));
    assert.equal(kv.plain('CONFIG SET appendonly yes maxmemory-policy noeviction'), 'OK');
    assert.match(failure(kv, 'CONFIG SET requirepass x'), /acl setuser default on resetpass/);
    assert.match(failure(kv, 'CONFIG SET appendonly no'), /DKVS always has 'yes'/);
    assert.match(failure(kv, 'CONFIG SET maxmemory-policy allkeys-lru'), /always has 'noeviction'/);
    assert.match(failure(kv, 'CONFIG SET hz fast'), /must be a number/);
    assert.match(failure(kv, 'CONFIG SET activedefrag 1'), /must be 'yes' or 'no'/);
    assert.match(failure(kv, 'CONFIG SET hz 1 HZ 2'), /duplicate parameter/);
    assert.match(failure(kv, 'CONFIG SET __proto__ 1'), /no such setting/);
  });
});
