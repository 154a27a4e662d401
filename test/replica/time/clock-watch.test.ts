import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { World } from '../world.ts';

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

const clockLines = (world: World): readonly string[] =>
  world.nodes.flatMap(({ logs }) =>
    logs.filter(({ event }) => event === 'clock').map(({ message }) => message),
  );

test('the leader tells once that a clock is wrong, and once that it is right again', {
  skip: slow,
}, () => {
  for (const [errorMs, text] of [
    [3 * YEAR_MS, 'The clock of n2 is 3 years ahead of the time of the cluster'],
    [-HOUR_MS, 'The clock of n2 is 1 hour behind the time of the cluster'],
  ] as const) {
    for (const isLeader of [false, true]) {
      const world = new World(1, 3);
      const wrong = world.node('n2');
      wrong.wallAheadMs = errorMs;
      world.startAll();
      world.run(3000);
      if (isLeader !== (world.leader === wrong)) {
        const to = isLeader ? 'n2' : 'n1';
        world.client(world.leader!).ask('TRANSFER', to);
        world.run(3000);
      }
      const lines = clockLines(world);
      assert.ok(lines.length > 0 && lines.every((line) => line.startsWith(text)), lines.join());
      wrong.wallAheadMs = 5000;
      world.run(3000);
      const others = clockLines(world).filter((line) => !lines.includes(line));
      assert.deepEqual(others, ['The clock of n2 is right']);
      world.run(10_000);
      assert.equal(clockLines(world).length, lines.length + 1);
    }
  }
});

test('clocks that differ a little are not worth a word', () => {
  const world = new World(1, 3);
  world.nodes.forEach((node, i) => {
    node.wallAheadMs = 20_000 * i;
  });
  world.startAll();
  world.run(5000);
  assert.deepEqual(clockLines(world), []);
});
