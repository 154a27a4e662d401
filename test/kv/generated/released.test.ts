import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { nodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { cases } from '../../lua/cases.ts';
import { ScriptGenerator } from '../../lua/generated-scripts.ts';
import { ScriptMutator } from '../../lua/mutated-scripts.ts';
import { importFromRelease, missingRelease } from '../../real/upgrade-build.ts';
import { LAST_RELEASE, RELEASE_TABLE } from '../../releases.ts';
import { limitsAt } from '../earlier/limits.ts';
import { type Build, loadBuild, MODULES, NATIVE, NATIVE_TO_LEVEL_14, THIS_BUILD } from './build.ts';
import { drawEdits } from './edits.ts';
import { drawLayouts } from './layouts.ts';
import { LogWriter } from './log-writer.ts';
import { LARGEST_ENTRIES } from './maxima.ts';
import { assertSameReply } from './replies.ts';
import {
  drawScenario,
  extremeScenario,
  runSeeds,
  type Scenario,
  seedsOfRounds,
  stopsOldLevels,
} from './scenario.ts';

/* Compares this build with a released one at the released feature levels, where both may be in one
 * cluster. DKVS_RELEASED_BUILD may name a built checkout of the last release. */

const checkout = process.env['DKVS_RELEASED_BUILD'];
const RELEASE = LAST_RELEASE.commit;
const levelsFrom = (lowest: number) =>
  new Set(RELEASE_TABLE.map(({ level }) => level).filter((level) => level >= lowest));
const skip = slow || (checkout === undefined && missingRelease(RELEASE));

async function loadRelease(): Promise<Build> {
  if (checkout !== undefined) return loadBuild(join(checkout, 'build/src'));
  type WithNative = Build & typeof import('../../../src/base/bytes/native.ts');
  const native = LAST_RELEASE.level > 14 ? NATIVE : NATIVE_TO_LEVEL_14;
  const build = await importFromRelease<WithNative>(RELEASE, [...MODULES, native]);
  build.installNative(nodeNative);
  return build;
}

function compare({ steps, ...scenario }: Scenario, builds: readonly Build[], level: number): void {
  const limits = limitsAt(
    { ...defaultLimits, allowFlushall: true, ...scenario.limits, level },
    level,
  );
  const [now, then] = builds.map((build) => {
    const log = new LogWriter(build, limits, level);
    const machine = new build.StateMachine(undefined, limits);
    machine.publications.isHeard = true;
    machine.apply(log.first());
    return { log, machine };
  });
  for (const step of steps) {
    const [record, released] = [now!, then!].map(({ log }) => log.recordOf(step));
    // The text of a refusal matters only within a script.
    if (typeof record === 'string' && typeof released === 'string') continue;
    assert.deepEqual(record, released, 'the builds parse a request differently');
    const [one, other] = [now!, then!].map(({ log, machine }) => {
      const before = machine.work;
      const reply = machine.apply(log.seal(record as Uint8Array));
      return { reply, work: machine.work - before, messages: machine.publications.take() };
    });
    assertSameReply(one!.reply, other!.reply, 'the builds reply differently');
    assert.equal(now!.machine.hash(), then!.machine.hash(), 'the builds have different states');
    assert.deepEqual(one!.messages, other!.messages, 'the builds publish different messages');
    // A step of a script is an eighth of a unit.
    const isSame = Math.abs(one!.work - other!.work) < 1e-3;
    assert.ok(isSame, `the builds count different work\n${one!.work} and ${other!.work} units`);
  }
}

const harmless =
  (draw: (seed: number) => Scenario) =>
  (seed: number): Scenario => {
    const { limits, steps } = draw(seed);
    return { limits, steps: steps.filter(({ request }) => !stopsOldLevels(request)) };
  };

/** Seed 0 has the scripts of the tests of Lua. */
function drawScripts(seed: number): Scenario {
  const [generator, mutator] = [new ScriptGenerator(seed), new ScriptMutator(seed)];
  const sources =
    seed === 0
      ? Object.values(cases).flatMap((list) => list.map(({ source }) => source))
      : Array.from({ length: 30 }, (_, i) => (i % 3 ? generator.script() : mutator.mutated()));
  const steps = sources.map((source) => ({ request: ['EVAL', source, '1', 'k1', 'a1', 'a2'] }));
  return { limits: {}, steps };
}

const DRAWS = {
  commands: harmless(drawScenario),
  'extreme operands': harmless(extremeScenario),
  scripts: drawScripts,
  'edits of long strings': drawEdits,
  'changing layouts': drawLayouts,
};

describe('this build and the released one agree', { skip }, () => {
  const builds: Build[] = [];
  before(async () => {
    builds.push(await loadBuild(THIS_BUILD), await loadRelease());
  });

  it('on the largest transactions and scripts from feature level 8 on', () => {
    for (const level of levelsFrom(8))
      for (const scenario of LARGEST_ENTRIES) compare(scenario, builds, level);
  });

  for (const level of levelsFrom(6)) {
    for (const [what, draw] of Object.entries(DRAWS)) {
      it(`on ${what} at feature level ${level}`, () => {
        runSeeds(seedsOfRounds(1), (scenario) => compare(scenario, builds, level), draw);
      });
    }
  }
});
