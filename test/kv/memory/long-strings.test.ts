import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { PENDING_BYTES_MAX } from '../../../src/kv/memory/pending-hashes.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { MemoryWalk } from '../../../src/replica/checks/memory-walk.ts';
import { slow } from '../../amount.ts';
import { contextOf } from '../context-of.ts';
import { countCopies, loadCountingBuild } from '../generated/build.ts';
import { LogWriter } from '../generated/log-writer.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const MB = 1_000_000;
/** What `countCopies` counts for one copy of the value. Hashing it takes four times as many rounds. */
const COPY_ROUNDS = MB / 16;

const folder = mkdtempSync(join(tmpdir(), 'dkvs-counting-'));
after(() => rmSync(folder, { recursive: true }));
const [build, counters] = await loadCountingBuild(folder);

/** What a request costs on average when it is repeated: rounds of loops and copies, and counted work. */
function costOf(setup: string, requests: readonly string[]) {
  const log = new LogWriter(build, defaultLimits, FEATURE_LEVEL);
  const machine = new build.StateMachine();
  const run = (line: string) => {
    const reply = machine.apply(log.seal(log.recordOf({ request: line.split(' ') }) as Uint8Array));
    assert.notEqual(reply.kind, 'error', line);
  };
  machine.apply(log.first());
  for (const line of [setup, ...requests]) run(line);
  const [rounds, work] = [counters.rounds, machine.work];
  const endCounting = countCopies(counters);
  try {
    for (let i = 0; i < 5; i++) for (const line of requests) run(line);
  } finally {
    endCounting();
  }
  const count = 5 * requests.length;
  return { rounds: (counters.rounds - rounds) / count, work: (machine.work - work) / count };
}

const LONG = `SETBIT k ${8 * MB - 1} 1`;

test('nothing copies or hashes a long string that is edited or compared', {
  skip: slow,
}, () => {
  const cases: readonly (readonly [copies: number, ...requests: string[]])[] = [
    [0, 'SETBIT k 77 1', 'SETBIT k 77 0'],
    [0, 'APPEND k text'],
    [0, 'SETRANGE k 500 text'],
    [0, 'BITFIELD k INCRBY u8 800 1'],
    [0, 'SET k v NX', 'SET k v NX PX 100', 'SET k v IFEQ other', 'DELEX k IFEQ other'],
    [0, 'TRANSACTION 3 APPEND k text 3 EXPIRE k 100'],
    [0, "EVAL return(redis.call('APPEND','k','text')) 0"],
    [0, 'EXPIRE k 100', 'PERSIST k'],
    [0, 'TRANSACTION 3 PEXPIRE k 100 2 PERSIST k'],
    [0, "EVAL return(redis.call('EXPIRE','k',100)) 0"],
    // The value is stored behind its new name.
    [1, 'RENAME k other', 'RENAME other k'],
  ];
  for (const [copies, ...requests] of cases) {
    const { rounds } = costOf(LONG, requests);
    assert.equal(Math.floor(rounds / COPY_ROUNDS), copies, `${requests[0]}: ${rounds} rounds`);
    assert.ok(rounds % COPY_ROUNDS < 1000, `${requests[0]}: ${rounds} rounds`);
  }
});

test("the counted work of EXPIRE and PERSIST doesn't depend on the length of a string", () => {
  const requests = ['EXPIRE k 100', 'PERSIST k'];
  assert.equal(costOf(LONG, requests).work, costOf('SET k v', requests).work);
});

test("the counted work of an edit or a condition doesn't depend on the length of a string", {
  skip: slow,
}, () => {
  for (const requests of [
    ['SETBIT k 77 1', 'SETBIT k 77 0'],
    ['APPEND k text', 'SETRANGE k 500 text', 'BITFIELD k INCRBY u8 800 1'],
    ['SET k v NX', 'SET k v IFEQ other', 'DELEX k IFEQ other'],
    ['TRANSACTION 3 APPEND k text 3 APPEND k text'],
  ]) {
    const [long, short] = [LONG, 'SETBIT k 16000 1'].map((setup) => costOf(setup, requests).work);
    assert.ok(long! <= short! + 1, `${requests[0]}: ${long} units, against ${short}`);
  }
});

