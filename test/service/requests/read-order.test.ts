import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { show, World } from '../../replica/world.ts';

test('no read in a pipeline returns an older value than the one before it, whatever their levels', {
  skip: slow,
}, () => {
  const world = new World(1, 3);
  world.follower = 'proxy';
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const writer = world.client(leader);
  writer.ask('SET', 'n', '0');
  writer.onChange = () => writer.send('INCR', 'n');
  for (let i = 0; i < 20; i++) writer.send('INCR', 'n');
  const { random } = world.scheduler;
  const reads = [
    'READS INDEX GET n',
    'READS LOG GET n',
    'READS INDEX GETREV n',
    'READS STALE GET n',
  ];
  for (const node of [leader, world.followers[0]!]) {
    const client = world.client(node);
    for (const second of reads) {
      for (let round = 0; round < 10; round++) {
        client.replies.length = 0;
        for (const read of [reads[0]!, second]) client.send(...read.split(' '));
        assert.ok(world.until(() => client.replies.length === 2));
        const [before, after] = client.replies.map((reply) => Number(/\d+/.exec(show(reply))));
        assert.ok(before! <= after!, `${second} at ${node.member.name}: ${after} after ${before}`);
        world.run(random.float());
      }
    }
  }
});

test('a read after WATCH is never older than the watched revision, so EXEC loses no update', {
  skip: slow,
}, () => {
  const world = new World(2, 3);
  world.follower = 'proxy';
  world.startAll();
  const writer = world.client(world.elect());
  world.upgraded();
  const follower = world.followers[0]!;
  for (const [level, reading] of [
    ['STALE', ['GET', 'n']],
    ['LOG', ['READS', 'STALE', 'GET', 'n']],
  ] as const) {
    const client = world.client(follower);
    client.ask('READS', level);
    for (let round = 0; round < 20; round++) {
      writer.send('INCR', 'n');
      client.ask('WATCH', 'n');
      const read = Number(/\d+/.exec(client.ask(...reading)));
      client.ask('MULTI');
      client.ask('INCR', 'n');
      const sum = /\d+/.exec(client.ask('EXEC'));
      if (sum !== null) assert.equal(Number(sum), read + 1);
    }
  }
});
