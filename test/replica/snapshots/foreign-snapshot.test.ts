import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from '../../../src/storage/recovery/inspect.ts';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, World } from '../world.ts';

const limits = { ...smallLimits, snapshotLogBytesMin: 128 * 1024, snapshotLogFactor: 0 };

/** A stopped single node that has written `owner` so many times. */
function stopped(seed: number, writes: number): { world: World; node: Node } {
  const world = new World(seed, 1, limits);
  world.startAll();
  const node = world.elect();
  const client = world.client(node);
  for (let i = 0; i < writes; i++) client.ask('SET', 'owner', `${seed}`.padEnd(8000, '.'));
  world.run(200);
  world.kill(node);
  return { world, node };
}

for (const [log, writes] of [
  ['ends before it', 1],
  ['has an entry with its index and term', 30],
] as const) {
  test(`a snapshot of another cluster is refused if the log ${log}`, { skip: slow }, () => {
    const theirs = [...stopped(1, 25).node.disk.image()];
    const [name, bytes] = theirs.findLast(([file]) => file.startsWith('snapshot-0'))!;
    const { world, node } = stopped(2, writes);
    const own = node.disk.image().get(name);
    const put = (content: Uint8Array) => node.disk.create(name).writeSync(0, content);
    put(bytes);
    const before = node.disk.image();

    assert.equal([...inspect(node.disk)].at(-1)!.kind, 'refusal');
    world.start(node);
    assert.match(node.failure!.message, /^snapshot-\d+: the snapshot belongs to cluster /);
    assert.deepEqual(node.disk.image(), before);

    if (own === undefined) node.disk.remove(name);
    else put(own);
    world.start(node);
    assert.match(world.client(world.elect()).ask('GET', 'owner'), /^\$2\./);
  });
}
