import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { SimClientTransport } from '../../src/sim/clients/client-transport.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { slow } from '../amount.ts';
import { type Node, World } from './world.ts';

const CLIENTS = 10;
const PAUSE_MS_MAX = 3;
const SEEDS = 3;
const DEADLINE_MS = 5000;

/** Clients of the library, without `exactlyOnce`, that increment a counter. */
class Load {
  readonly failures: string[] = [];
  /** The longest time of a command since `measure`. */
  longestMs = 0;
  isStopped = false;
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    const nodes = world.members.map(({ host, port }) => ({ host, port }));
    for (let i = 0; i < CLIENTS; i++) {
      const process = new SimProcess(world.scheduler);
      const transport = new SimClientTransport(
        world.network.attach(`load${i}`, process),
        new SimClock(world.scheduler, process),
        world.scheduler.random.fork(),
      );
      this.next(new Client(transport, { nodes }));
    }
  }

  private nextLater(client: Client): void {
    const { random } = this.world.scheduler;
    this.world.scheduler.after(PAUSE_MS_MAX * random.float(), () => this.next(client));
  }

  private next(client: Client): void {
    if (this.isStopped) return;
    const begunMs = this.world.scheduler.nowMs;
    client.submit(['INCR', 'count'], DEADLINE_MS, (outcome) => {
      this.longestMs = Math.max(this.longestMs, this.world.scheduler.nowMs - begunMs);
      if (outcome.kind === 'reply') this.nextLater(client);
      else this.failures.push(JSON.stringify(outcome));
    });
  }
}

/** Runs the change under load, with several seeds: every command must get its reply. */
function underLoad(change: (world: World, leader: Node) => void, longestMs: number): void {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = new World(seed, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const load = new Load(world);
    world.run(100);
    load.longestMs = 0;
    change(world, leader);
    assert.ok(world.until(() => world.leader !== leader && world.leader !== null));
    world.run(500);
    load.isStopped = true;
    assert.deepEqual(load.failures, [], `seed ${seed}`);
    assert.ok(load.longestMs <= longestMs, `seed ${seed}: ${load.longestMs} ms`);
  }
}

describe('clients notice nothing but a short delay', () => {
  it('when their leader is told to stop', { skip: slow }, () => {
    underLoad((world, leader) => {
      let isStopped = false;
      leader.replica!.stop(() => {
        isStopped = true;
        world.kill(leader);
      });
      assert.ok(world.until(() => isStopped, 500));
    }, 50);
  });

  it('when it has to stop while the other disks are slow', { skip: slow }, () => {
    underLoad((world, leader) => {
      const followers = [...world.followers];
      for (const node of followers) node.diskDelayMs = 400;
      world.run(10);
      let isStopped = false;
      leader.replica!.stop(() => {
        isStopped = true;
        world.kill(leader);
      });
      // The first attempt to hand over ends before that.
      world.run(350);
      for (const node of followers) node.diskDelayMs = 0;
      assert.ok(world.until(() => isStopped, 3000));
    }, 1000);
  });

  it('when their leader hands over the leadership', { skip: slow }, () => {
    underLoad((world, leader) => {
      assert.match(world.client(leader).ask('TRANSFER'), /^\$n/);
    }, 50);
  });

  it('when their leader is removed', { skip: slow }, () => {
    underLoad((world, leader) => {
      assert.match(world.client(leader).ask('MEMBER', 'REMOVE', leader.member.name), /^\[/);
    }, 50);
  });
});
