import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { ScriptCache } from '../../../src/kv/scripts/script-cache.ts';
import type { StateSnapshot } from '../../../src/kv/snapshot/state-snapshot.ts';
import { amount, slow } from '../../amount.ts';
import { fc, propertySeed } from '../../properties.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = (limits = {}) => new TestMachine(limits, machineOfLevel(3));
const evaluate = (kv: TestMachine, source: string, keys: string[] = [], ...args: string[]) =>
  plain(kv.runWords(['EVAL', source, String(keys.length), ...keys, ...args]));
const UNLOCK =
  "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end";

describe('a script', () => {
  it('reads and writes keys in one entry with one revision', () => {
    const kv = newKv();
    kv.run('SET lock me');
    assert.equal(evaluate(kv, UNLOCK, ['lock'], 'you'), 0);
    assert.equal(evaluate(kv, UNLOCK, ['lock'], 'me'), 1);
    const before = kv.machine.revision;
    const source = "for i = 1, 3 do redis.call('SET', 'k' .. i, i) end return redis.call('DBSIZE')";
    assert.equal(evaluate(kv, source), 3);
    assert.equal(kv.machine.revision, before + 1);
  });

  it('gets the time of the log', () => {
    const kv = newKv();
    kv.clockMs = 1_800_000_000_123;
    assert.deepEqual(evaluate(kv, "return redis.call('TIME')"), ['1800000000', '123000']);
  });

  it('runs again by its hash, also after a snapshot', () => {
    const kv = newKv();
    evaluate(kv, 'return ARGV[1]', [], 'a');
    const sha = sha1Hex(bytesOf('return ARGV[1]'));
    const loaded = kv.plain('SCRIPT LOAD return(7)') as string;
    const copy = new TestMachine({}, restoreMachine(takeAll(kv.machine.beginSnapshot())));
    assert.equal(copy.machine.hash(), kv.machine.hash());
    for (const each of [kv, copy]) {
      assert.equal(each.plain(`EVALSHA ${sha.toUpperCase()} 0 b`), 'b');
      assert.equal(each.plain(`EVALSHA_RO ${loaded} 0`), 7);
      assert.deepEqual(each.plain(`SCRIPT EXISTS ${sha} ${loaded} x`), [1, 1, 0]);
      assert.equal(each.plain('SCRIPT FLUSH'), 'OK');
      assert.match(String(each.plain(`EVALSHA ${sha} 0 b`)), /^NOSCRIPT /);
    }
    assert.equal(copy.machine.hash(), kv.machine.hash());
  });

  it('is refused with the errors of Redis', () => {
    const kv = newKv();
    const cases: [string, RegExp][] = [
      ["return redis.call('NONE')", /^ERR Unknown Redis command called from script script: /],
      ["return redis.call('GET')", /^ERR Wrong number of args calling Redis command from script /],
      ["return redis.call('EVAL', 'return 1', 0)", /^ERR This Redis command is not allowed from/],
      ["return redis.call('SCRIPT', 'FLUSH')", /^ERR This Redis command is not allowed from/],
      ["return redis.call('INCRBY', 'k', 'x')", /^ERR value is not an integer or out of range /],
      ['return (', /^ERR Error compiling script \(new function\): /],
      ['while true do end', /^ERR the script takes more than 1000000 steps /],
    ];
    for (const [source, why] of cases) assert.match(String(evaluate(kv, source)), why);
    const write = kv.plain("EVAL_RO redis.call('SET','a','1') 0");
    assert.match(String(write), /^ERR Write commands are not allowed from read-only scripts\. /);
    assert.equal(
      kv.plain('EVAL return(1) 1'),
      "ERR Number of keys can't be greater than number of args",
    );
    assert.equal(kv.plain('EVAL return(1) -1'), "ERR Number of keys can't be negative");
  });

  it('in a transaction undoes only its own changes', () => {
    const kv = newKv();
    kv.run('SET a 0');
    const words = [
      'TRANSACTION',
      '3',
      'SET',
      'a',
      '1',
      '3',
      'EVAL',
      'X',
      '0',
      '3',
      'SET',
      'b',
      '2',
    ];
    words[7] = "redis.call('SET', 'a', 'lost') redis.call('DEL', 'a') error('no')";
    const [first, failed, last] = plain(kv.runWords(words)) as string[];
    assert.deepEqual([first, last], ['OK', 'OK']);
    assert.match(failed!, /^ERR user_script:1: no /);
    assert.deepEqual(kv.plain('MGET a b'), ['1', '2']);
    assert.deepEqual(kv.changesSince(1), ['set a', 'set b']);
  });

  it("can't change users and settings in a transaction, because a failure wouldn't undo it", () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    for (const change of ['ACL SETUSER ann on', 'CONFIG SET maxmemory 1gb', 'CONFIG SET hz 5']) {
      const words = change.split(' ').map((word) => `'${word}'`);
      const source = `redis.call('TRANSACTION', 4, ${words.join(', ')}) error('no')`;
      assert.match(String(evaluate(kv, source)), /^ERR This Redis command is not allowed /);
    }
    assert.equal(kv.machine.users.find('ann'), undefined);
    assert.equal(kv.machine.dataBytesMax, 0);
  });

  it('costs what its commands cost', { skip: slow }, () => {
    const kv = newKv();
    for (let i = 0; i < 2000; i++) kv.run(`SET key${i} v`);
    const source = "for i = 1, 1e6 do redis.call('KEYS', '*') end";
    assert.match(String(evaluate(kv, source)), /more than 1000000 steps/);
  });
});

