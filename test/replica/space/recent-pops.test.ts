import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../../amount.ts';
import { type SimClient, smallLimits, World } from '../world.ts';

const KIB = 1024;
const JOB = 'x'.repeat(KIB);
const REFUSED = /^-MISCONF .* nothing was applied/;

function fill(producer: SimClient): void {
  for (let i = 0; i < 1000; i++) if (REFUSED.test(producer.ask('RPUSH', 'jobs', JOB))) return;
  assert.fail('never full');
}

/** A cluster whose disks are full of jobs. */
function full() {
  const world = new World(32, 3, { ...smallLimits, historyBytesMax: 16 * KIB });
  for (const { disk } of world.nodes) disk.capacityBytes = 480 * KIB;
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const [producer, worker] = [world.client(leader), world.client(leader)];
  fill(producer);
  world.run(1000);
  return { world, producer, worker };
}

describe('with full disks', { skip: slow }, () => {
  for (const pop of ['LPOP jobs', 'BRPOP jobs 1', 'LMPOP 1 jobs LEFT', 'TRANSACTION 2 LPOP jobs']) {
    test(`workers record what ${pop} takes, though a producer refills the queue`, () => {
      const { producer, worker, world } = full();
      for (let i = 0; i < 10; i++) {
        assert.match(worker.ask(...pop.split(' ')), /xxx/);
        fill(producer);
        assert.equal(world.client(world.leader!).ask('HSET', 'taken', 'job', JOB), ':1');
        assert.equal(worker.ask('HDEL', 'taken', 'job'), ':1');
      }
    });
  }

  test('a worker records its job at the next leader', () => {
    const { producer, worker, world } = full();
    worker.ask('LPOP', 'jobs');
    fill(producer);
    world.kill(world.leader!);
    assert.equal(world.client(world.elect()).ask('HSET', 'taken', 'job', JOB), ':1');
  });

  test('pops are refused before their records would be, and work again after a delete', () => {
    const { producer, worker } = full();
    let taken = 0;
    while (taken < 100 && !REFUSED.test(worker.ask('LPOP', 'jobs'))) {
      fill(producer);
      assert.equal(worker.ask('HSET', 'taken', `job ${taken++}`, JOB), ':1');
    }
    assert.ok(taken > 0 && taken < 100, `${taken} jobs`);
    assert.equal(worker.ask('DEL', 'taken'), ':1');
    assert.equal(worker.ask('LPOP', 'jobs'), `$${JOB}`);
  });

  test('the reserve is closed long after a pop, and after one that has found nothing', () => {
    const { producer, worker, world } = full();
    worker.ask('LPOP', 'jobs');
    fill(producer);
    world.run(11_000);
    assert.equal(worker.ask('LPOP', 'empty'), '(nil)');
    assert.match(worker.ask('HSET', 'taken', 'job', JOB), REFUSED);
  });
});
