import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peers } from '../../src/replica/peers/peers.ts';
import { slow } from '../amount.ts';
import { World } from './world.ts';

function worldWithList(reads: World['reads']): World {
  const world = new World(1, 3);
  world.reads = reads;
  world.follower = 'proxy';
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  const elements = Array.from({ length: 1000 }, (_, at) => `${at}`.padEnd(30, '0'));
  for (let times = 0; times < 20; times++) client.ask('RPUSH', 'list', ...elements);
  world.run(200);
  return world;
}

test('only the node whose client waits for a read in the log does its work', { skip: slow }, () => {
  const world = worldWithList('log');
  const before = world.nodes.map(({ machine }) => machine.work);
  assert.match(world.client(world.leader!).ask('SORT_RO', 'list', 'LIMIT', '0', '1'), /^\[\$0+\]$/);
  world.run(200);
  const working = world.nodes.filter(({ machine }, at) => machine.work > before[at]!);
  assert.deepEqual(
    working.map(({ member }) => member.name),
    [world.leader!.member.name],
  );
  assert.equal(new Set(world.nodes.map(({ machine }) => machine.lastApplied)).size, 1);
});

for (const role of ['leader', 'follower']) {
  test(`a ${role} sends signs of life during a long read outside the log`, { skip: slow }, (t) => {
    const world = worldWithList('index');
    const node = role === 'leader' ? world.leader! : world.followers[0]!;
    const { machine } = node;
    const { read } = machine;
    const duringRead: string[] = [];
    t.mock.method(machine, 'read', (...args: Parameters<typeof read>) => {
      const send = t.mock.method(Peers.prototype, 'send');
      const flush = t.mock.method(Peers.prototype, 'flush');
      const reply = read.apply(machine, args);
      duringRead.push(...send.mock.calls.map((call) => call.arguments[0].kind));
      if (flush.mock.callCount() > 0) duringRead.push('flush');
      t.mock.restoreAll();
      return reply;
    });
    assert.match(world.client(node).ask('SORT_RO', 'list', 'LIMIT', '0', '1'), /^\[\$0+\]$/);
    const messages =
      role === 'leader' ? ['AppendEntries', 'AppendEntries'] : ['AppendEntriesResponse'];
    assert.deepEqual(duringRead, [...messages, 'flush']);
  });
}
