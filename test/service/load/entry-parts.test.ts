import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { AnyCommand } from '../../../src/kv/commands/registry.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { EntryParts, type Part } from '../../../src/service/load/entry-parts.ts';
import { type Cost, keyIn } from '../../../src/service/load/key-loads.ts';
import { TestMachine } from '../../kv/test-machine.ts';

/** Runs a command. EXISTS takes 100 ms, and all others one. */
function partsOf(line: string): readonly Part[] {
  const test = new TestMachine();
  const { machine } = test;
  test.run(`SET long ${'x'.repeat(10_000)}`);
  test.run('SET short x');
  let nowMs = 0;
  const parts = new EntryParts({ now: () => nowMs } as Clock);
  machine.reportCommandsTo({
    began: (database, command) => parts.began(database, command),
    ended(command, reply) {
      nowMs += (command as AnyCommand).kind === 'exists' ? 100 : 1;
      parts.ended(command, reply);
    },
  });
  test.run(line);
  return parts.take();
}

function shareOf(parts: readonly Part[], key: string, field: keyof Cost): number {
  const costs = parts.flatMap((part) => [...part.divide(part)]);
  const sum = (some: typeof costs) => some.reduce((total, [, cost]) => total + cost[field], 0);
  return sum(costs.filter(([id]) => keyIn(id) === key)) / sum(costs);
}

const MISSES = Array.from({ length: 12 }, (_, i) => `miss${i}`);
const transaction = (...lines: readonly string[]) =>
  `TRANSACTION ${lines.map((line) => `${line.split(' ').length} ${line}`).join(' ')}`;
const script = (...lines: readonly string[]) =>
  `EVAL return{${lines.map((line) => `redis.call('${line.replaceAll(' ', "','")}')`).join()}} 0`;

describe('a key gets its own part of the load', () => {
  for (const [name, combine] of Object.entries({ transaction, script })) {
    it(`in a ${name}`, () => {
      const gets = MISSES.map((key) => `GET ${key}`);
      assert.ok(shareOf(partsOf(combine('GET long', ...gets)), 'long', 'outBytes') > 0.99);
      assert.ok(shareOf(partsOf(combine('EXISTS list', ...gets)), 'list', 'ms') > 0.8);
    });
  }

  it('in MGET and MSET', () => {
    assert.ok(shareOf(partsOf('MGET short long miss'), 'long', 'outBytes') > 0.99);
    assert.ok(shareOf(partsOf(`MSET a 1 b ${'x'.repeat(1000)}`), 'b', 'inBytes') > 0.99);
  });
});
