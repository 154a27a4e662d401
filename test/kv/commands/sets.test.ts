import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { index } from '../../../src/base/log/ids.ts';
import { slow } from '../../amount.ts';
import { contentOf, machineOfLevel, restoreMachine, restoreState, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const many = (count: number) => Array.from({ length: count }, (_, i) => `member-${i}`);

describe('a set', () => {
  it('is sorted by number while it has only integers, and then by insertion, as in Redis 7.2', () => {
    const kv = newKv();
    kv.run('SADD s 10 -5 3');
    assert.deepEqual(kv.plain('SMEMBERS s'), ['-5', '3', '10']);
    kv.run('SADD s b 1 a');
    assert.deepEqual(kv.plain('SMEMBERS s'), ['-5', '3', '10', 'b', '1', 'a']);
    kv.run('SREM s b a');
    kv.run('SADD s 2');
    assert.deepEqual(kv.plain('SMEMBERS s'), ['-5', '3', '10', '1', '2']);
    kv.run('SINTERSTORE sorted s');
    assert.deepEqual(kv.plain('SMEMBERS sorted'), ['-5', '1', '2', '3', '10']);
    assert.deepEqual(kv.plain('SINTER s'), ['-5', '3', '10', '1', '2']);
    assert.deepEqual(kv.plain('SDIFF s sorted none'), []);
  });

  it('has each integer once, also if it becomes large during one command', { skip: slow }, () => {
    const kv = newKv();
    const numbers = Array.from({ length: 2000 }, (_, i) => `${(i * 7919) % 2000}`);
    assert.equal(plain(kv.runWords(['SADD', 's', ...numbers, ...numbers])), 2000);
    assert.deepEqual(kv.plain(`SMISMEMBER s ${numbers.join(' ')}`), Array(2000).fill(1));
    assert.equal(kv.plain(`SREM s ${numbers.join(' ')}`), 2000);
  });

  it('keeps its members and their order through a snapshot, small or large', () => {
    const kv = newKv();
    kv.run('SADD numbers 3 1 2');
    kv.run('SADD mixed b 1 a');
    kv.runWords(['SADD', 'large', ...many(3000)]);
    const state = takeAll(kv.machine.beginSnapshot());
    const restored = new TestMachine({}, restoreMachine(state, kv.machine.lastApplied));
    for (const line of ['SMEMBERS numbers', 'SMEMBERS mixed', 'SMEMBERS large', 'SSCAN large 0']) {
      assert.deepEqual(restored.run(line), kv.run(line), line);
    }
    for (const { machine } of [kv, restored]) assert.equal(machine.hash(), kv.machine.hash());
    assert.deepEqual(contentOf(restored.machine), contentOf(kv.machine));
    kv.run('SADD numbers 0');
    restored.run('SADD numbers 0');
    assert.deepEqual(restored.plain('SMEMBERS numbers'), ['0', '1', '2', '3']);
  });

  it('gives each member once when all are popped, and ends with the last one', () => {
    const kv = newKv();
    kv.runWords(['SADD', 's', ...many(500)]);
    const popped = new Set<unknown>();
    for (let i = 0; i < 50; i++)
      for (const member of kv.plain('SPOP s 10') as []) popped.add(member);
    assert.equal(popped.size, 500);
    assert.deepEqual(kv.plain('EXISTS s'), 0);
    assert.deepEqual(kv.plain('SPOP s'), null);
  });

  it('draws members at random: each one sometimes, and distinct ones for a positive count', () => {
    const kv = newKv();
    kv.run('SADD s a b c d e');
    const single = new Set(Array.from({ length: 100 }, () => kv.plain('SRANDMEMBER s')));
    assert.equal(single.size, 5);
    const distinct = kv.plain('SRANDMEMBER s 4') as string[];
    assert.equal(new Set(distinct).size, 4);
    assert.equal((kv.plain('SRANDMEMBER s -20') as string[]).length, 20);
  });

  it('is replaced by the result of a command, with its TTL', () => {
    const kv = newKv();
    kv.run('SADD a 1 2 3');
    kv.run('SADD b 2 3 4');
    kv.run('SET d v EX 100');
    assert.deepEqual(kv.plain('SUNIONSTORE d a b'), 4);
    assert.deepEqual(kv.plain('TTL d'), -1);
    assert.deepEqual(kv.plain('SINTERCARD 2 a b LIMIT 1'), 1);
    assert.deepEqual(kv.plain('SDIFFSTORE d a a'), 0);
    assert.deepEqual(kv.plain('EXISTS d'), 0);
  });

  it('is as before if a script that has changed it fails', { skip: slow }, () => {
    const kv = newKv();
    kv.runWords(['SADD', 'large', ...many(3000)]);
    kv.run('SADD small 1 2');
    const members = kv.run('SMEMBERS large');
    const script =
      "for i = 0, 999 do redis.call('SREM', 'large', 'member-' .. i) end " +
      "redis.call('SADD', 'small', 'x') redis.call('SADD', 'new', 'x') error('no')";
    const sha = plain(kv.runWords(['SCRIPT', 'LOAD', script]));
    const before = contentOf(kv.machine);
    assert.match(String(kv.plain(`EVALSHA ${sha} 0`)), /no/);
    assert.deepEqual(kv.run('SMEMBERS large'), members);
    assert.deepEqual(contentOf(kv.machine), before);
  });

  it('of a large size lets the leader send heartbeats meanwhile, also after a snapshot', {
    skip: slow,
  }, () => {
    const kv = newKv();
    kv.runWords(['SADD', 'large', ...many(20_000)]);
    const chunks = takeAll(kv.machine.beginSnapshot());
    const callsDuring = (line: string): number => {
      let calls = 0;
      kv.machine.whileBusy = () => calls++;
      kv.machine.restore(restoreState(chunks), index(kv.machine.lastApplied + 1));
      kv.run(line);
      return calls;
    };
    assert.ok(callsDuring('SMEMBERS large') >= 2);
    assert.ok(callsDuring('SUNIONSTORE other large') >= 4);
    assert.equal(callsDuring('SISMEMBER large member-1'), 0);
  });

  it('refuses commands on other types', () => {
    const kv = newKv();
    kv.run('SADD s a');
    kv.run('HSET h f v');
    const lines = [
      'SADD h a',
      'SMEMBERS h',
      'SMOVE s h a',
      'SUNION s h',
      'SINTERSTORE d h',
      'HGET s f',
    ];
    for (const line of [...lines, 'ZADD s 1 a', 'GET s']) {
      assert.match(String(kv.plain(line)), /^WRONGTYPE /, line);
    }
    assert.deepEqual(kv.plain('SMEMBERS s'), ['a']);
  });
});
