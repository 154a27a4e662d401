import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { amount, slow } from '../amount.ts';
import { firstSeed } from '../seeds.ts';
import { describeCrash, fuzz, fuzzOne } from './codecs.ts';
import type { Target } from './targets.ts';

/** `npm test -- --all` tries more. */
const INPUTS = amount(2000, 40_000);

describe('the codecs, with mutated input,', () => {
  it('never crash, and give the same result for any split into chunks', { skip: slow }, () => {
    assert.deepEqual(fuzz(firstSeed, INPUTS).crashes.map(describeCrash), []);
  });

  it('are reported with a reproducible input if they fail', () => {
    const naive: Target = {
      name: 'naive',
      corpus: [Uint8Array.from('{"a":[1,2]}', (char) => char.charCodeAt(0))],
      check: (bytes) => JSON.parse(String.fromCharCode(...bytes)),
    };
    const crashes = Array.from({ length: 50 }, (_, i) => fuzzOne(1, i, [naive]));
    assert.ok(crashes.filter((crash) => crash !== null).length > 25);
    const found = crashes.find((crash) => crash !== null)!;
    assert.deepEqual(fuzzOne(found.seed, found.input, [naive])?.bytes, found.bytes, 'again');
  });
});
