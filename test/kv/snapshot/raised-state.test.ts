import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Revision } from '../../../src/base/log/ids.ts';
import { RaisedState, raisedRevision } from '../../../src/kv/snapshot/raised-state.ts';
import { StateItemReader } from '../../../src/kv/snapshot/state-item-reader.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { bytes } from '../commands.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const RAISE = 2 ** 32;

/** The stream of a machine's state with a higher revision. @param chunkBytes the length of the old
 *  chunks */
function raisedStream(machine: StateMachine, chunkBytes = 64 * 1024): Uint8Array[] {
  const chunks = takeAll(machine.beginSnapshot(), chunkBytes);
  const reader = new StateItemReader();
  let stateBytes = 0;
  for (const chunk of chunks) {
    stateBytes += chunk.length;
    reader.push(chunk);
    while (reader.next());
  }
  const read = { state: reader.header!, digest: reader.digest, stateBytes };
  const raised = new RaisedState(read, raisedRevision(machine.revision)!);
  return [...raised.start, ...chunks.map((chunk) => raised.items(chunk).slice()), raised.end];
}

const raisedCopy = (kv: TestMachine, chunkBytes?: number): TestMachine =>
  new TestMachine({}, restoreMachine(raisedStream(kv.machine, chunkBytes)));

const revisionOf = (kv: TestMachine, key: string): unknown => {
  const reply = kv.run(`GETREV ${key}`);
  assert.ok(reply.kind === 'array');
  const [, revision] = reply.items;
  return revision?.kind === 'integer' ? Number(revision.value) : revision;
};

describe('a state with a raised revision', () => {
  it('has the same keys with the same revisions, and later writes have higher ones', () => {
    for (const level of [1, 2, 3]) {
      const kv = new TestMachine({}, machineOfLevel(level));
      for (const line of ['SET a 1', 'SET gone 1', 'SET b 2', 'DEL gone']) kv.run(line);
      for (const chunkBytes of [1, 7, 30, 64 * 1024]) {
        const copy = raisedCopy(kv, chunkBytes);
        assert.equal(copy.machine.featureLevel, level);
        assert.equal(copy.machine.revision, 4 + RAISE);
        for (const key of ['a', 'b', 'gone']) {
          assert.equal(revisionOf(copy, key), revisionOf(kv, key), key);
        }
        copy.run('SET lock x NX');
        assert.equal(revisionOf(copy, 'lock'), 5 + RAISE);
      }
    }
  });

  it('is raised again by the next restore', () => {
    const kv = new TestMachine({}, machineOfLevel(3));
    kv.run('SET a 1');
    const twice = raisedCopy(raisedCopy(kv));
    assert.equal(twice.machine.revision, 1 + 2 * RAISE);
    assert.equal(revisionOf(twice, 'a'), 1);
  });

  it('has a history that begins after the raised revision', () => {
    const kv = new TestMachine({}, machineOfLevel(3));
    for (let i = 0; i < 9; i++) kv.run(`SET a ${i}`);
    const copy = raisedCopy(kv);
    copy.run('SET a new');
    const begin = 10 + RAISE;
    const from = (revision: number) => copy.machine.changesFrom(bytes(''), revision, 9, 99);
    for (const old of [1, 5, 10, 500, begin - 1]) assert.deepEqual(from(old), { begin });
    const changes = [{ revision: begin, kind: 'set', key: 'a', value: 'new' }];
    assert.deepEqual(from(begin), { changes, next: begin + 1 });
  });

  it('has a history as soon as its cluster reaches the feature level', () => {
    const kv = new TestMachine({}, machineOfLevel(1));
    kv.run('SET a 1');
    const { machine } = raisedCopy(kv);
    assert.deepEqual(machine.changesFrom(bytes(''), 1, 9, 99), { begin: 2 + RAISE });
  });

  it('always leaves room for as many writes below 2^53', () => {
    const last = 2 ** 53 - 2 * RAISE;
    assert.equal(raisedRevision(last), (2 ** 53 - RAISE) as Revision);
    assert.equal(raisedRevision(last + 1), null);
  });
});
