import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '../../../src/base/bytes/bytes.ts';
import type { CloseReason } from '../../../src/platform/network.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { slow } from '../../amount.ts';
import { smallLimits } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from './cluster.ts';

const encoded = (lines: readonly string[]): Uint8Array =>
  concatBytes(lines.map((line) => encodeRequest(line.split(' '))));

describe('with --follower sentinel, a connection', () => {
  const pipelines = [
    { lines: ['PING', 'SET a 1', 'SET b 1'], replies: ['+PONG'] },
    { lines: ['READS INDEX', 'GET a', 'GET b'], replies: ['+OK'] },
    { lines: ['BRPOP q 0', 'PING'], replies: [] },
    { lines: ['SET a 1', 'BRPOP q 0'], replies: [] },
    { lines: ['SET a 1', 'PUBSUB NUMPAT', 'PING'], replies: [] },
    { lines: ['MULTI', 'SET a 1', 'EXEC', 'GET a'], replies: ['+OK', '+QUEUED'] },
    { lines: ['MULTI', 'PING', 'INCR a', 'EXEC', 'GET a'], replies: ['+OK', '+QUEUED', '+QUEUED'] },
    { lines: ['WATCH a', 'GET a'], replies: [] },
    { lines: ['CLUSTER SLOTS', 'PING'], replies: [] },
  ];
  for (const role of ['leader', 'follower'] as const) {
    test(`to a ${role} without a majority ends in time, after the earlier replies`, {
      skip: slow,
    }, () => {
      const { world, leader, followers } = started(2);
      const node = role === 'leader' ? leader : followers[0];
      const idle = clientAfter(world, node);
      const waiting = clientAfter(world, node);
      waiting.send('BRPOP', 'q', '0');
      world.run(50);
      cutOff(world, node);
      // The first round finds the node in its old role, so its writes are in doubt. The second finds it
      // without a leader.
      for (const round of [pipelines.slice(0, -1), pipelines]) {
        const clients = round.map(() => clientAfter(world, node));
        for (const [i, { lines }] of round.entries()) clients[i]!.raw(encoded(lines));
        world.until(
          () => clients.every(({ closed }) => closed),
          round === pipelines ? 2000 : 10_010,
        );
        assert.deepEqual(
          clients.map(shown),
          round.map(({ replies }) => replies),
        );
      }
      assert.deepEqual([waiting.closed, shown(waiting), idle.closed], [true, [], false]);
      assert.match(
        node.logs.find(({ event }) => event === 'client-disconnected')!.message,
        /[A-Z]{7}/,
      );
      assert.ok(!node.logs.some(({ event }) => event === 'connection-bug'));
    });
  }

  test('has no effect after the command that ended it', () => {
    const { world, leader, followers } = started(3);
    const client = clientAfter(world, followers[0]);
    // The follower hears the leader, but can't open a connection for forwarding.
    clientAfter(world, leader, 'CLIENT KILL TYPE normal');
    world.network.refuse(leader.member.host, world.scheduler.nowMs + 1000);
    client.send('SET', 'first', '1');
    world.run(600);
    client.raw(encoded(['SET second 1']));
    world.run(3000);
    assert.deepEqual([client.closed, shown(client)], [true, []]);
    assert.equal(world.client(followers[0]).ask('EXISTS', 'first', 'second'), ':0');
  });

  test('gets the replies to earlier commands that were still pending', () => {
    const { world, leader } = started(4, () => {}, { ...smallLimits, uncommittedBytesMax: 1 });
    const client = clientAfter(world, leader);
    // The log has room for one command, and the second gives up before the first is committed.
    for (const node of world.nodes) node.diskDelayMs = 1100;
    client.raw(encoded(['INCR n', 'INCR n', 'INCR n', 'INCR n']));
    world.run(20);
    for (const node of world.nodes) node.diskDelayMs = 0;
    world.until(() => client.closed);
    assert.deepEqual(shown(client), [':1']);
    assert.equal(world.client(leader).ask('GET', 'n'), '$1');
  });

  test('ends without a reset, even if the node had stopped reading it', { skip: slow }, () => {
    const { world, followers } = started(5);
    cutOff(world, followers[0]);
    let reason: CloseReason | null = null;
    const stream = world.network
      .attach('app', new SimProcess(world.scheduler))
      .connect(followers[0].member, {
        onOpen: () => stream.write(encoded(new Array(60_000).fill('SET a 1'))),
        onBytes: () => assert.fail('a reply'),
        onEnd: () => stream.end(),
        onDrain: () => {},
        onClose: (why) => (reason = why),
      });
    // The first writes are in doubt, as in the first round above.
    world.until(() => reason !== null, 10_010);
    assert.equal(reason, 'closed');
  });

  test('ends at a login that a restarted node cannot check yet', () => {
    const { world, leader, followers } = started(8);
    assert.match(world.client(leader).ask('AUTH', 'pw'), /^-ERR .* without any password/);
    clientAfter(world, leader, 'ACL SETUSER default >pw');
    for (const node of world.nodes) world.kill(node);
    world.start(followers[0]);
    world.run(100);
    assert.equal(world.client(followers[0]).ask('AUTH', 'pw'), '(closed)');
    world.start(leader);
    world.elect();
    world.run(200);
    assert.equal(world.client(followers[0]).ask('AUTH', 'pw'), '+OK');
  });

  test("gets a script's own error, whatever its first word", { skip: slow }, () => {
    const { world } = started(6);
    for (const node of world.nodes) {
      const script = "return redis.error_reply('TRYAGAIN later')";
      assert.equal(world.client(node).ask('EVAL', script, '0'), '-TRYAGAIN later');
    }
  });

  test('of a client that knows DKVS gets redirects and errors', () => {
    const { world, followers } = started(7);
    const client = clientAfter(world, followers[0], 'CLIENT CAPA redirect');
    assert.match(client.ask('SET', 'a', '1'), /^-REDIRECT /);
    cutOff(world, followers[0]);
    world.run(2000);
    assert.match(client.ask('SET', 'a', '1'), /^-CLUSTERDOWN /);
    assert.equal(client.ask('PING'), '+PONG');
  });
});
