import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { bytesWithMargin, MARGIN_STEP_BYTES } from '../../src/kv/memory-margin.ts';
import { slow } from '../amount.ts';
import { machineOfLevel } from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

const MIB = 2 ** 20;
const ADD = `redis.call('HSET', 'job:' .. ARGV[1], 'data', ARGV[2])
  return redis.call('LPUSH', 'wait', ARGV[1])`;
const TAKE = `local id = redis.call('RPOPLPUSH', 'wait', 'active')
  if not id then return nil end
  redis.call('SET', 'lock:' .. id, 'token', 'PX', 30000)
  redis.call('HSET', 'job:' .. id, 'processedOn', '1800000000000')
  return id`;

const evaluate = (kv: TestMachine, source: string, ...argv: string[]) =>
  plain(kv.runWords(['EVAL', source, '0', ...argv]));

/** A machine in which a producer has added jobs until it was refused. */
function filled(level: number, maxmemory: number): { kv: TestMachine; jobs: number } {
  const kv = new TestMachine({}, machineOfLevel(level));
  kv.run(`CONFIG SET maxmemory ${maxmemory}`);
  let jobs = 0;
  while (typeof evaluate(kv, ADD, `job-number-${jobs}`, 'x') === 'number') jobs++;
  return { kv, jobs };
}

describe('the margin above maxmemory', () => {
  for (const maxmemory of [1000, 200_000]) {
    it(`lets workers take all jobs that have filled ${maxmemory} bytes, and admits no producer`, {
      skip: slow,
    }, () => {
      const { kv, jobs } = filled(FEATURE_LEVEL, maxmemory);
      assert.ok(kv.machine.dataBytes < maxmemory + 200);
      for (let job = 0; job < jobs; job++) assert.equal(evaluate(kv, TAKE), `job-number-${job}`);
      assert.match(String(evaluate(kv, ADD, 'late', 'x')), /^OOM/);
      assert.match(String(kv.plain('SET k v')), /^OOM/);
    });
  }

  it('does not exist at feature level 7', () => {
    assert.match(String(evaluate(filled(7, 1000).kv, TAKE)), /^OOM/);
  });

  it('is open to single commands and transactions', () => {
    const { kv } = filled(FEATURE_LEVEL, 1000);
    assert.equal(kv.plain('LMOVE wait active RIGHT LEFT'), 'job-number-0');
    assert.deepEqual(kv.plain('TRANSACTION 2 INCR sent 2 LPOP active'), [1, 'job-number-0']);
    assert.deepEqual(kv.plain('TRANSACTION 2 RPOP wait 2 INCR more ATOMIC'), ['job-number-1', 1]);
  });

  it('is closed to an entry that takes nothing, whose taking is undone, or that adds much', () => {
    const { kv } = filled(FEATURE_LEVEL, 1000);
    kv.run('CONFIG SET maxmemory 1');
    const refused = (...words: string[]) => {
      const { dataBytes } = kv.machine;
      assert.match(String(plain(kv.runWords(['TRANSACTION', ...words]))), /^OOM/);
      assert.equal(kv.machine.dataBytes, dataBytes);
    };
    refused('2', 'LPOP', 'missing', '3', 'SET', 'k', 'v');
    refused('3', 'EVAL', "redis.call('LPOP', 'wait') error('no')", '0', '3', 'SET', 'k', 'v');
    refused('2', 'LPOP', 'wait', '3', 'SET', 'k', 'v'.repeat(MARGIN_STEP_BYTES));
  });

  it('ends an eighth above maxmemory, or 32 MiB if that is more', () => {
    assert.equal(bytesWithMargin(33 * MIB - 10, MIB), 33 * MIB);
    assert.equal(bytesWithMargin(900 * MIB - 10, 800 * MIB), 900 * MIB);
    assert.equal(bytesWithMargin(901 * MIB, 800 * MIB), 901 * MIB);
  });
});
