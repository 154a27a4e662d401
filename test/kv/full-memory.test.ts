import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/feature-level.ts';
import { slow } from '../amount.ts';
import { applyLines, nextEntry, words } from './entry-lines.ts';
import { machineOfLevel } from './snapshots.ts';

const script = (...calls: string[]) =>
  `EVAL "${calls.map((call) => `redis.call(${call})`).join(' ')}" 0`;
const REWRITE = script("'DEL','new'", "'HSET','new','f','v'");
const LEASE = 'SET lock me NX PX 1000 LEASE';

/** A machine whose data is this many MiB above the limit. @returns a function that runs a line */
function above(mebibytes: number, level = FEATURE_LEVEL, memoryLimitBytes = 16) {
  const machine = machineOfLevel(level);
  for (let at = 0; at < mebibytes; at++) applyLines(machine, `SETRANGE k${at} ${2 ** 20} x`);
  applyLines(machine, `RPUSH jobs ${words(3, (at) => `job${at}`)}`, 'HSET old f v');
  applyLines(machine, 'XADD events 1 f v', 'XGROUP CREATE events g 0');
  return (line: string) => {
    const reply = machine.apply(nextEntry(machine, line, { memoryLimitBytes }));
    return reply.kind === 'error' ? reply.text : 'OK';
  };
}

describe('above the memory limit of the nodes', () => {
  it('the error names that limit, from level 12', () => {
    for (const line of ['SET a 1', script("'SET','a',1"), 'TRANSACTION 3 SET a 1']) {
      assert.match(above(0)(line), /^OOM .* memory limit of a node/);
      assert.match(above(0, 11)(line), /^OOM .* 'maxmemory'/);
    }
  });

  it('scripts, leases and workers stop one after the other', { skip: slow }, () => {
    const allowed = (run: (line: string) => string) =>
      [REWRITE, LEASE, 'LMOVE jobs running LEFT LEFT'].map((line) => run(line) === 'OK');
    assert.deepEqual(allowed(above(3)), [true, true, true]);
    assert.deepEqual(allowed(above(4)), [false, true, true]);
    assert.deepEqual(allowed(above(8)), [false, false, true]);
  });

  it('beyond the margin, only a script that takes a job may add data', { skip: slow }, () => {
    const run = above(33);
    assert.match(run(REWRITE), /^OOM/);
    assert.match(run(script("'LPOP','jobs'", "'LPUSH','jobs','job0'", "'SET','a',1")), /^OOM/);
    assert.equal(run(script("'DEL','old'", "'HSET','old','f','w'")), 'OK');
    assert.equal(run(script("'LPOP','jobs'", "'SET','notes',string.rep('x',10000)")), 'OK');
    assert.equal(run(script("'XREADGROUP','GROUP','g','c','STREAMS','events','>'")), 'OK');
  });

  it('a script keeps its result at level 11, and under maxmemory', { skip: slow }, () => {
    assert.equal(above(33, 11)(REWRITE), 'OK');
    assert.match(above(0, 11)(script("'SET','a',1,'PX',1,'LEASE'")), /^ERR syntax/);
    const run = above(33, FEATURE_LEVEL, 2 ** 30);
    assert.deepEqual([run('CONFIG SET maxmemory 1'), run(REWRITE)], ['OK', 'OK']);
  });

  it('a lease needs a TTL, and opens the margin only to its own entry', () => {
    const run = above(0);
    assert.match(run(script("'SET','a',1,'LEASE'")), /^ERR syntax/);
    assert.equal(run(LEASE), 'OK');
    assert.match(run('SET cached v NX PX 1000'), /^OOM/);
  });
});
