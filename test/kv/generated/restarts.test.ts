import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import type { Limits } from '../../../src/base/limits.ts';
import { writeMemoryLimit } from '../../../src/base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../../src/base/log/entry.ts';
import { FEATURE_LEVEL, LEVEL_WITH } from '../../../src/base/log/feature-level.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { cases } from '../../lua/cases.ts';
import { RELEASE_TABLE } from '../../releases.ts';
import { otherSeeds } from '../../seeds.ts';
import { limitsAt } from '../earlier/limits.ts';
import { restoreMachine, takeAll } from '../snapshots.ts';
import { type Build, loadBuild, THIS_BUILD } from './build.ts';
import { LogWriter } from './log-writer.ts';
import { assertSameReply } from './replies.ts';
import { runSeeds, SMALL_LIMITS, type Step, seedsOfRounds, stopsOldLevels } from './scenario.ts';

// A cache or a counter that isn't in snapshots must never decide a result, or a restarted node diverges.

installNodeNative();

const LEVELS = [...new Set([...RELEASE_TABLE.map(({ level }) => level), FEATURE_LEVEL])];
const SEEDS = seedsOfRounds(1);
let build: Build;

/** Applies each entry to a machine that never restarts, and to one that has just been restored. */
class Twins {
  /** The memory limit that the leader writes into each entry. */
  memoryLimitBytes = Number.POSITIVE_INFINITY;
  readonly steady: StateMachine;
  private restored: StateMachine;
  private readonly limits: Limits;
  private readonly log: LogWriter;

  constructor(level: number, limits: Partial<Limits> = {}) {
    this.limits = { ...SMALL_LIMITS, ...limits };
    this.steady = new StateMachine(undefined, this.limits);
    this.restored = new StateMachine(undefined, this.limits);
    this.log = new LogWriter(build, this.limits, level);
    this.rise(level);
  }

  rise(level: number): void {
    this.apply(this.log.rise(level, limitsAt({ ...this.limits, level }, level)));
  }

  /** @returns null if a node would refuse the request */
  step(step: Step): Reply | null {
    const record = this.log.recordOf(step);
    if (typeof record === 'string' || record.length > this.limits.entryBytesMax) return null;
    if (this.steady.featureLevel >= LEVEL_WITH.memoryLimit)
      writeMemoryLimit(record, ENTRY_HEADER_BYTES, this.memoryLimitBytes);
    if (step.inSession) this.apply(this.log.seal(record));
    return this.apply(this.log.seal(record));
  }

  succeeds(...request: readonly string[]): boolean {
    return (this.step({ request })?.kind ?? 'error') !== 'error';
  }

  private apply(entry: Entry): Reply {
    const [steady, restored] = [this.steady, this.restored].map((machine) => {
      machine.publications.isHeard = true;
      const reply = machine.apply(entry);
      const { revision, dataBytes } = machine;
      const messages = machine.publications.take();
      return { reply, effects: { hash: machine.hash(), revision, dataBytes, messages } };
    });
    assertSameReply(restored!.reply, steady!.reply, 'a restored machine replies differently');
    assert.deepEqual(
      restored!.effects,
      steady!.effects,
      'a restored machine has different effects',
    );
    const chunks = takeAll(this.restored.beginSnapshot());
    this.restored = restoreMachine(chunks, entry.index, this.limits);
    return steady!.reply;
  }
}

const script = (source: string) => ['EVAL', source, '1', 'k1', 'a1', 'a2'];
const DEEP_SCRIPT = `local t = {} t.a = t return type(${'('.repeat(70)}t${`${'.a'.repeat(60)})`.repeat(70)})`;
/** Scripts whose results depend on the limits of a level, or on earlier scripts. */
const SENSITIVE_SCRIPTS = [
  DEEP_SCRIPT,
  `return 1 --${'x'.repeat(70_000)}`,
  'local n = 0 local function f() n = n + 1 return 1 + f() end pcall(f) return n',
  "return {redis.call('TIME'), math.random(1e9), tostring({})}",
  'math.randomseed(7) return math.random(1e9)',
];

