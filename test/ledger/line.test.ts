import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Line } from '../../src/ledger/line.ts';

function orderOf(hasStuck: boolean): string {
  const line = new Line<string>();
  for (const client of ['a1', 'a2', 'a3', 'a4', 'b1', 'b2']) line.join(client, client[0]);
  return Array.from({ length: line.size }, () => line.take(() => true, hasStuck)).join(' ');
}

it('sources take turns, and their clients go in the order of arrival', () =>
  assert.equal(orderOf(false), 'a1 b1 a2 b2 a3 a4'));

it('while clients get stuck, the newest of a source goes every other time', () =>
  assert.equal(orderOf(true), 'a4 b2 a1 b1 a3 a2'));

it('a client whose source has changed waits with its new source', () => {
  const line = new Line<string>();
  line.join('blocked', 'a');
  line.join('next', 'a');
  line.join('blocked', 'b');
  assert.equal(
    line.take((client) => client !== 'blocked'),
    'next',
  );
});
