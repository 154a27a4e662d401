import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { type Node, World } from '../../replica/world.ts';

const USERS = {
  app: '+@all -@admin -@dangerous',
  quiet: '+@all -@connection',
  fine: '+@all -@dangerous +info',
};

function worldAt(level: number, size: number): World {
  const world = new World(1, size);
  for (const node of world.nodes) node.featureLevel = level;
  world.startAll();
  world.elect();
  world.upgraded();
  for (const [name, rules] of Object.entries(USERS)) {
    assert.equal(ask(world, `ACL SETUSER ${name} on nopass allkeys ${rules}`), '+OK');
  }
  return world;
}

const ask = (world: World, line: string) => world.client(world.elect()).ask(...line.split(' '));

function upgrade(world: World, node: Node): readonly string[] {
  world.kill(node);
  node.featureLevel = FEATURE_LEVEL;
  world.start(node);
  world.run(4000);
  return node.logs.flatMap(({ event, message }) => (event === 'permissions-lost' ? message : []));
}

describe('users who lose commands at feature level 7', () => {
  for (const size of [1, 3]) {
    test(`are named by the first upgraded node of ${size}, with commands that help`, {
      skip: slow,
    }, () => {
      const world = worldAt(6, size);
      const [first, ...others] = world.nodes;
      const warnings = upgrade(world, first!);
      assert.equal(warnings.length, 1);
      const remedies = [...warnings[0]!.matchAll(/"(.*?)"/g)].map(([, line]) => line!);
      assert.deepEqual(remedies, [
        'ACL SETUSER app +info',
        'ACL SETUSER quiet +asking +command +readonly +readwrite +wait',
      ]);
      for (const node of others) upgrade(world, node);
      world.upgraded();
      const app = world.client(world.elect());
      assert.equal(app.ask('AUTH', 'app', 'any'), '+OK');
      assert.match(app.ask('INFO'), /^-NOPERM/);
      for (const remedy of remedies) assert.equal(ask(world, remedy), '+OK');
      assert.doesNotMatch(app.ask('INFO'), /^-/);
    });
  }

  test('are not reported in a cluster that had the level when they were created', () => {
    const world = worldAt(7, 3);
    assert.deepEqual(upgrade(world, world.nodes[0]!), []);
  });
});