test('PFCOUNT of unchanged keys reads no register, but counts the work of doing so', {
  skip: slow,
}, () => {
  for (const size of [500, 5000]) {
    const add = `PFADD k ${Array.from({ length: size }, (_, i) => i).join(' ')}`;
    for (const request of ['PFCOUNT k', 'PFCOUNT k missing k']) {
      const { rounds, work } = costOf(add, [request]);
      assert.ok(
        rounds < 200 && work > 32,
        `${request} of ${size}: ${rounds} rounds, ${work} units`,
      );
    }
  }
});

const newMachine = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));

function corruptValues(machine: StateMachine): number {
  const findings = new RereadFindings();
  for (const _ of machine.reread(findings));
  return findings.count;
}

function flipBit({ machine }: TestMachine, key: string): void {
  contextOf(machine).keyspace.get(bytesOf(key))!.valueBytes[5000]! ^= 4;
}

test('a second after an edit, the memory check finds a flipped bit, also after EXPIRE', () => {
  const kv = newMachine();
  let nowMs = 0;
  const walk = new MemoryWalk(kv.machine, { now: () => nowMs } as Clock);
  assert.equal(walk.nextDeadlineMs, Number.POSITIVE_INFINITY);
  for (const line of ['SETBIT old 80000 1', 'APPEND old text', 'RENAME old k']) kv.run(line);
  assert.ok(kv.machine.hasPendingHashes);
  nowMs = walk.nextDeadlineMs;
  assert.ok(nowMs <= 1000);
  walk.run(nowMs);
  assert.equal(walk.nextDeadlineMs, Number.POSITIVE_INFINITY);
  assert.equal(corruptValues(kv.machine), 0);
  flipBit(kv, 'k');
  assert.equal(corruptValues(kv.machine), 1);
  kv.run('EXPIRE k 100');
  kv.runWords(['EVAL', "redis.call('APPEND', 'k', 'text') error('undo')", '0']);
  kv.machine.hash();
  assert.equal(corruptValues(kv.machine), 1);
});

test("a bit that flips while the hash is pending makes the state's hash differ", () => {
  const [intact, damaged] = [newMachine(), newMachine()];
  for (const kv of [intact, damaged]) for (const at of [80_000, 7]) kv.run(`SETBIT k ${at} 1`);
  flipBit(damaged, 'k');
  assert.notEqual(damaged.machine.hash(), intact.machine.hash());
});

test('only the first edit of a long string leaves its hash pending', { skip: slow }, () => {
  const [lazy, eager] = [newMachine(), newMachine()];
  for (const kv of [lazy, eager]) for (const line of [LONG, 'SETBIT k 7 1']) kv.run(line);
  eager.machine.hash();
  for (const line of ['SETBIT k 9 1', 'APPEND k text', `SETRANGE k ${2 * MB} x`, 'EXPIRE k 100'])
    for (const kv of [lazy, eager]) kv.run(line);
  assert.ok(lazy.machine.hasPendingHashes && !eager.machine.hasPendingHashes);
  assert.equal(eager.machine.hash(), lazy.machine.hash());
  assert.equal(corruptValues(eager.machine), 0);
  flipBit(eager, 'k');
  eager.run('SETRANGE k 5000 x');
  assert.equal(corruptValues(eager.machine), 1);
});

test('no entry leaves more than a few MiB to be hashed', () => {
  const kv = newMachine();
  const script =
    "for i = 1, 12 do redis.call('SETBIT', i, 8e6, 1) redis.call('APPEND', i, 'x') end";
  kv.runWords(['EVAL', script, '0']);
  const { pending } = contextOf(kv.machine).keyspace as unknown as { pending: { bytes: number } };
  assert.ok(pending.bytes > MB && pending.bytes <= PENDING_BYTES_MAX, `${pending.bytes} bytes`);
});

test('a hash stays pending when its cell is moved out of a sparse page', () => {
  const [lazy, eager] = [newMachine(), newMachine()];
  for (const kv of [lazy, eager]) {
    for (let i = 0; i < 200; i++) kv.run(`SETBIT k${i} 16000 1`);
    for (let i = 0; i < 200; i++) kv.run(i % 8 === 0 ? `APPEND k${i} text` : `DEL k${i}`);
  }
  const keyspace = contextOf(lazy.machine).keyspace as unknown as { bytesReserved: number };
  const { bytesReserved } = keyspace;
  while (lazy.machine.arrange(1000));
  assert.ok(keyspace.bytesReserved < bytesReserved && lazy.machine.hasPendingHashes);
  assert.equal(lazy.machine.hash(), eager.machine.hash());
});
