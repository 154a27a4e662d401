import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { clientAfter, codes, cutOff, pipeline, shown, started } from '../sentinel/cluster.ts';

describe('at a node that is cut off, a connection with WATCH', { skip: slow }, () => {
  const cases: [before: string, during: string, replies: string, isClosed: boolean][] = [
    ['PING', 'WATCH k', '-LOADING', true],
    ['PING', 'WATCH k,GET k', '-LOADING,-LOADING', true],
    ['PING', 'WATCH k,MULTI,INCR k,EXEC', '-LOADING,+OK,+QUEUED,-EXECABORT', true],
    ['WATCH k', 'WATCH k', '-LOADING', true],
    ['WATCH k', 'MULTI,INCR k,EXEC', '+OK,+QUEUED,(nil)', true],
    // On a new connection, these clients would run EXEC without their watched keys.
    ['WATCH k', 'GET k', '-LOADING', false],
    ['PING', 'WATCH k,MULTI', '-LOADING,+OK', false],
  ];
  for (const [before, during, replies, isClosed] of cases) {
    it(`${isClosed ? 'is closed' : 'stays'} after ${before}, and then ${during}`, () => {
      const { world, followers } = started(1, (world) => (world.follower = 'standalone'));
      const client = clientAfter(world, followers[0], before);
      cutOff(world, followers[0]);
      world.run(1500);
      pipeline(client, ...during.split(','));
      world.run(isClosed ? 1000 : 5000);
      assert.deepEqual([codes(client).join(), client.closed], [replies, isClosed]);
    });
  }
});

describe("after a transfer, a Sentinel's client with a blocking pop", { skip: slow }, () => {
  it('is sent away while it waits, and takes nothing', () => {
    const { world, leader } = started(1);
    const worker = clientAfter(world, leader);
    worker.send('BLPOP', 'jobs', '0');
    world.run(50);
    world.client(leader).ask('TRANSFER');
    world.run(1000);
    assert.deepEqual([shown(worker), worker.closed], [[], true]);
    const producer = clientAfter(world, world.elect(), 'RPUSH jobs a');
    world.run(200);
    assert.equal(producer.ask('LLEN', 'jobs'), ':1');
  });

  it('keeps its connection for the job that it took, until it waits again', () => {
    for (const delayMs of [0, 0.5, 1, 50]) {
      const { world, leader } = started(1);
      const [worker, operator] = [1, 2].map((n) => clientAfter(world, leader, `RPUSH jobs${n} a`));
      worker!.send('BLPOP', 'jobs1', '0');
      world.run(delayMs);
      operator!.ask('TRANSFER');
      world.run(1000);
      assert.notEqual(world.leader, leader);
      worker!.ask('SET', 'a', 'done');
      assert.equal(worker!.ask('BLPOP', 'jobs1', '0'), '(closed)');
      assert.deepEqual(shown(worker!), ['[$jobs1 $a]', '+OK']);
    }
  });
});
