import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { slow } from '../amount.ts';
import { machineOfLevel, raiseLevel } from '../kv/snapshots.ts';
import { plain, TestMachine } from '../kv/test-machine.ts';
import { cases } from './cases.ts';
import { evaluate, replyText } from './scripts.ts';

/** A script that each edition answers in its own way. */
const SOURCE = 'return {pcall(function(...) return arg.n end, 1, 2)}';
const FIRST = [null, "user_script:1: Script attempted to access nonexistent global variable 'arg'"];

describe('the first edition of Lua', () => {
  it('has none of the later functions', () => {
    const topics = ['old functions and settings', 'MessagePack', 'structures'];
    const later = topics.flatMap((topic) => cases[topic]!);
    for (const { source, reply } of later) {
      if (/^return arg$|'x', 'y'|error\(5, 0\)/.test(source)) continue;
      assert.notEqual(replyText(evaluate(source, { edition: 1 })), reply, source);
    }
  });

  it('runs until all nodes have feature level 7, whatever was compiled before', () => {
    const kv = new TestMachine({}, machineOfLevel(6));
    const run = () => plain(kv.runWords(['EVAL', SOURCE, '0']));
    assert.deepEqual(run(), FIRST);
    raiseLevel(kv.machine, 7);
    assert.deepEqual(run(), [1, 2]);
  });
});

describe('a script', () => {
  it('may have any number of calls in one block, from feature level 8 on', () => {
    const source = `${'math.abs(1) '.repeat(300)} return 1`;
    const replyOf = (level: number) =>
      plain(new TestMachine({}, machineOfLevel(level)).runWords(['EVAL', source, '0']));
    assert.match(String(replyOf(7)), /too many syntax levels/);
    assert.equal(replyOf(8), 1);
  });

  it('pays for compiling, in a transaction with more scripts than a cache holds', {
    skip: slow,
  }, () => {
    const sources = ['a', 'b', 'c'].map((name) => `local ${name} ${`${name}=1 `.repeat(8000)}`);
    const limits = { ...defaultLimits, entryWorkMax: 150_000 };
    const kv = new TestMachine({}, new StateMachine(undefined, limits));
    raiseLevel(kv.machine, 8);
    const calls = sources.map((source) => {
      const sha = String(plain(kv.runWords(['SCRIPT', 'LOAD', source])));
      return ['3', 'EVALSHA', sha, '0'];
    });
    const errorsOf = (some: string[][]) => {
      const words = Array.from({ length: 12 }, (_, i) => some[i % some.length]!).flat();
      return (plain(kv.runWords(['TRANSACTION', ...words])) as unknown[]).filter(Boolean);
    };
    assert.deepEqual(errorsOf(calls.slice(1)), []);
    assert.match(String(errorsOf(calls)[0]), /busy for too long/);
  });

  it('finds the settings of cjson as they are at first', () => {
    const kv = new TestMachine({}, machineOfLevel(7));
    const run = (source: string) => plain(kv.runWords(['EVAL', source, '0']));
    assert.equal(run('return cjson.encode_max_depth(5)'), 5);
    assert.equal(run('return cjson.encode_max_depth()'), 1000);
  });

  it('runs no other script within a transaction, from feature level 7 on', () => {
    const source = "return redis.call('transaction', '3', 'eval', 'return 1', '0')";
    const replyOf = (level: number) =>
      plain(new TestMachine({}, machineOfLevel(level)).runWords(['EVAL', source, '0']));
    assert.deepEqual(replyOf(6), [1]);
    assert.match(String(replyOf(7)), /not allowed from script/);
  });
});

it("the error for a function as a global name doesn't show the interpreter's source code", () => {
  assert.match(replyText(evaluate('return _G[type]')), /global variable 'function'/);
});

it('from level 8 on, a command that no client could send is refused before it is parsed', {
  skip: slow,
}, () => {
  const script = ['EVAL', "return redis.pcall('EXPIRE', 'k', 1, ('x'):rep(13e6))", '0'];
  const errorAt = (level: number) =>
    String(plain(new TestMachine({}, machineOfLevel(level)).runWords(script))).slice(0, 60);
  assert.match(errorAt(7), /^ERR Unsupported option x/);
  assert.equal(errorAt(8), 'ERR command is 13000008 bytes; the limit is 12582912');
});
