import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { leavesOf } from '../../../src/kv/collections/block.ts';
import { List } from '../../../src/kv/collections/list.ts';
import { BLOCK_BYTES } from '../../../src/kv/collections/packing.ts';
import { Records } from '../../../src/kv/collections/streams/records.ts';
import { ValueType } from '../../../src/kv/collections/value-type.ts';
import { fitsOffHeap } from '../../../src/kv/memory/off-heap-hashes.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import { pageOf, Slab } from '../../../src/kv/memory/slab.ts';
import type { StateSnapshot } from '../../../src/kv/snapshot/state-snapshot.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { amount, slow } from '../../amount.ts';
import { otherSeeds, seeds } from '../../seeds.ts';
import { contextOf } from '../context-of.ts';
import { limitsAt } from '../earlier/limits.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';
import { loadBuild, THIS_BUILD } from './build.ts';
import { drawLayouts, HASHES } from './layouts.ts';
import { LogWriter } from './log-writer.ts';
import { assertSameReply } from './replies.ts';
import { runSeeds, type Scenario } from './scenario.ts';
import { checksForSuite } from './suite.ts';

const build = await loadBuild(THIS_BUILD);
const SEEDS = seeds(amount(4, 12), 0);
/** At this feature level, an undo restores copies of keys. It shares no code with the current undo. */
const COPYING_LEVEL = 8;
const FORMS = ['small', 'offHeap', 'tree'] as const;

const seen = new Set<string>();

function formOf(machine: StateMachine, name: string): (typeof FORMS)[number] | null {
  const [state, key] = [contextOf(machine), bytesOf(name)];
  if (state.keyspace.typeOf(key) !== ValueType.Hash) return null;
  const stored = state.elements(key);
  if (stored instanceof Uint8Array) return 'small';
  return fitsOffHeap(stored) ? 'offHeap' : 'tree';
}

function checkMemory(machine: StateMachine): void {
  const findings = new RereadFindings();
  for (const _ of machine.reread(findings));
  assert.equal(findings.count, 0, 'values have changed without their hashes');
  const state = contextOf(machine);
  const list = state.elements(bytesOf('list'));
  new List(state.treeContext, list).check();
  new Records(state.treeContext, state.elements(bytesOf('stream'))).check();
  const blocks = list instanceof Uint8Array ? [] : leavesOf(list.root);
  if (blocks.some(({ count, length }) => count > 1 && length > BLOCK_BYTES)) seen.add('long block');
}

/** `steady` never restarts, and writes its snapshots while it changes. `fresh` restarts before each
 *  entry, so its cells and blocks differ. */
function compare({ limits: own, steps }: Scenario, level: number): void {
  const limits = limitsAt({ ...defaultLimits, allowFlushall: true, ...own, level }, level);
  const log = new LogWriter(build, limits, level);
  const steady = new build.StateMachine(undefined, limits);
  steady.apply(log.first());
  const restart = (snapshot: StateSnapshot) =>
    restoreMachine(takeAll(snapshot), steady.lastApplied, limits);
  let fresh = restart(steady.beginSnapshot());
  let running: { snapshot: StateSnapshot; hash: number } | null = null;
  for (const step of steps) {
    if (step.snapshot !== undefined && running !== null) {
      assert.equal(restart(running.snapshot).hash(), running.hash, 'a snapshot has changed');
      running = null;
    }
    if (step.snapshot === 'begin')
      running = { snapshot: steady.beginSnapshot(), hash: steady.hash() };
    const record = log.recordOf(step);
    if (typeof record === 'string') continue;
    const entry = log.seal(record);
    const before = HASHES.map((key) => formOf(steady, key));
    const [one, other] = [steady, fresh].map((machine) => {
      const reply = machine.apply(entry);
      return { reply, work: contextOf(machine).work.ofEntry };
    });
    assertSameReply(one!.reply, other!.reply, 'a reply depends on the layout');
    assert.ok(Math.abs(one!.work - other!.work) < 1e-3, 'work depends on the layout');
    assert.equal(steady.hash(), fresh.hash(), 'the state depends on the layout');
    fresh = restart(fresh.beginSnapshot());
    const isUndone = one!.reply.kind === 'error' && /undo/.test(one!.reply.text);
    for (const [at, key] of HASHES.entries()) {
      seen.add(`${before[at]} to ${formOf(steady, key)}`);
      if (before[at] === 'offHeap' && isUndone) seen.add('undo');
      if (before[at] === 'offHeap' && running !== null) seen.add('snapshot');
    }
    steady.closeGaps(1000);
    checkMemory(steady);
  }
  running?.snapshot.end();
  const restarted = restart(steady.beginSnapshot());
  checkMemory(restarted);
  assert.equal(restarted.memoryBytes, steady.memoryBytes, 'a restart changes the estimate');
}

describe('collections that cross the bounds of their layouts', { skip: slow }, () => {
  // Overwrites freed cells, so that a read after free gets garbage. The slab's free list uses the first
  // four bytes.
  const { free } = Slab.prototype;
  before(() => {
    Slab.prototype.free = function (this: Slab, address) {
      const at = this.offsetOf(address);
      this.pageBytes[pageOf(address)]!.fill(0xa5, at, at + this.bytesOf(address));
      free.call(this, address);
    };
  });
  after(() => {
    Slab.prototype.free = free;
  });
  const check = checksForSuite();

  for (const level of [FEATURE_LEVEL, COPYING_LEVEL]) {
    it(`are the same on a machine that restarts before each entry, at level ${level}`, () => {
      seen.clear();
      runSeeds(SEEDS, (scenario) => compare(scenario, level), drawLayouts);
      if (otherSeeds) return;
      const crossings = FORMS.flatMap((from) => FORMS.map((to) => `${from} to ${to}`));
      for (const what of [...crossings, 'undo', 'snapshot', 'long block'])
        assert.ok(seen.has(what), `no ${what}`);
    });
  }

  it('keep the rules of all commands', () => runSeeds(SEEDS, check, drawLayouts));
});
