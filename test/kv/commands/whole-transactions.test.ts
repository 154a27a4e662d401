import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits, type StateLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { contextOf } from '../context-of.ts';
import { inTransaction } from '../generated/requests.ts';
import { raiseLevel, streamOf, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

installNodeNative();

type Line = string | readonly string[];

function newKv(limits: Partial<StateLimits> = {}, level = FEATURE_LEVEL): TestMachine {
  const machine = new StateMachine(undefined, { ...defaultLimits, ...limits });
  raiseLevel(machine, level);
  return new TestMachine({}, machine);
}

const wordsOf = (line: Line) => (typeof line === 'string' ? line.split(' ') : line);
const exec = (kv: TestMachine, ...lines: Line[]) =>
  plain(kv.runWords(inTransaction(lines.map(wordsOf))));
const lua = (source: string) => ['EVAL', source, '0'];
const times = (count: number, line: (i: number) => Line) =>
  Array.from({ length: count }, (_, i) => line(i));
const snapshotOf = ({ machine }: TestMachine) =>
  Buffer.from(streamOf(takeAll(machine.beginSnapshot())));
const TOO_LONG = 'SETRANGE far 5000000 x';
const LONG_KEY_IN_TRANSACTION = lua("redis.pcall('TRANSACTION', 2, 'GET', ('k'):rep(9000))");

describe('a transaction that reaches a limit leaves no trace', () => {
  const SETUP: Line[] = [
    ...['MSET a 1 b 2 c 3', 'SET ttl x PX 5000', 'HSET h f 1', 'HPEXPIRE h 9000 FIELDS 1 f'],
    ...[`RPUSH q${' element'.repeat(1000)}`, `SET long ${'x'.repeat(5000)}`],
    ...['ACL SETUSER ann on', 'ACL SETUSER bob on', ['SCRIPT', 'LOAD', 'return 0']],
    ...[lua('return 1'), lua('return 2')],
  ];
  const CHANGES: Line[] = [
    ...['DECR a', 'DEL b', 'SET b again', 'SET new 1', 'PERSIST ttl', 'RENAME h g', 'LPOP q 3'],
    lua("redis.call('TIME') for i = 1, 3 do redis.call('INCR', 'a') redis.call('LPOP', 'q') end"),
    lua("for i = 1, 3 do redis.call('INCR', 'c') end redis.call('FLUSHALL') error()"),
    ...['PUBLISH news x', 'ACL DELUSER ann', 'ACL SETUSER bob off', 'ACL SETUSER eve on'],
    ...[lua('return 1'), ['SCRIPT', 'LOAD', 'return 2'], 'SCRIPT FLUSH', lua('return 3')],
    'CONFIG SET maxmemory 1gb notify-keyspace-events KEA script-steps-max 5000',
  ];
  const CASES: readonly (readonly [limit: string, ...lines: Line[]])[] = [
    ['valueBytesMax', TOO_LONG],
    ['valueBytesMax', 'FLUSHALL', 'SET a 9', lua("redis.call('DEL', 'a')"), TOO_LONG],
    ['valueBytesMax', lua("redis.pcall('SETBIT', 'far', 1e9, 1)")],
    ['valueBytesMax', lua("redis.pcall('TRANSACTION', 4, 'SETRANGE', 'far', 5e6, 'x')")],
    ['keyBytesMax', lua("redis.call('GET', ('k'):rep(9000))")],
    ['keyBytesMax', LONG_KEY_IN_TRANSACTION],
    ['replyBytesMax', ...times(3, () => 'GET long'), 'LRANGE q 0 -1'],
    ['replyBytesMax', ...times(3, () => 'GET long'), 'GETDEL long'],
    ['replyBytesMax', lua("return ('x'):rep(30000)")],
    ['entryWorkMax', ...times(20, () => 'SORT q ALPHA STORE sorted')],
    ['stepsMax', lua('while true do end')],
    ['callDepthMax', 'CONFIG SET script-steps-max 99999', lua('local function f() f() end f()')],
    ['sourceBytesMax', lua(' '.repeat(70_000))],
    ['on nesting', lua("pcall(cjson.decode, ('['):rep(300) .. (']'):rep(300))")],
    ['on nesting', lua("cmsgpack.unpack(('\\145'):rep(300) .. '1')")],
    ['on nesting', lua("string.match(('a'):rep(300), ('a?'):rep(300))")],
    ['on nesting', lua('local t = {} t[1] = t cjson.encode(t)')],
    ['on nesting', lua('local t = {} t[1] = t return t')],
    ['nestingMax', lua(`return 1${' + 1'.repeat(300)}`)],
    ['of LCS', 'LCS long long'],
  ];
  for (const [limit, ...lines] of CASES) {
    it(`${limit}: ${wordsOf(lines[0]!).join(' ').slice(0, 60)}`, { skip: slow }, () => {
      const kv = newKv({ replyBytesMax: 20_000, entryWorkMax: 5000 });
      const { machine } = kv;
      for (const line of SETUP) assert.notEqual(kv.runWords(wordsOf(line)).kind, 'error');
      machine.publications.isHeard = true;
      const figures = () => [
        machine.hash(),
        machine.dataBytes,
        machine.shownSettings,
        machine.expiry,
      ];
      const before = { snapshot: snapshotOf(kv), figures: figures() };
      const reply = String(exec(kv, ...CHANGES, ...lines, 'DEL q'));
      assert.match(reply.slice(0, 200), new RegExp(`^EXECABORT command \\d+ .* limit ${limit}, `));
      assert.deepEqual(figures(), before.figures);
      assert.ok(snapshotOf(kv).equals(before.snapshot));
      assert.equal(machine.publications.count, 0);
      assert.deepEqual(kv.plain('KEYS *'), ['a', 'b', 'c', 'h', 'long', 'q', 'ttl']);
    });
  }
});

describe('a transaction', () => {
  it('keeps its other commands after errors that Redis has too, whatever their texts', () => {
    const kv = newKv();
    const imitation = lua(`return {err = [[${kv.plain(TOO_LONG)}]]}`);
    exec(
      kv,
      'INCR a',
      'LPOP a',
      'SETRANGE a 600000000 x',
      lua('error()'),
      imitation,
      lua("cjson.decode_max_depth(1) cjson.decode('[[]]')"),
      'INCR a',
    );
    assert.equal(kv.plain('GET a'), '2');
  });

  it("keeps its other commands at level 14 if a limit refuses a script's TRANSACTION", () => {
    const kv = newKv({}, 14);
    exec(kv, 'INCR a', LONG_KEY_IN_TRANSACTION, 'INCR a');
    assert.equal(kv.plain('GET a'), '2');
  });

  it('pays once for the commands of its scripts', () => {
    const kv = newKv();
    kv.run(`RPUSH q${' 1'.repeat(2000)}`);
    const [direct, scripted] = ['SORT q STORE a', lua("redis.call('SORT', 'q', 'STORE', 'b')")].map(
      (line) => {
        const { work } = kv.machine;
        exec(kv, line);
        return kv.machine.work - work;
      },
    );
    assert.ok(scripted! < 1.2 * direct!, `${scripted} and ${direct} units`);
  });

  it('pays for second copies of values as for new data, but no more than at level 8', () => {
    for (const line of ['SETRANGE k 0 y', 'APPEND k x']) {
      const [before, now] = [8, FEATURE_LEVEL].map((level) => {
        const kv = newKv({}, level);
        kv.run(`SET k ${'x'.repeat(256_000)}`);
        // `machine.work` leaves out what the entry pays for a copy that the node can avoid.
        return contextOf(kv.machine).work.costOf(() => exec(kv, line));
      });
      assert.ok(now! >= 800 && now! <= before!, `${line}: ${now} and ${before} units`);
      const kv = newKv({ entryWorkMax: 800 });
      kv.run('SETRANGE k 255999 x');
      assert.match(String(exec(kv, line, 'INCR a')), /^EXECABORT command 2 /);
    }
  });

  it('is split at level 8, as by the builds of that level', () => {
    const kv = newKv({}, 8);
    assert.deepEqual(exec(kv, 'INCR a', TOO_LONG), [1, kv.plain(TOO_LONG)]);
  });

  it('returns everything that it deletes, beyond 16 MiB', { skip: slow }, () => {
    const kv = newKv();
    const big = 'x'.repeat(4e6);
    exec(kv, `SET big ${big}`, 'RPUSH q a b');
    const replies = exec(kv, ...times(5, () => 'GET big'), 'LRANGE q 0 -1', 'DEL q') as unknown[];
    assert.ok(replies[4] === big);
    assert.deepEqual(replies.slice(5), [['a', 'b'], 1]);
    for (let i = 0; i < 7; i++) kv.run(`XADD s * f ${big}`);
    const entriesIn = (read: unknown) => (read as [string, unknown[]][])[0]![1].length;
    assert.equal(entriesIn(kv.plain('XREAD STREAMS s 0')), 5);
    assert.equal(entriesIn((exec(kv, 'XREAD STREAMS s 0', 'DEL s') as unknown[])[0]), 7);
  });

  it('neither copies nor pays for the values that it removes', { skip: slow }, () => {
    const kv = newKv({ entryWorkMax: 1000 });
    for (let i = 0; i < 20; i++) kv.run(`SET k${i} ${'x'.repeat(1e6)}`);
    const removals = times(20, (i) => (i % 2 === 0 ? `DEL k${i}` : `SET k${i} short`));
    const before = process.memoryUsage().arrayBuffers;
    assert.match(String(exec(kv, ...removals, TOO_LONG)), /^EXECABORT command 21 /);
    assert.ok(process.memoryUsage().arrayBuffers - before < 1e6);
    assert.equal((exec(kv, ...removals) as unknown[]).length, 20);
  });
});

for (const level of [8, FEATURE_LEVEL]) {
  it(`an undo sends heartbeats at level ${level}`, { skip: slow }, () => {
    const kv = newKv({}, level);
    const each = (words: string) => `for i = 1, 5000 do redis.call(${words}) end`;
    kv.runWords(lua(each("'SET', 'old' .. i, 1")));
    for (const words of ["'SET', i, 1", "'DEL', 'old' .. i"]) {
      const sizes = [5000];
      kv.machine.whileBusy = () => sizes.push(kv.machine.size);
      kv.runWords(lua(`${each(words)} error()`));
      const gaps = [...sizes.slice(1), kv.machine.size].map((size, i) =>
        Math.abs(size - sizes[i]!),
      );
      assert.ok(
        gaps.length > 10 && Math.max(...gaps) < 600,
        `${Math.max(...gaps)} keys in silence`,
      );
    }
  });
}

it('the undo of changes to a long element sends heartbeats', { skip: slow }, () => {
  const heartbeatsOf = (end: string) => {
    const kv = newKv();
    kv.run(`HSET h f ${'x'.repeat(2e6)}`);
    let heartbeats = 0;
    kv.machine.whileBusy = () => heartbeats++;
    exec(kv, `HEXPIRE h 9 FIELDS 10${' f'.repeat(10)}`, end);
    return heartbeats;
  };
  assert.ok(heartbeatsOf(TOO_LONG) >= heartbeatsOf('GET a') + 5);
});

describe('commands that go through all users', () => {
  for (const line of ['ACL SETUSER u0 on', 'ACL DELUSER u1', 'ACL LIST', 'ACL USERS']) {
    it(`${line} counts its work, and only sends heartbeats at level 8`, () => {
      const [earlier, now] = [8, FEATURE_LEVEL].map((level) => {
        const kv = newKv({ entryWorkMax: 5000 }, level);
        for (let i = 0; i < 10; i++) kv.run(`ACL SETUSER u${i} ~${'k'.repeat(3000)}`);
        let heartbeats = 0;
        kv.machine.whileBusy = () => heartbeats++;
        const reply = exec(kv, ...times(20, () => line));
        assert.ok(heartbeats >= 4, `${heartbeats} heartbeats`);
        return reply;
      });
      assert.equal((earlier as unknown[]).length, 20);
      assert.match(String(now), /^EXECABORT .* limit entryWorkMax, /);
    });
  }
});

describe('KEYS has only the limits of all commands', { skip: slow }, () => {
  function withKeys(limits: Partial<StateLimits>, level = FEATURE_LEVEL): TestMachine {
    const kv = newKv(limits, level);
    for (let at = 0; at < 40; at++)
      kv.run(`MSET ${times(1000, (i) => `${'k'.repeat(120)}:${at}:${i} v`).join(' ')}`);
    return kv;
  }

  it('and sends heartbeats', () => {
    const kv = withKeys({});
    let heartbeats = 0;
    kv.machine.whileBusy = () => heartbeats++;
    assert.equal((kv.plain('KEYS *:39:999') as string[]).length, 1);
    assert.ok(heartbeats > 20);
    assert.equal((kv.plain('KEYS *') as string[]).length, 40_000);
  });

  it('and stops at them', () => {
    const kv = withKeys({ entryWorkMax: 20_000, replyBytesMax: 1e5 });
    assert.match(String(kv.plain('KEYS *')), /^ERR the reply would be longer/);
    assert.match(String(kv.plain(`KEYS *${'k'.repeat(60)}x`)), /busy for too long/);
  });

  it('except at level 8', () => {
    assert.match(String(withKeys({}, 8).plain('KEYS ?x')), /more than 32768 keys/);
  });
});
