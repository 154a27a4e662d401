import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { MARGIN_BYTES_MIN } from '../../../src/kv/memory-margin.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { applyLines, nextEntry, words } from '../entry-lines.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain } from '../test-machine.ts';

installNodeNative();

const MIB = 2 ** 20;
const TOO_MANY = /^OOM .* too many pending entries/;

/** A machine with a backlog in the stream `s`, whose data is this many MiB above the memory limit. */
function full(entries: number, mebibytes = 0, level = FEATURE_LEVEL) {
  const machine = machineOfLevel(level);
  const add = `EVAL "for i=1,${entries} do redis.call('XADD','s',i,'f','v') end" 0`;
  applyLines(machine, add, 'XGROUP CREATE s g 0', 'XGROUP CREATE s polite 0');
  const memoryLimitBytes = Math.floor(0.99 * machine.dataBytes);
  for (let at = 0; at < mebibytes; at++) applyLines(machine, `SETRANGE k${at} ${MIB} x`);
  const run = (line: string) =>
    plain(machine.apply(nextEntry(machine, line, { memoryLimitBytes })));
  /** @returns the IDs, or the error */
  const read = (group: string, consumer: string, options = '') => {
    const reply = run(`XREADGROUP GROUP ${group} ${consumer} ${options} STREAMS s >`);
    if (reply === null) return [];
    if (typeof reply === 'string') return reply;
    return (reply as [[string, [string][]]])[0][1].map(([id]) => id);
  };
  return { machine, read, run };
}

describe('while the memory of the nodes is full', () => {
  it('a consumer gets entries only while it acknowledges them', () => {
    const { read, run } = full(4200);
    const ids = read('g', 'c') as string[];
    assert.ok(ids.length > 4000 && ids.length <= 4096, `${ids.length} entries`);
    assert.match(read('g', 'c') as string, TOO_MANY);
    assert.match(run('XCLAIM s g c 0 4199 FORCE') as string, TOO_MANY);
    assert.match(
      run(`EVAL "redis.call('XREADGROUP','GROUP','g','c','STREAMS','s','>')" 0`) as string,
      TOO_MANY,
    );
    assert.equal(read('g', 'c', 'NOACK COUNT 5').length, 5);
    assert.ok(
      Array.isArray(run('XREADGROUP GROUP g c COUNT 5 STREAMS s 0')),
      'it can read them again',
    );
    run(`XACK s g ${ids.slice(0, 100).join(' ')}`);
    assert.equal(read('g', 'c', 'COUNT 10').length, 10);
  });

  it('below level 16, or above maxmemory alone, it gets all', { skip: slow }, () => {
    assert.equal(full(4200, 0, 15).read('g', 'c').length, 4200);
    const { machine } = full(4200);
    applyLines(machine, 'CONFIG SET maxmemory 1024');
    for (let at = 0; at < 2; at++)
      applyLines(machine, 'XREADGROUP GROUP g c COUNT 4199 STREAMS s >');
  });

  it('many careless groups leave room for a worker, which drains the stream', {
    skip: slow,
  }, () => {
    const { machine, read, run } = full(5000, 30);
    for (let at = 0; at < 200; at++) applyLines(machine, `XGROUP CREATE s g${at} 0`);
    for (let at = 0; at < 200; at++) while (Array.isArray(read(`g${at}`, 'c', 'COUNT 100')));
    assert.ok(machine.dataBytes < MARGIN_BYTES_MIN, `${machine.dataBytes} bytes`);
    for (let ids = read('polite', 'w'); ids.length > 0; ids = read('polite', 'w')) {
      assert.ok(Array.isArray(ids), ids as string);
      run(`XACK s polite ${ids.join(' ')}`);
      run(`XDEL s ${ids.join(' ')}`);
    }
    assert.equal(run('XLEN s'), 0);
  });

  for (const [name, line] of Object.entries<(name: string) => string>({
    XREADGROUP: (name) => `XREADGROUP GROUP g ${name} COUNT 1 STREAMS s >`,
    XAUTOCLAIM: (name) => `XAUTOCLAIM s g ${name} 0 0 COUNT 1`,
    XCLAIM: (name) => `XCLAIM s g ${name} 0 1`,
  })) {
    it(`${name} creates no consumers without end, and a worker continues`, { skip: slow }, () => {
      const { machine, read, run } = full(5000, 8);
      for (const consumer of ['a', 'b']) read('g', consumer);
      const before = machine.dataBytes;
      for (let at = 0; typeof run(line(`${'c'.repeat(1000)}${at}`)) !== 'string'; at++)
        assert.ok(machine.dataBytes - before < 5 * MIB, 'the data grows without end');
      assert.equal((read('polite', 'new', 'COUNT 10') as string[])[9], '10-0');
    });
  }

  it('scripts and users can be added only while there are few', { skip: slow }, () => {
    const { run } = full(1);
    const load = (at: number) => run(`SCRIPT LOAD --${'x'.repeat(60_000)}${at}`) as string;
    const create = (at: number) => run(`ACL SETUSER u${at} on`) as string;
    for (const [add, expected] of [
      [load, 70],
      [create, 255],
    ] as const) {
      const replies = Array.from({ length: expected + 1 }, (_, at) => add(at));
      assert.equal(
        replies.findIndex((reply) => reply.startsWith('OOM ')),
        expected,
      );
      assert.equal(add(0), replies[0], 'an existing one adds nothing');
    }
  });

  it('RENAME makes no keys longer without end', { skip: slow }, () => {
    const { machine, run } = full(1, 8);
    applyLines(machine, `MSET ${words(1000, (at) => `${at} v`)}`);
    const replies = Array.from({ length: 1000 }, (_, at) =>
      run(`RENAME ${at} ${'k'.repeat(8000)}${at}`),
    );
    assert.equal(replies[0], 'OK');
    assert.match(replies[998] as string, /^OOM/);
    assert.equal(run('RENAME 999 abc'), 'OK');
  });
});
