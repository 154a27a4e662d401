import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SNAPSHOT_PACE } from '../../src/base/shares.ts';
import type { ReplicaContext } from '../../src/replica/replica-context.ts';
import { slow } from '../amount.ts';
import { type Node, smallLimits, World } from './world.ts';

const KIB = 1024;
const VALUE = 'v'.repeat(8 * KIB);
const limits = { ...smallLimits, snapshotLogBytesMin: 128 * KIB, snapshotSliceBytes: 128 };

const contextOf = (node: Node) => (node.replica as unknown as { context: ReplicaContext }).context;

function filled(keys: number) {
  const world = new World(1, 1, limits);
  world.startAll();
  const node = world.elect();
  const client = world.client(node);
  const write = (count: number) => {
    const end = client.replies.length + count;
    for (let i = 0; i < count; i++) client.send('SET', `key${i}`, VALUE);
    world.until(() => client.replies.length === end);
    world.run(50);
  };
  write(keys);
  return { world, node, write, ...contextOf(node) };
}

test('a snapshot keeps pace with the entries that are applied, in few turns', {
  skip: slow,
}, (t) => {
  const { world, node, machine, turns, headroom } = filled(100);
  // As on a busy node, each turn finds new commands.
  const client = world.client(node);
  const soon = turns.soon.bind(turns);
  t.mock.method(turns, 'soon', () => {});
  node.replica!.view.log!.snapshots.want((machine.lastApplied + 1) as typeof machine.lastApplied);
  let sets = 0;
  for (let turn = 0; turn < 100 && (sets === 0 || headroom.writing !== null); turn++) {
    for (let i = 0; i < 5; i++) client.send('SET', 'other', VALUE);
    world.run(5);
    soon();
    if (headroom.writing !== null) sets += 5;
  }
  // The snapshot has each of the 100 values twice: in its key, and in the history.
  assert.ok(sets > 0 && sets < 250 / SNAPSHOT_PACE, `${sets} SETs`);
});

test('a slow read of a snapshot ends when the snapshot is removed', { skip: slow }, () => {
  const { world, write, storage } = filled(60);
  const first = storage.snapshots.newest!;
  const waiting: (() => void)[] = [];
  let outcome = '';
  storage.snapshots.readAll(
    first,
    () => {},
    (more) => waiting.push(more),
    (error) => {
      outcome = error?.message ?? 'read';
    },
  );
  world.until(() => waiting.length > 0);
  while ((storage.snapshots.previous?.index ?? 0) <= first.index) write(60);
  waiting[0]!();
  assert.match(outcome, /it is gone/);
});