/** Commands that change keys in every way. */
const change = fc.oneof(
  fc.tuple(
    fc.constantFrom('SET', 'APPEND'),
    fc.constantFrom(...'abcdef'),
    fc.constantFrom('1', 'xyz'),
  ),
  fc.tuple(
    fc.constantFrom('SET', 'SET'),
    fc.constantFrom(...'abcdef'),
    fc.constant('1'),
    fc.constant('PX'),
    fc.constantFrom('5', '500'),
  ),
  fc.tuple(fc.constantFrom('DEL', 'GETDEL', 'PERSIST'), fc.constantFrom(...'abcdef')),
  fc.tuple(
    fc.constantFrom('PEXPIRE'),
    fc.constantFrom(...'abcdef'),
    fc.constantFrom('-1', '3', '900'),
  ),
  fc.tuple(
    fc.constantFrom('RENAME', 'COPY'),
    fc.constantFrom(...'abcdef'),
    fc.constantFrom(...'abcdef'),
  ),
  fc.tuple(fc.constantFrom('GETEX'), fc.constantFrom(...'abcdef'), fc.constantFrom('PERSIST')),
  fc.tuple(
    fc.constantFrom('SETRANGE'),
    fc.constantFrom(...'abcdef'),
    fc.constantFrom('0', '300'),
    fc.constantFrom('', 'yy'),
  ),
  fc.constantFrom(
    ...[['FLUSHALL'], ['KEYS', '*'], ['SCAN', '0'], ['PUBLISH', 'c', 'm'], ['RANDOMKEY']],
    ...[
      ['MSET', 'a', '1', 'g', '2', 'b', '3'],
      ['MSETNX', 'g', '1', 'h', '2'],
      ['DEL', 'a', 'h'],
    ],
  ),
);
const changes = fc.array(change, { maxLength: 12 });
const RUN = `
  for i = 1, #ARGV do redis.pcall(unpack(cjson.decode(ARGV[i]))) end`;

