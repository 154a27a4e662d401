import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { SimMemory } from '../../../src/sim/platform/memory.ts';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, World } from '../world.ts';

const MIB = 2 ** 20;
const VALUE = 'v'.repeat(16_000);
const keys = Array.from({ length: 250 }, (_, at) => `k${at}`);

const count = (node: Node, event: string) =>
  node.logs.filter((line) => line.event === event).length;

/** Deletes half of 4 MB while a snapshot waits for the disk. The node uses 8 MB. */
function deleteDuringSnapshot(limitBytes: number): Node {
  const world = new World(1, 1, smallLimits);
  const [node] = world.nodes as [Node];
  const memory = new SimMemory(() => (node.replica === null ? 0 : node.machine.dataBytes));
  node.memory = memory;
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  for (const key of keys) assert.equal(client.ask('SET', key, VALUE), '+OK');
  memory.limit = limitBytes;
  world.run(200);
  node.diskDelayMs = 50;
  world.client(node).send('BACKUP', 'BEGIN');
  world.until(() => node.disk.image().has('snapshot-next'));
  assert.equal(client.ask('DEL', ...keys.slice(125)), ':125');
  node.diskDelayMs = 0;
  world.until(() => count(node, 'snapshot') === 1);
  world.kill(node);
  world.start(node);
  assert.equal(world.client(world.elect()).ask('DBSIZE'), ':125');
  return node;
}

describe('a large delete during a snapshot', () => {
  test('makes a full node drop the snapshot, and take another', { skip: slow }, () => {
    assert.equal(count(deleteDuringSnapshot(10 * MIB), 'snapshot-postponed'), 1);
  });

  test('leaves the snapshot of a node with room alone', { skip: slow }, () => {
    assert.equal(count(deleteDuringSnapshot(16 * MIB), 'snapshot-postponed'), 0);
  });
});
