import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { RereadFindings } from '../../src/kv/memory/reread.ts';
import { StateVerifier } from '../../src/kv/snapshot/state-verifier.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { machineOfLevel, raiseLevel, restoreState, takeAll } from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

function machine(state = machineOfLevel(FEATURE_LEVEL)) {
  const kv = new TestMachine({}, state);
  const run = (database: number, line: string) => {
    kv.database = database;
    return kv.plain(line);
  };
  return { kv, run, state };
}

describe('databases', () => {
  it('give the same key different hashes', () => {
    const hashes = [0, 1, 15].map((database) => {
      const { run, state } = machine();
      run(database, 'SET k v');
      return state.hash();
    });
    assert.equal(new Set(hashes).size, 3);
  });

  it('share maxmemory, and all lose their expired keys and fields', () => {
    const { kv, run, state } = machine();
    run(1, 'SET k v PX 10');
    run(2, 'HSETEX h PX 5 FIELDS 1 f v');
    run(0, 'CONFIG SET maxmemory 1');
    assert.match(`${run(0, 'SET k v')}`, /^OOM/);
    assert.match(`${run(1, 'COPY k k DB 3')}`, /^OOM/);
    assert.equal(run(1, 'MOVE k 3'), 1);
    assert.equal(state.earliestExpiryMs, 5);
    kv.clockMs = 10;
    run(0, 'GET k');
    assert.equal(state.dataBytes, 0);
  });

  it('have their own changes, and their own revisions of missing keys', () => {
    const { kv, run } = machine();
    for (const line of ['SET k v', 'DEL k', 'SET k v', 'FLUSHDB']) run(1, line);
    assert.deepEqual(kv.changesSince(0), ['set k', 'del k', 'set k', 'flushall ']);
    assert.deepEqual([run(1, 'KEYREV k'), run(0, 'KEYREV k')], [[4], [0]]);
    assert.deepEqual(kv.changesSince(0), []);
    run(2, 'SET k v');
    run(3, 'FLUSHALL');
    assert.equal(run(2, 'DBSIZE'), 0);
    assert.deepEqual(kv.changesSince(5), ['flushall ']);
  });

  it('are all undone, also one that an undone transaction has used first', () => {
    const { kv, run, state } = machine();
    const script = `
      redis.pcall('TRANSACTION', 3, 'SET', 'a', 'x', 2, 'SELECT', 1, 2, 'INCR', 'k', 'ATOMIC')
      redis.call('SELECT', 1) redis.call('SET', 'new', 1) redis.call('MOVE', 'k', 3)
      redis.call('FLUSHDB') redis.call('FLUSHALL') error('at the end')`;
    for (const database of [2, 1, 0]) run(database, 'SET k v');
    const sha = `${plain(kv.runWords(['SCRIPT', 'LOAD', script]))}`;
    const before = state.hash();
    assert.match(`${run(0, `EVALSHA ${sha} 0`)}`, /at the end/);
    assert.equal(state.hash(), before);
    assert.deepEqual(run(1, 'KEYREV new'), [0]);
  });

  it('are in a snapshot as they were when it began', () => {
    const { run, state } = machine();
    const elements = Array.from({ length: 40 }, (_, i) => `${i}`.repeat(200)).join(' ');
    const databases = [15, 0, 1];
    for (const line of ['SET k v', 'FLUSHDB', 'MSET a 1 b 2 c 3', 'DEL c', `RPUSH l ${elements}`])
      for (const database of databases) run(database, line);
    const read = (on: typeof run) => databases.map((n) => [on(n, 'KEYREV a c k'), on(n, 'LLEN l')]);
    const before = [read(run), state.hash()];
    const snapshot = state.beginSnapshot();
    run(15, 'RPOP l');
    run(15, 'MOVE b 2');
    run(1, 'FLUSHDB');
    const chunks = takeAll(snapshot, 100);
    assert.equal(chunks[0]![0], 3, 'a version that older builds refuse');
    const verifier = new StateVerifier();
    for (const chunk of chunks) verifier.add(chunk);
    assert.equal(verifier.defect, null);
    const copy = machine(new StateMachine());
    copy.state.restore(restoreState(chunks), state.lastApplied);
    assert.deepEqual([read(copy.run), copy.state.hash()], before);
    const findings = new RereadFindings();
    for (const _ of copy.state.reread(findings));
    assert.equal(findings.count, 0);
  });

  it('of an upgraded cluster are refused on every way until they are set, and then stay', () => {
    const { run, state } = machine(machineOfLevel(8));
    raiseLevel(state, FEATURE_LEVEL);
    assert.equal(run(0, 'CONFIG SET databases 1'), 'OK');
    const lines = [
      'MOVE k 1',
      'COPY k k DB 1',
      'TRANSACTION 2 SELECT 1 2 INCR k',
      'TRANSACTION IFREV k 1:0',
      "EVAL redis.call('SELECT',1) 0",
    ];
    const replies = () => [run(1, 'SET k 1'), ...lines.map((line) => run(0, line))].map(String);
    for (const reply of replies()) assert.match(reply, /DB index is out of range/);
    assert.equal(state.size, 0);
    assert.match(`${run(0, 'CONFIG SET databases 17')}`, /either 1 or 16/);
    assert.equal(run(0, 'CONFIG SET databases 16'), 'OK');
    assert.match(`${run(0, 'CONFIG SET databases 1')}`, /can't be lowered/);
    for (const reply of replies()) assert.doesNotMatch(reply, /ERR/);
  });
});