describe('a script that fails', () => {
  /** Runs the commands in one script that fails at its end. */
  const fail = (kv: TestMachine, commands: readonly (readonly string[])[]) => {
    const words = commands.map((command) => JSON.stringify(command));
    assert.match(String(evaluate(kv, `${RUN} error('the end')`, [], ...words)), /the end/);
  };

  it('changes nothing, whatever it has done', { skip: slow }, async () => {
    const steps = fc.array(fc.tuple(changes, changes, fc.nat(8)), { maxLength: 8 });
    await fc.assert(
      fc.property(steps, fc.boolean(), (rounds, postponesOrder) => {
        const machine = machineOfLevel(3);
        if (postponesOrder) machine.postponeOrder();
        const kv = new TestMachine({}, machine);
        const twin = newKv();
        for (const each of [kv, twin]) evaluate(each, `${RUN} error('the end')`);
        machine.publications.isHeard = true;
        for (const [kept, undone, passedMs] of rounds) {
          for (const each of [kv, twin]) {
            each.clockMs += passedMs;
            for (const command of kept) each.runWords(command);
          }
          machine.publications.take();
          fail(kv, undone);
          evaluate(twin, `${RUN} error('the end')`);
          assert.deepEqual(machine.publications.take(), []);
          assert.deepEqual(contentOf(machine), contentOf(twin.machine));
          assert.deepEqual(kv.changesSince(0), twin.changesSince(0));
          assert.deepEqual(kv.plain('KEYREV a b c d e f'), twin.plain('KEYREV a b c d e f'));
          assert.equal(machine.dataBytes, twin.machine.dataBytes);
          assert.equal(machine.earliestExpiryMs, twin.machine.earliestExpiryMs);
        }
      }),
      { numRuns: 300, seed: propertySeed(3) },
    );
  });

  /** Reading keys would complete their order, so both are only compared at the end. */
  it('changes nothing while a started node puts its keys in order and writes snapshots', {
    skip: slow,
  }, async () => {
    const step = fc.record({
      kept: changes,
      undone: changes,
      passedMs: fc.nat(8),
      work: fc.nat(6),
      bytesMax: fc.nat(200),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 14 }), (steps) => {
        const [kv, twin] = [newKv(), newKv()];
        kv.machine.postponeOrder();
        let snapshot: StateSnapshot | null = null;
        for (const { kept, undone, passedMs, work, bytesMax } of steps) {
          if (snapshot === null && bytesMax > 100) snapshot = kv.machine.beginSnapshot();
          for (const each of [kv, twin]) {
            each.clockMs += passedMs;
            for (const command of kept) each.runWords(command);
          }
          fail(kv, undone);
          evaluate(twin, `${RUN} error('the end')`);
          if (work > 0) kv.machine.arrange(work);
          if (snapshot?.next(Math.max(bytesMax, 1)) === null) snapshot = null;
        }
        assert.equal(kv.machine.hash(), twin.machine.hash());
        assert.deepEqual(contentOf(kv.machine), contentOf(twin.machine));
      }),
      { numRuns: amount(150, 400), seed: propertySeed(5) },
    );
  });

  it('leaves a snapshot as it was begun', { skip: slow }, async () => {
    const rounds = fc.array(fc.tuple(changes, fc.boolean(), fc.nat(60)), { maxLength: 12 });
    await fc.assert(
      fc.property(changes, rounds, (first, list) => {
        const kv = newKv();
        for (const command of first) kv.runWords(command);
        const expected = contentOf(kv.machine);
        const snapshot = kv.machine.beginSnapshot();
        const chunks: Uint8Array[] = [];
        for (const [commands, fails, bytesMax] of list) {
          if (fails) fail(kv, commands);
          else for (const command of commands) kv.runWords(command);
          const chunk = bytesMax > 0 && !snapshot.ended ? snapshot.next(bytesMax) : null;
          if (chunk !== null) chunks.push(chunk.slice());
        }
        if (!snapshot.ended) chunks.push(...takeAll(snapshot));
        assert.deepEqual(contentOf(restoreMachine(chunks)), expected);
      }),
      { numRuns: 500, seed: propertySeed(4) },
    );
  });
});

describe('the scripts that EVALSHA can run', () => {
  const limits = { countMax: 3, bytesMax: 100, loadedCountMax: 2, loadedBytesMax: 50 };
  const sha = (name: string) => name.padEnd(40, '0');
  const known = (cache: ScriptCache) =>
    [...'abcdefg'].filter((name) => cache.sourceOf(sha(name)) !== undefined).join('');

  it('are the latest ones of EVAL, and all from SCRIPT LOAD', () => {
    const cache = new ScriptCache(limits);
    assert.ok(cache.load(sha('a'), 'a'));
    for (const name of 'bcde') cache.evaluate(sha(name), name);
    assert.equal(known(cache), 'acde');
    cache.evaluate(sha('f'), 'f'.repeat(99));
    assert.equal(known(cache), 'aef');
    assert.ok(cache.load(sha('e'), 'e'));
    assert.ok(!cache.load(sha('g'), 'g'), 'there is no room for a third');
    assert.equal(known(cache), 'aef');
    cache.clear();
    assert.equal(cache.digest, 0);
  });
});
