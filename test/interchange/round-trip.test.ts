import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { Prng } from '../../src/base/prng.ts';
import { replicatedCommand } from '../../src/kv/commands/definitions.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { newKv } from '../cli/test-machine-server.ts';
import { START_MS } from '../kv/generated/data.ts';
import { maximalScenario } from '../kv/generated/maxima.ts';
import {
  drawScenario,
  EXTREME_SEEDS,
  extremeScenario,
  type Scenario,
  SMALL_LIMITS,
  seedsOfRounds,
  subjectsOf,
} from '../kv/generated/scenario.ts';
import type { TestMachine } from '../kv/test-machine.ts';
import { seeds } from '../seeds.ts';
import { checkRoundTrip } from './round-trip.ts';

installNodeNative();

const { entryBytesMax, keyBytesMax, valueBytesMax } = defaultLimits;

describe('export and import keep', { skip: slow }, () => {
  const binary = () => byteString(new Prng(1).bytes(valueBytesMax));
  const zeros = (bytes = valueBytesMax) => '\0'.repeat(bytes);
  const wide = (id: string, fields: number) => [
    'XADD',
    'x',
    id,
    ...Array.from({ length: 2 * fields }, (_, i) => `${i}`),
  ];
  const full = () => [
    'XADD',
    'x',
    '*',
    'a',
    binary(),
    binary(),
    zeros(entryBytesMax - 2 * valueBytesMax - 400),
  ];
  const cases: Readonly<Record<string, () => readonly (readonly string[])[]>> = {
    'the longest binary value': () => [['SET', zeros(keyBytesMax), binary()]],
    'the longest bitmap': () => [['SETBIT', 'b', `${8 * valueBytesMax - 1}`, '1']],
    'the longest field with a TTL': () => [
      ['HSETEX', 'h', 'EX', '100', 'FIELDS', '1', zeros(), zeros()],
    ],
    'an entry with 5,000 fields': () => [wide('1', 5000)],
    'entries of any width': () =>
      [1, 3994, 3995, 3999, 4000, 1, 32_766].map((fields, i) => wide(`${i + 1}`, fields)),
    'an entry that fills its command': () => [wide('1', 1), full(), wide('*', 1)],
  };
  function kvAfter(requests: readonly (readonly string[])[]): TestMachine {
    const kv = newKv();
    kv.clockMs = START_MS;
    for (const words of requests) {
      const reply = kv.runWords(words);
      if (reply.kind === 'error') assert.fail(reply.text);
    }
    return kv;
  }
  for (const [name, requests] of Object.entries(cases))
    it(name, () => checkRoundTrip(kvAfter(requests())));

  it('a group that has read more entries than XSETID has left', () => {
    const lines = [
      'XADD s 1 a b',
      'XSETID s 9 ENTRIESADDED 9',
      'XGROUP CREATE s g 9 ENTRIESREAD 9',
    ];
    return checkRoundTrip(
      kvAfter([...lines, 'XSETID s 9 ENTRIESADDED 3'].map((line) => line.split(' '))),
    );
  });

  it('large entries that have to be sent twice', async () => {
    let writes = 0;
    await checkRoundTrip(kvAfter([wide('1', 5000), full()]), (answer) => (words) => {
      const reply = answer(words);
      return words[0] === 'XADD' && writes++ % 2 === 0 ? '-UNKNOWN the reply was lost\r\n' : reply;
    });
    assert.equal(writes, 4);
  });
});

describe('export and import keep the states of the generator', { skip: slow }, () => {
  async function check(seeds: readonly number[], draw: (seed: number) => Scenario): Promise<void> {
    for (const seed of seeds) {
      const { limits, steps } = draw(seed);
      const kv = newKv({ ...SMALL_LIMITS, ...limits });
      kv.clockMs = START_MS;
      const roundTrip = () =>
        checkRoundTrip(kv).catch((error: Error) => {
          throw new Error(`--seed ${seed}: ${error.message}`, { cause: error });
        });
      for (const { afterMs = 0, database = 0, request } of steps) {
        kv.clockMs += afterMs;
        // The next command gets a new key, so this is the last chance to see what the previous one left.
        if (request[0] === 'DEL' && request[1]?.endsWith(':mixed')) await roundTrip();
        const spec = replicatedCommand(request.map(bytesOf));
        kv.database = database;
        if (spec !== undefined && !spec.isRead) kv.runWords(request);
      }
      await roundTrip();
    }
  }

  it('after extreme operands', () => check(EXTREME_SEEDS, extremeScenario));
  // One test for each seed, because all together take longer than a test may.
  for (const seed of seeds(1, 0)) {
    it(`after the largest operands of seed ${seed}`, () =>
      check([seed], () => maximalScenario(13 * seed + 1)));
  }
  it('after the largest operands of XADD', () => {
    let seed = 0;
    while (subjectsOf(seed)[0]!.name !== 'xadd') seed++;
    const { limits, steps } = maximalScenario(seed);
    const end = steps.findLastIndex(({ request }) => request.length > 60_000);
    return check([0], () => ({ limits, steps: steps.slice(0, end + 1) }));
  });
  it('after random requests', () => check(seedsOfRounds(1), drawScenario));
});
