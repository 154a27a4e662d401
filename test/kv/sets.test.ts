import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/feature-level.ts';
import { index } from '../../src/base/ids.ts';
import { contentOf, machineOfLevel, restoreMachine, restoreState, takeAll } from './snapshots.ts';
import { plain, Told } from './told.ts';

const newTold = () => new Told({}, machineOfLevel(FEATURE_LEVEL));
const many = (count: number) => Array.from({ length: count }, (_, i) => `member-${i}`);

describe('a set', () => {
  it('is sorted by number while it has only integers, and then by insertion, as in Redis 7.2', () => {
    const told = newTold();
    told.tell('SADD s 10 -5 3');
    assert.deepEqual(told.plain('SMEMBERS s'), ['-5', '3', '10']);
    told.tell('SADD s b 1 a');
    assert.deepEqual(told.plain('SMEMBERS s'), ['-5', '3', '10', 'b', '1', 'a']);
    told.tell('SREM s b a');
    told.tell('SADD s 2');
    assert.deepEqual(told.plain('SMEMBERS s'), ['-5', '3', '10', '1', '2']);
    told.tell('SINTERSTORE sorted s');
    assert.deepEqual(told.plain('SMEMBERS sorted'), ['-5', '1', '2', '3', '10']);
    assert.deepEqual(told.plain('SINTER s'), ['-5', '3', '10', '1', '2']);
    assert.deepEqual(told.plain('SDIFF s sorted none'), []);
  });

  it('has each integer once, also if it becomes large during one command', () => {
    const told = newTold();
    const numbers = Array.from({ length: 2000 }, (_, i) => `${(i * 7919) % 2000}`);
    assert.equal(plain(told.tellWords(['SADD', 's', ...numbers, ...numbers])), 2000);
    assert.deepEqual(told.plain(`SMISMEMBER s ${numbers.join(' ')}`), Array(2000).fill(1));
    assert.equal(told.plain(`SREM s ${numbers.join(' ')}`), 2000);
  });

  it('keeps its members and their order through a snapshot, small or large', () => {
    const told = newTold();
    told.tell('SADD numbers 3 1 2');
    told.tell('SADD mixed b 1 a');
    told.tellWords(['SADD', 'large', ...many(3000)]);
    const state = takeAll(told.machine.beginSnapshot());
    const restored = new Told({}, restoreMachine(state, told.machine.lastApplied));
    for (const line of ['SMEMBERS numbers', 'SMEMBERS mixed', 'SMEMBERS large', 'SSCAN large 0']) {
      assert.deepEqual(restored.tell(line), told.tell(line), line);
    }
    for (const { machine } of [told, restored]) assert.equal(machine.hash(), told.machine.hash());
    assert.deepEqual(contentOf(restored.machine), contentOf(told.machine));
    told.tell('SADD numbers 0');
    restored.tell('SADD numbers 0');
    assert.deepEqual(restored.plain('SMEMBERS numbers'), ['0', '1', '2', '3']);
  });

  it('gives each member once when all are popped, and ends with the last one', () => {
    const told = newTold();
    told.tellWords(['SADD', 's', ...many(500)]);
    const popped = new Set<unknown>();
    for (let i = 0; i < 50; i++)
      for (const member of told.plain('SPOP s 10') as []) popped.add(member);
    assert.equal(popped.size, 500);
    assert.deepEqual(told.plain('EXISTS s'), 0);
    assert.deepEqual(told.plain('SPOP s'), null);
  });

  it('draws members at random: each one sometimes, and distinct ones for a positive count', () => {
    const told = newTold();
    told.tell('SADD s a b c d e');
    const single = new Set(Array.from({ length: 100 }, () => told.plain('SRANDMEMBER s')));
    assert.equal(single.size, 5);
    const distinct = told.plain('SRANDMEMBER s 4') as string[];
    assert.equal(new Set(distinct).size, 4);
    assert.equal((told.plain('SRANDMEMBER s -20') as string[]).length, 20);
  });

  it('is replaced by the result of a command, with its deadline', () => {
    const told = newTold();
    told.tell('SADD a 1 2 3');
    told.tell('SADD b 2 3 4');
    told.tell('SET d v EX 100');
    assert.deepEqual(told.plain('SUNIONSTORE d a b'), 4);
    assert.deepEqual(told.plain('TTL d'), -1);
    assert.deepEqual(told.plain('SINTERCARD 2 a b LIMIT 1'), 1);
    assert.deepEqual(told.plain('SDIFFSTORE d a a'), 0);
    assert.deepEqual(told.plain('EXISTS d'), 0);
  });

  it('is as before if a script that has changed it fails', () => {
    const told = newTold();
    told.tellWords(['SADD', 'large', ...many(3000)]);
    told.tell('SADD small 1 2');
    const members = told.tell('SMEMBERS large');
    const script =
      "for i = 0, 999 do redis.call('SREM', 'large', 'member-' .. i) end " +
      "redis.call('SADD', 'small', 'x') redis.call('SADD', 'new', 'x') error('no')";
    const sha = plain(told.tellWords(['SCRIPT', 'LOAD', script]));
    const before = contentOf(told.machine);
    assert.match(String(told.plain(`EVALSHA ${sha} 0`)), /no/);
    assert.deepEqual(told.tell('SMEMBERS large'), members);
    assert.deepEqual(contentOf(told.machine), before);
  });

  it('of a large size lets the leader send heartbeats meanwhile, also after a snapshot', () => {
    const told = newTold();
    told.tellWords(['SADD', 'large', ...many(20_000)]);
    const pieces = takeAll(told.machine.beginSnapshot());
    const callsDuring = (line: string): number => {
      let calls = 0;
      told.machine.whileBusy = () => calls++;
      told.machine.restore(restoreState(pieces), index(told.machine.lastApplied + 1));
      told.tell(line);
      return calls;
    };
    assert.ok(callsDuring('SMEMBERS large') >= 2);
    assert.ok(callsDuring('SUNIONSTORE other large') >= 4);
    assert.equal(callsDuring('SISMEMBER large member-1'), 0);
  });

  it('refuses commands on other types', () => {
    const told = newTold();
    told.tell('SADD s a');
    told.tell('HSET h f v');
    const lines = [
      'SADD h a',
      'SMEMBERS h',
      'SMOVE s h a',
      'SUNION s h',
      'SINTERSTORE d h',
      'HGET s f',
    ];
    for (const line of [...lines, 'ZADD s 1 a', 'GET s']) {
      assert.match(String(told.plain(line)), /^WRONGTYPE /, line);
    }
    assert.deepEqual(told.plain('SMEMBERS s'), ['a']);
  });
});
