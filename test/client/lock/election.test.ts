import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Held } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { leaveNoMemoryForLeases } from '../full-memory.ts';
import { killAll, restartAll, watch, worlds } from '../test-world.ts';

const start = worlds();

const untilAborted = ({ signal }: Held): Promise<void> => sleep(3_600_000, undefined, { signal });

describe('an election', () => {
  it('survives a function that throws when its signal is aborted', { skip: slow }, async () => {
    const world = await start();
    const problems: Error[] = [];
    const onProblem = (error: Error) => problems.push(error);
    const election = world.cluster.connect().elect('chief', { ttl: '2s', onProblem }, untilAborted);
    await world.cluster.advance('1s');
    killAll(world);
    await world.cluster.advance('25s');
    assert.deepEqual([election.isLeader, problems.length], [false, 1]);
    restartAll(world);
    await world.cluster.advance('15s');
    assert.equal(election.isLeader, true);
    await election.close();
  });

  it('ends if its function throws for another reason', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const ended = watch(db.elect('chief', {}, () => assert.fail('bug')).ended);
    await cluster.advance('1s');
    assert.deepEqual(
      [ended.state, warnings],
      ['rejected', ['the election chief: the candidate has left for good: bug']],
    );
    await db.lock('chief', { wait: 0 });
  });

  it('waits while the cluster is out of memory', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    await leaveNoMemoryForLeases(db);
    const election = db.elect('chief', {}, () => {});
    await cluster.advance('3s');
    await db.command(['CONFIG', 'SET', 'maxmemory', 0]);
    await cluster.advance('2s');
    assert.deepEqual([election.isLeader, warnings.length], [true, 1]);
  });

  it('can be left at once without a reachable node', { skip: slow }, async () => {
    const world = await start();
    const elections = [1, 2].map(() => world.cluster.connect().elect('chief', {}, () => {}));
    await world.cluster.advance('1s');
    for (const name of world.cluster.names) world.cluster.cutOff(name);
    await world.cluster.advance('1s');
    const closed = watch(Promise.all(elections.map((election) => election.close())));
    await world.cluster.advance('600ms');
    assert.equal(closed.state, 'fulfilled');
  });

  it('frees the lock if the candidate leaves while it wins', { skip: slow }, async () => {
    const { cluster, commands } = await start();
    const db = cluster.connect();
    // The steps between the last reply and the call of `lead`.
    for (let steps = 0; steps < 20; steps++) {
      const election = db.elect('chief', {}, () => {});
      const leave = async () => {
        for (let i = 0; i < steps; i++) await null;
        void election.close();
      };
      commands.push = (report) => Number(report?.name === 'GETREV' && leave());
      await election.ended;
      assert.equal(await db.get('chief'), null, `after ${steps} steps`);
    }
  });
});
