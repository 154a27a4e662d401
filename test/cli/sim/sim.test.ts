import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { clusterMode } from '../../../src/cli/sim/clusters.ts';
import { CoreReport, coreMode } from '../../../src/cli/sim/cores.ts';
import type { SimMode } from '../../../src/cli/sim/mode.ts';
import { runSeeds } from '../../../src/cli/sim/seeds.ts';
import { Settings } from '../../../src/nodejs/settings/settings.ts';
import type { CoreRunResult } from '../../../src/sim/core/run.ts';
import type { RunFailure } from '../../../src/sim/run-failure.ts';
import { slow } from '../../amount.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

const sim = (...argv: string[]) => runDkvs(['sim', ...argv]);

/** Runs that always fail like this. */
function failing(kind: RunFailure['kind'], invariant: string): SimMode<CoreRunResult> {
  const last = ['     1.000 n1 is in term 1'];
  const failure = { kind, invariant, text: 'what it was', stack: 'a stack', last, atMs: 1 };
  return { ...coreMode, run: (settings, print) => ({ ...coreMode.run(settings, print), failure }) };
}

async function run(mode: SimMode<CoreRunResult>, option: string, value: string) {
  const io = new FakeIo();
  const values = new Map([[option, { text: value, source: `--${option}` }]]);
  return { code: await runSeeds(mode, new Settings(values), io), out: io.stdout.text };
}

describe('dkvs sim --faults', () => {
  const faultsOf = (text: string) => {
    const defaults = { seconds: '1', operations: '1', judges: 'all', faults: text };
    const values = Object.entries(defaults).map(([name, value]) => {
      return [name, { text: value, source: `--${name}` }] as const;
    });
    return clusterMode(new Settings(new Map(values))).settingsOf(1).onlyFaults;
  };

  test('takes a list with spaces and empty items, or none', () => {
    assert.deepEqual(faultsOf('3,8,15'), [3, 8, 15]);
    assert.deepEqual(faultsOf(' 3, 8,\n15,'), [3, 8, 15]);
    assert.deepEqual(faultsOf(' none '), []);
    for (const text of ['', ',', '3;8', '3,none', '-1']) {
      assert.throws(() => faultsOf(text), /--faults must be numbers like 3,8,15, or none/);
    }
  });
});

describe('a failure of dkvs sim', () => {
  test('comes with a link to the playground', { skip: slow }, async () => {
    const values = Object.entries({ seconds: '1', operations: '20', judges: 'all' });
    const options = values.map(([name, text]) => [name, { text, source: `--${name}` }] as const);
    const mode = clusterMode(new Settings(new Map(options)));
    const result = await mode.run(mode.settingsOf(1), null);
    // No smaller run fails like that, because this one didn't fail either.
    const failure = {
      kind: 'correctness',
      invariant: 'S1',
      text: '',
      stack: '',
      last: [],
      atMs: 9,
    } as const;
    const lines = await mode.smaller({ ...result, failure });
    assert.match(
      lines.at(-1)!,
      /npm run playground, then open http:\/\/127.0.0.1:7090\/#sim=1&seconds=1&.*at=9$/,
    );
  });
});

describe('dkvs sim --core', () => {
  test('prints the seed, what happened, and the hash', { skip: slow }, async () => {
    const { code, out } = await sim('--core', '--seed', '4');
    assert.equal(code, 0);
    assert.match(out, /^seed 4\n1 seeds, 2,000 steps under faults, /);
    assert.match(out, /^ +[\d,]+ {2}message delivered$/m);
    assert.match(out, /^hash [0-9a-f]{16}\n$/m);
  });

  test('prints every event with --trace, and the same hash', { skip: slow }, async () => {
    const hash = (out: string) => /^hash .*$/m.exec(out)?.[0];
    const { out } = await sim('--core', '--seed', '4', '--trace');
    assert.match(out, /^ +0\.000 n1 starts \(run 1\): 0 entries, term 0$/m);
    assert.match(out, /^ +\d+\.000 n\d hears n\d -> n\d AppendEntries term \d+: /m);
    assert.equal(hash(out), hash((await sim('--core', '--seed', '4')).out));
  });

  test('runs many seeds on several threads', { skip: slow }, async () => {
    const { code, out } = await sim('--core', '--seeds', '1..6', '--threads', '2');
    assert.equal(code, 0, out);
    assert.match(out, /^seeds from 1\n6 seeds, 12,000 steps under faults, /);
  });

  test('rejects settings that only whole clusters have', async () => {
    for (const [name, value] of [
      ['nodes', '3'],
      ['seconds', '5'],
      ['judges', 'LIN'],
    ] as const) {
      const { code, err } = await sim('--core', `--${name}`, value);
      assert.equal(code, 2);
      assert.match(err, new RegExp(`--core takes no --${name}`));
    }
  });
});

describe('the exit code of dkvs sim', () => {
  const cases = [
    { kind: 'correctness', invariant: 'S1', code: 10, words: 'broke S1' },
    { kind: 'liveness', invariant: 'L1', code: 11, words: 'did not reach L1' },
    { kind: 'crash', invariant: 'TypeError', code: 12, words: 'crashed with TypeError' },
  ] as const;
  for (const { kind, invariant, code, words } of cases) {
    test(`is ${code} for a ${kind} failure, and the output names the command that repeats it`, {
      skip: slow,
    }, async () => {
      const { code: exit, out } = await run(failing(kind, invariant), 'seed', '4');
      assert.equal(exit, code);
      assert.ok(out.includes(`seed 4 ${words} at 0.001 s: what it was\n`), out);
      assert.match(out, /the last events before:\n {7}1\.000 n1 is in term 1\n/);
      assert.match(out, /^again: dkvs sim --core --seed 4 --trace$/m);
    });
  }

  test('is 13 if a set of seeds has not covered every required situation', {
    skip: slow,
  }, async () => {
    const tally = () => Object.assign(new CoreReport(), { runs: 1000 });
    const { code, out } = await run({ ...coreMode, tally }, 'seeds', '7..7');
    assert.equal(code, 13);
    assert.match(out, /^never happened: .*corrupt log of a suspect/m);
  });
});

describe('dkvs sim --explore', () => {
  test('names the bounds that it has searched completely', { skip: slow }, async () => {
    const { code, out } = await sim('--explore', '--profile', 'votes');
    assert.equal(code, 0);
    assert.match(out, /^# votes: nodes=3 .*\n# {3}complete, no violation: [\d,]+ states.*\n$/);
  });

  test('refuses unknown profiles, and the options of other modes', async () => {
    for (const [argv, error] of [
      ['--explore --profile constructor', /--profile .*votes.*figure-8/],
      ['--explore --seed 1', /--explore takes no --seed/],
      ['--explore --core', /--explore takes no --core/],
      ['--deep', /--deep needs --explore/],
    ] as const) {
      const { code, err } = await sim(...argv.split(' '));
      assert.equal(code, 2);
      assert.match(err, error);
    }
  });
});