describe('a machine that is restored before every entry agrees with one that never restarts', {
  skip: slow,
}, () => {
  before(async () => {
    build = await loadBuild(THIS_BUILD);
  });

  it('on all commands, with free and with full memory', () => {
    let refusals = 0;
    runSeeds(SEEDS, ({ limits, steps }) => {
      const twins = new Twins(FEATURE_LEVEL, limits);
      for (const step of steps) {
        twins.memoryLimitBytes = 16;
        const reply = twins.step(step);
        if (reply?.kind === 'error' && reply.text.startsWith('OOM')) refusals++;
        twins.memoryLimitBytes = Number.POSITIVE_INFINITY;
        twins.step(step);
      }
    });
    if (otherSeeds) return;
    assert.ok(refusals > SEEDS.length, `only ${refusals} writes found the memory full`);
  });

  it('on all commands, while the feature level rises', () => {
    runSeeds(SEEDS, ({ limits, steps }) => {
      const [first, ...later] = LEVELS.filter((level) => level >= LEVEL_WITH.collections);
      const twins = new Twins(first!, limits);
      const harmless = steps.filter(({ request }) => !stopsOldLevels(request));
      for (const [at, step] of harmless.entries()) {
        twins.step(step);
        // The first steps only create keys, so the rises come near the end.
        if (harmless.length - at > 8 * later.length) continue;
        twins.rise(later.shift()!);
        twins.step(step);
      }
    });
  });

  it('on scripts that have run at earlier levels', () => {
    const [first, ...later] = LEVELS.filter((level) => level >= LEVEL_WITH.scripts);
    const ofTests = Object.values(cases).map((list) =>
      list.slice(0, 8).map(({ source }) => source),
    );
    const deepResults = new Set<boolean>();
    for (const sources of [SENSITIVE_SCRIPTS, ...ofTests]) {
      const twins = new Twins(first!, { entryBytesMax: 2 ** 20, valueBytesMax: 2 ** 19 });
      for (const level of [first!, ...later]) {
        if (level !== first) twins.rise(level);
        for (const source of sources) {
          const hasRun = twins.succeeds(...script(source));
          if (source === DEEP_SCRIPT) deepResults.add(hasRun);
        }
      }
    }
    assert.equal(deepResults.size, 2, 'no level has changed the result of the deep script');
  });

  it('on a script that has run with a different limit on steps', () => {
    const twins = new Twins(FEATURE_LEVEL);
    const results = ['40000000', '1000000', '40000000'].map((steps) => {
      assert.ok(twins.succeeds('CONFIG', 'SET', 'script-steps-max', steps));
      return twins.succeeds(...script('for i = 1, 2e6 do end'));
    });
    assert.deepEqual(results, [true, false, true]);
  });

  it('on leases and scripts that overdraw the margin of full memory', () => {
    const twins = new Twins(FEATURE_LEVEL, { entryBytesMax: 2 ** 23, valueBytesMax: 2 ** 22 });
    for (const key of 'ab') assert.ok(twins.succeeds('SETRANGE', key, '2500000', 'x'));
    twins.memoryLimitBytes = 16;
    const value = 'x'.repeat(200_000);
    const write = "#!lua flags=allow-oom\nredis.call('SET', KEYS[1], ARGV[1])";
    for (const request of [
      (key: string) => ['SET', `lease${key}`, value, 'PX', '1000', 'LEASE'],
      (key: string) => ['EVAL', write, '1', key, value],
    ]) {
      const results = [...'1234567'].map((key) => twins.succeeds(...request(key)));
      assert.deepEqual([results[0], results.at(-1)], [true, false]);
      assert.ok(twins.succeeds('DEL', ...[...'1234567'].flatMap((key) => [key, `lease${key}`])));
      assert.ok(twins.succeeds(...request('8')));
    }
  });
});
