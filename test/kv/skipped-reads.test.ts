import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { operations } from '../../src/kv/commands/definitions.ts';
import { newSessionId } from '../../src/kv/sessions/session-id.ts';
import { SKIPPED } from '../../src/kv/skipped-reads.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { argumentsOf } from './commands.ts';
import { applyLines, nextEntry, words } from './entry-lines.ts';
import { machineOfLevel, streamOf, takeAll } from './snapshots.ts';

installNodeNative();

const streamOfState = (machine: StateMachine) => streamOf(takeAll(machine.beginSnapshot()));

const VALUES = ['SET K 1', 'HSET K f 1', 'SADD K a b', 'ZADD K 1 a', 'RPUSH K a', 'XADD K 1-1 f v'];

/** Whether a read gets past the type of its keys. */
function fits(line: string, value: string): boolean {
  const machine = machineOfLevel(FEATURE_LEVEL);
  for (const key of keysOf(line)) applyLines(machine, value.replace('K', key));
  const reply = machine.apply(nextEntry(machine, line));
  return reply.kind !== 'error' || !reply.text.startsWith('WRONGTYPE');
}

/** The arguments that may be keys. */
const keysOf = (line: string): readonly string[] => [
  ...new Set(
    argumentsOf(line)
      .slice(1, 3)
      .map((word) => `'${Buffer.from(word).toString('latin1')}'`),
  ),
];

test('a node that skips a read has the same state as one that answers it, also among expired keys', {
  skip: slow,
}, () => {
  let skipped = 0;
  const reads = operations.filter((operation) => 'isRead' in operation && operation.isRead);
  const lines = reads.flatMap(({ examples }) => examples);
  for (const line of lines) {
    const values = VALUES.filter((value) => fits(line, value)).slice(0, 2);
    for (const [value, lifeMs] of values.flatMap((each) => [
      [each, 1] as const,
      [each, 9] as const,
    ])) {
      const [awaiting, skipping] = [true, false].map((isAwaited) => {
        const machine = machineOfLevel(FEATURE_LEVEL);
        // More keys are due than one entry removes, and those of the read come last.
        applyLines(machine, `MSET ${words(55, (at) => `due${at} 1`)}`);
        applyLines(machine, `EVAL "for i=0,54 do redis.call('PEXPIRE','due'..i,1) end" 0`);
        for (const key of keysOf(line)) {
          applyLines(machine, value.replace('K', key), `PEXPIRE ${key} ${lifeMs}`);
        }
        const reply = machine.apply(nextEntry(machine, line, { timeMs: 1001 }), isAwaited);
        if (reply === SKIPPED) skipped++;
        assert.ok(reply !== SKIPPED || !isAwaited);
        return streamOfState(machine);
      });
      assert.equal(Buffer.compare(skipping!, awaiting!), 0, `${line} after ${value}`);
    }
  }
  assert.ok(skipped > lines.length, `${skipped}`);
});

test('a read in a session is never skipped, because the session keeps its reply', () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  const session = {
    id: newSessionId(1000, machine.lastApplied, [1, 2]),
    sequence: 1,
    acknowledged: 0,
  };
  assert.notEqual(machine.apply(nextEntry(machine, 'GET k', { session }), false), SKIPPED);
  assert.equal(machine.apply(nextEntry(machine, 'GET k'), false), SKIPPED);
});
