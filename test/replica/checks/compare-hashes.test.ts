import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareHashes } from '../../../src/replica/checks/compare-hashes.ts';

const three = [['a', 'b', 'c']];

const cases: readonly (readonly [
  string,
  Record<string, number>,
  readonly (readonly string[])[],
  number | null,
  readonly string[],
])[] = [
  ['all agree', { a: 1, b: 1, c: 1 }, three, 1, []],
  ['one differs', { a: 1, b: 2, c: 1 }, three, 1, ['b']],
  ['one is missing', { a: 1, c: 1 }, three, 1, []],
  ['half of those that are there', { a: 1, b: 2 }, three, null, ['a', 'b']],
  [
    'half is not a majority',
    { a: 1, b: 1, c: 2, d: 2 },
    [['a', 'b', 'c', 'd']],
    null,
    ['a', 'b', 'c', 'd'],
  ],
  ['one alone of three', { a: 1 }, three, null, []],
  ['nobody', {}, three, null, []],
  ['a learner has no voice', { a: 1, b: 2, x: 2, y: 2 }, three, null, ['a', 'b', 'x', 'y']],
  ['a learner differs', { a: 1, b: 1, x: 2 }, three, 1, ['x']],
  [
    'both majorities of a change',
    { a: 1, b: 1, c: 1, d: 2 },
    [
      ['b', 'c', 'd'],
      ['a', 'b', 'c'],
    ],
    1,
    ['d'],
  ],
  [
    'only one of them',
    { a: 1, b: 1, c: 2, d: 2 },
    [
      ['a', 'b'],
      ['b', 'c', 'd'],
    ],
    null,
    ['a', 'b', 'c', 'd'],
  ],
];

for (const [name, hashes, voters, majority, differing] of cases) {
  test(`the hashes of the nodes: ${name}`, () => {
    const verdict = compareHashes(new Map(Object.entries(hashes)), voters);
    assert.deepEqual(verdict, { majority, differing });
  });
}
