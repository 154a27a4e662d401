import assert from 'node:assert/strict';
import { EntryType } from '../../src/base/log/entry.ts';
import type { FeatureLevel } from '../../src/base/log/feature-level.ts';
import { encodeCommand } from '../../src/kv/commands/command.ts';
import { setCommand } from '../kv/commands.ts';
import type { World } from './world.ts';

/** Gives the nodes of a new cluster the directories that a release of this level would leave after
 *  `SET old v`. The nodes are stopped afterwards. */
export function writeOldDirectories(world: World, level: FeatureLevel): void {
  world.startAll();
  const cores = () => world.nodes.flatMap(({ replica }) => replica!.view.raft ?? []);
  assert.ok(world.until(() => cores().length === world.nodes.length));
  for (const { status } of cores())
    Object.assign(status, { featureLevel: level, oldestLevel: level });
  const { view } = world.elect().replica!;
  view.raft!.propose(EntryType.Command, encodeCommand(setCommand('old', 'v')));
  world.run(1000);
  for (const node of world.nodes) {
    assert.deepEqual([node.machine.featureLevel, node.machine.size], [level, 1]);
    world.kill(node);
  }
}
