import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';
import { corpus } from './script-corpus.ts';
import { golden } from './script-results.ts';

installNodeNative();

const newKv = (machine = machineOfLevel(3)) => {
  const kv = new TestMachine({}, machine);
  kv.clockMs = 1_800_000_000_000;
  return kv;
};

const text = (result: unknown): string =>
  JSON.stringify(result, (_, value) => (typeof value === 'bigint' ? `${value}n` : value));

describe('the result of a script', () => {
  /**
   * A script can store the replies and errors of every command, so they are part of the state. If this
   * test fails, nodes of this build and of the last one would come to different states in one cluster.
   * Undo the change, or make it depend on a new feature level (docs/internals/upgrades.md).
   */
  it('is the same in every build', { skip: slow }, () => {
    const results = Object.fromEntries(
      corpus.map(([name, run]) => [name, sha1Hex(bytesOf(escaped(run(newKv())))).slice(0, 8)]),
    );
    assert.deepEqual(results, golden);
  });

  it('is the same on nodes that have started in another way, or with another hash key', {
    skip: slow,
  }, () => {
    const old = newKv();
    const replaying = newKv();
    replaying.machine.postponeOrder();
    for (const kv of [old, replaying]) {
      for (const [, run] of corpus) run(kv);
      for (let i = 0; i < 3000; i++) {
        kv.run(`SET key${i % 2000} ${i} PX ${1 + ((i * 7919) % 9000)}`);
      }
    }
    const snapshot = takeAll(old.machine.beginSnapshot());
    const restored = newKv(restoreMachine(snapshot, old.machine.lastApplied));
    for (const [name, run] of corpus) {
      const results = [old, replaying, restored].map((kv) => {
        kv.clockMs += 100;
        return { replies: text(run(kv)), hash: kv.machine.hash() };
      });
      assert.deepEqual(results[1], results[0], name);
      assert.deepEqual(results[2], results[0], name);
    }
  });

  it('costs the same on both', { skip: slow }, () => {
    const old = newKv();
    for (let i = 0; i < 100; i++) old.run(`EVAL return(${i}/7) 0`);
    const young = newKv(restoreMachine(takeAll(old.machine.beginSnapshot())));
    const both = [old, young];
    // Compiling a script costs only a node that hasn't run it.
    for (const [name, run] of corpus) {
      for (const kv of both) run(kv);
      const before = both.map(({ machine }) => machine.work);
      for (const kv of both) run(kv);
      const [a, b] = both.map(({ machine }, i) => machine.work - before[i]!);
      assert.ok(Math.abs(a! - b!) < 1e-3, `${name}: ${a} and ${b} units of work`);
    }
  });
});

/** JSON in ASCII. */
const escaped = (result: unknown): string =>
  text(result).replace(/[^ -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16)}`);
