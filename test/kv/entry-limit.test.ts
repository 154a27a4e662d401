import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { memoryLimitOf, writeMemoryLimit } from '../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, EntryType, sealEntry } from '../../src/base/log/entry.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { stampTime } from '../../src/kv/commands/command.ts';
import { MARGIN_BYTES_MIN } from '../../src/kv/memory-margin.ts';
import type { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { applyLines, nextEntry } from './entry-lines.ts';
import { machineOfLevel } from './snapshots.ts';

installNodeNative();

const MIB = 2 ** 20;

function filled(): StateMachine {
  const machine = machineOfLevel(FEATURE_LEVEL);
  applyLines(machine, `SET text ${'x'.repeat(2000)}`, 'RPUSH jobs a b');
  return machine;
}

/** @returns the code of the error, or `ok` */
function apply(machine: StateMachine, line: string, limitBytes: number): string {
  const { index, record, term } = nextEntry(machine, line);
  writeMemoryLimit(record, ENTRY_HEADER_BYTES, limitBytes);
  const reply = machine.apply(sealEntry(record, EntryType.Command, term, index));
  return reply.kind === 'error' ? reply.text.split(' ')[0]! : 'ok';
}

describe('the memory limit in an entry', () => {
  for (const [line, expected] of [
    ['SET new value', 'OOM'],
    ['RPUSH jobs c', 'OOM'],
    ['TRANSACTION 3 SET a 1 3 SET b 2', 'OOM'],
    [`EVAL "return redis.call('SET','a','1')" 0`, 'OOM'],
    ['DEL text', 'ok'],
    ['SET text shorter', 'ok'],
    ['PEXPIRE text 5000', 'ok'],
    ['LMOVE jobs running LEFT RIGHT', 'ok'],
    [`EVAL "redis.call('LPOP','jobs') return redis.call('SET','lock','1')" 0`, 'ok'],
  ] as const) {
    it(`acts like maxmemory: ${line}`, () => {
      const withSetting = filled();
      applyLines(withSetting, 'CONFIG SET maxmemory 1024');
      assert.equal(apply(withSetting, line, 1000 * MIB), expected);
      assert.equal(apply(filled(), line, 1024), expected);
    });

    it(`has its margin above the limit, however high: ${line}`, { skip: slow }, () => {
      const limitBytes = MARGIN_BYTES_MIN + 8 * MIB;
      for (const [maxmemory, ofEntry] of [
        [0, limitBytes],
        [1000 * MIB, limitBytes],
        [limitBytes, 1000 * MIB],
      ] as const) {
        const machine = filled();
        for (let at = 0; machine.dataBytes <= limitBytes; at++)
          applyLines(machine, `SETRANGE k${at} ${MIB} x`);
        applyLines(machine, `CONFIG SET maxmemory ${maxmemory}`);
        assert.equal(apply(machine, line, ofEntry), expected, `with maxmemory ${maxmemory}`);
      }
    });
  }

  it('holds for that entry alone', () => {
    const machine = filled();
    assert.equal(apply(machine, 'SET new value', 0), 'OOM');
    applyLines(machine, 'SET new value');
  });

  it('undoes a command that begins below it, but ends beyond its margin', { skip: slow }, () => {
    const machine = filled();
    const script = (keys: number) =>
      `EVAL "for i=1,${keys} do redis.call('SETRANGE','k'..i,4000000,'x') end" 0`;
    const hash = machine.hash();
    assert.equal(apply(machine, script(9), MIB), 'OOM');
    assert.equal(machine.hash(), hash);
    assert.equal(apply(machine, script(2), MIB), 'ok');
  });

  it('is removed when another leader stamps its time', () => {
    const { record } = nextEntry(filled(), 'SET a b');
    const plain = record.slice();
    writeMemoryLimit(record, ENTRY_HEADER_BYTES, MIB);
    assert.equal(memoryLimitOf(record, ENTRY_HEADER_BYTES), MIB);
    stampTime(record, 1000);
    assert.deepEqual(record, plain);
  });
});
