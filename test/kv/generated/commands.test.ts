import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { arityFits } from '../../../src/kv/commands/command-info.ts';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { amount, slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';
import { FAT_BYTES, START_MS } from './data.ts';
import { drawRequest } from './requests.ts';
import {
  EXTREME_SEEDS,
  extremeScenario,
  runSeeds,
  SMALL_SETUP,
  seedsOfRounds,
} from './scenario.ts';
import { checksForSuite } from './suite.ts';

installNodeNative();

describe('the rules for all commands hold', () => {
  const run = checksForSuite();

  it('for each extreme value of each operand', { skip: slow }, () => {
    runSeeds(EXTREME_SEEDS, run, extremeScenario);
  });

  it('for random requests on keys of all shapes', { skip: slow }, () => {
    runSeeds(seedsOfRounds(amount(2, 8)), run);
  });

  it('while it merges many sources that begin with the same long member', { skip: slow }, () => {
    const member = '0'.repeat(FAT_BYTES);
    const sources = (key: string) => Array<string>(256).fill(key);
    const requests = [
      ['SADD', 'set', member],
      ['SUNION', ...sources('set')],
      ['ZUNION', '256', ...sources('set')],
    ];
    run({ limits: {}, steps: requests.map((request) => ({ request })) });
  });
});

function succeeds(request: readonly string[]): boolean {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  kv.clockMs = START_MS;
  for (const each of SMALL_SETUP) kv.runWords(each);
  return kv.runWords(request).kind !== 'error';
}

it('the generator makes requests that succeed, for every command', { skip: slow }, () => {
  const random = new Prng(1);
  const failing = replicatedCommands.filter((spec) => {
    for (let i = 0; i < 300; i++) {
      const request = drawRequest(spec, { type: 'list', shapes: ['small'] }, random);
      if (arityFits(spec, request.length) && succeeds(request)) return false;
    }
    return true;
  });
  const names = failing.map(({ name }) => name);
  assert.deepEqual(names, [], 'add the values of their operands to operands.ts');
});
