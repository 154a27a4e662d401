import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { slow } from '../amount.ts';
import { applyLines, nextEntry, words } from './entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from './snapshots.ts';

const script = (...calls: string[]) =>
  `EVAL "${calls.map((call) => `redis.call(${call})`).join(' ')}" 0`;
const REWRITE = script("'DEL','new'", "'HSET','new','f','v'");
const LEASE = 'SET lock me NX PX 1000 LEASE';
const allowingOom = (line: string) => line.replace('"', '"#!lua flags=allow-oom\n');
const TAKE = script("'RPOPLPUSH','jobs','active'", "'SET','job-lock',1");
const LONG = "string.rep('x',100000)";

/** Runs lines that add `LONG` until one gets OOM. @returns how many MiB they have added, rounded up */
function exhaust(run: (line: string) => string, line: (at: number) => string): number {
  let count = 0;
  while (run(line(count)) === 'OK') assert.ok(++count < 100, 'the data grows without end');
  assert.match(run(line(count)), /^OOM/);
  return Math.ceil((count * 100_000) / 2 ** 20);
}

/** A machine whose data is this many MiB above the limit. @returns a function that runs a line */
function above(mebibytes: number, level = FEATURE_LEVEL, memoryLimitBytes = 16) {
  const machine = machineOfLevel(level);
  for (let at = 0; at < mebibytes; at++) applyLines(machine, `SETRANGE k${at} ${2 ** 20} x`);
  applyLines(machine, `RPUSH jobs ${words(3, (at) => `job${at}`)}`, 'HSET old f v');
  applyLines(machine, 'XADD events 1 f v', 'XGROUP CREATE events g 0');
  const run = (line: string) => {
    const reply = machine.apply(nextEntry(machine, line, { memoryLimitBytes }));
    return reply.kind === 'error' ? reply.text : 'OK';
  };
  return Object.assign(run, { machine });
}

describe('above the memory limit of the nodes', () => {
  it('the error names that limit, from level 12', () => {
    for (const line of ['SET a 1', script("'SET','a',1"), 'TRANSACTION 3 SET a 1']) {
      assert.match(above(0)(line), /^OOM .* memory limit of a node/);
      assert.match(above(0, 11)(line), /^OOM .* 'maxmemory'/);
    }
  });

  it('locks and workers go on however far the data is above it', { skip: slow }, () => {
    const allowed = (run: (line: string) => string) =>
      [REWRITE, allowingOom(REWRITE), LEASE, TAKE].map((line) => run(line) === 'OK');
    assert.deepEqual(allowed(above(3)), [true, true, true, true]);
    for (const mebibytes of [4, 8, 40])
      assert.deepEqual(allowed(above(mebibytes)), [false, true, true, true]);
  });

  const swap = (at: number) => (at % 2 === 0 ? "'jobs','other'" : "'other','jobs'");
  for (const [name, line] of Object.entries<(at: number) => string>({
    'moves a job to and fro': (at) =>
      script("'DEL','none'", `'RPOPLPUSH',${swap(at)}`, `'SET',${at},${LONG}`),
    'has the flag allow-oom': (at) => allowingOom(script(`'SET',${at},${LONG}`)),
    'writes leases': (at) => script(`'SET',${at},${LONG},'EX',1000,'LEASE'`),
  })) {
    it(`a script that ${name} stops until data is deleted`, { skip: slow }, () => {
      const run = above(40);
      assert.equal(exhaust(run, line), 3);
      assert.deepEqual([LEASE, TAKE, allowingOom(REWRITE)].map(run), ['OK', 'OK', 'OK']);
      run('DEL k0 k1 k2');
      assert.equal(
        exhaust(run, (at) => line(1000 + at)),
        3,
      );
    });
  }

  it("a script that rotates a list doesn't get the workers' margin", { skip: slow }, () => {
    assert.match(above(4)(script("'LPOP','jobs'", "'RPUSH','jobs','job0'", "'SET','a',1")), /^OOM/);
  });

  it('a snapshot keeps the overdrafts, and a refused entry adds none', { skip: slow }, () => {
    const run = above(4);
    const hash = run.machine.hash();
    assert.match(run(script("'DEL','x'", "'SET','l',1,'EX',9,'LEASE'", "'SET','a',1")), /^OOM/);
    assert.equal(run.machine.hash(), hash);
    assert.equal(run(LEASE), 'OK');
    assert.equal(restoreMachine(takeAll(run.machine.beginSnapshot())).hash(), run.machine.hash());
  });

  it('beyond the margin, a script without flags adds data only if it takes a job', {
    skip: slow,
  }, () => {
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

  it('a lease needs a TTL, and opens the margin only to its own key', () => {
    const run = above(0);
    assert.match(run(script("'SET','a',1,'LEASE'")), /^ERR syntax/);
    assert.equal(run(LEASE), 'OK');
    assert.match(run(script("'SET','l',1,'EX',9,'LEASE'", "'SET','a',1")), /^OOM/);
    assert.match(run('TRANSACTION 6 SET m 1 EX 9 LEASE 3 SET a 1'), /^OOM/);
    assert.match(run('SET cached v NX PX 1000'), /^OOM/);
  });
});
