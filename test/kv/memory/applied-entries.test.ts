import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';
import { slow } from '../../amount.ts';
import { nextEntry, words } from '../entry-lines.ts';
import { machineOfLevel } from '../snapshots.ts';

const LONG = 'v'.repeat(300_000);

function appliedBuffer(machine: StateMachine, line: string, database: number): WeakRef<object> {
  const entry = nextEntry(machine, line, { database });
  assert.equal(entry.record.buffer.byteLength, entry.record.length, 'it has its own buffer');
  assert.notEqual(machine.apply(entry).kind, 'error', line.slice(0, 40));
  return new WeakRef(entry.record.buffer);
}

/** Applies the lines in each of these databases. @returns how many of their entries stay in memory */
async function keptOf(lines: readonly string[], databases: readonly number[]): Promise<number> {
  const machine = machineOfLevel(FEATURE_LEVEL);
  const buffers = databases.flatMap((database) =>
    lines.map((line) => appliedBuffer(machine, line, database)),
  );
  await setImmediate();
  // Only this kind ends the compiler's background jobs, which may refer to an entry.
  new NodeMemory(null).collectGarbage('thorough');
  assert.ok(machine.lastApplied > buffers.length);
  return buffers.filter((buffer) => buffer.deref() !== undefined).length;
}

// No limit counts an entry that stays in memory after it is applied.
describe('a state machine', { skip: slow }, () => {
  for (const lines of [
    [`SET key ${LONG}`],
    [`SET key ${LONG}`, `SET key ${LONG}${LONG}`],
    [`SET key ${LONG} PX 5000`],
    [`MSET key ${LONG} other 1`],
    [`APPEND key ${LONG}`, `SETRANGE key 5 ${LONG}`],
    [`SET key ${LONG}`, `DELEX key IFEQ ${LONG}`],
    [`RPUSH key ${LONG}`],
    [`HSET key field ${LONG}`],
    [`SADD key ${LONG}`],
    [`ZADD key 1 ${LONG}`],
    [`XADD key * field ${LONG}`],
    [`EVAL "return redis.call('SET', KEYS[1], ARGV[1])" 1 key ${LONG}`],
    [`TRANSACTION 3 SET key ${LONG} 2 GET key`],
  ]) {
    it(`doesn't keep the entry of ${lines.join(', ').replaceAll(LONG, '…')}`, async () => {
      assert.equal(await keptOf(lines, [0, 1]), 0);
    });
  }

  it('keeps at most one entry with many short values, for all databases together', async () => {
    const line = `MSET ${words(3000, (at) => `key${at} ${'v'.repeat(100)}`)}`;
    assert.ok((await keptOf([line], [0, 1, 2, 3])) <= 1);
  });
});
