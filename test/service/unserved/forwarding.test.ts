import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TOO_MANY_CLIENTS } from '../../../src/protocol/errors.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, smallLimits, type World } from '../../replica/world.ts';
import { clientAfter, shown, started } from '../sentinel/cluster.ts';

const standalone = (secret: Uint8Array | null, limits = smallLimits) =>
  started(1, (world) => Object.assign(world, { follower: 'standalone', secret }), limits);
const unready = ({ replica }: Node) =>
  replica!.service.whyCantServe('writes')?.text.concat('.') ?? null;

function handOver(world: World, from: Node, to: Node): void {
  clientAfter(world, from, `TRANSFER ${to.member.name}`);
  world.until(() => world.leader === to);
}

describe("a follower that hears its leader, but can't forward", () => {
  it('finds that out without requests, says why, and notices when it can again', () => {
    const { world, leader, followers } = standalone(null);
    const [next, follower] = followers;
    // The peer connections are open, and stay so.
    world.network.refuse(next.member.host, world.scheduler.nowMs + 4000);
    handOver(world, leader, next);
    world.until(() => unready(follower) !== null, 2000);
    const why = /^n\d can't forward to the leader, n\d at n\d:7001: the connection was refused/;
    assert.match(unready(follower)!, why);
    assert.match(follower.logs.find(({ event }) => event === 'forwarding')!.message, why);
    assert.match(world.client(follower).ask('SET', 'a', '1'), /^-LOADING n\d can't forward/);
    assert.deepEqual(
      [follower.replica!.service.whyCantServe('votes'), unready(next)],
      [null, null],
    );
    world.until(() => unready(follower) === null, 4000);
    assert.equal(world.client(follower).ask('SET', 'a', '1'), '+OK');
  });

  it('is none whose leader is killed, or answers too slowly', () => {
    const { world, leader, followers } = standalone(null);
    const run = () => {
      for (let ms = 0; ms < 4000; ms += 100) world.run(100);
      for (const { logs } of followers)
        assert.ok(!logs.some(({ event }) => event === 'forwarding'));
    };
    for (const node of world.nodes) node.diskDelayMs = 2500;
    world.client(followers[0]).send('SET', 'a', '1');
    run();
    for (const node of world.nodes) node.diskDelayMs = 0;
    world.kill(leader);
    run();
  });

  it('is none that redirects its users, because it has no peer secret', () => {
    const { world, leader, followers } = standalone(null);
    const admin = clientAfter(world, leader, 'ACL SETUSER default >pw', 'AUTH pw');
    world.run(100);
    admin.ask('TRANSFER', followers[0].member.name);
    world.run(3000);
    assert.deepEqual(world.nodes.map(unready), [null, null, null]);
  });

  it('is ready with --follower redirect, where nothing would show that it can again', () => {
    const { world, leader, followers } = started(1, (world) => (world.follower = 'redirect'));
    const client = world.client(followers[0]);
    world.network.refuse(leader.member.host, world.scheduler.nowMs + 4000);
    for (let i = 0; i < 3; i++) assert.match(client.ask('DBSIZE'), /^-MOVED /);
    assert.ok(followers[0].logs.some(({ event }) => event === 'forwarding'));
    world.run(4000);
    assert.equal(unready(followers[0]), null);
  });

  it('is ready once it has stopped trying, because a login needs the peer secret', {
    skip: slow,
  }, () => {
    const { world, leader, followers } = standalone(null);
    const [next, follower] = followers;
    const admin = clientAfter(world, next);
    world.network.refuse(next.member.host, world.scheduler.nowMs + 4000);
    handOver(world, leader, next);
    world.until(() => unready(follower) !== null, 2000);
    assert.equal(admin.ask('ACL', 'SETUSER', 'default', '>pw'), '+OK');
    world.run(5000);
    assert.equal(unready(follower), null);
    assert.equal(clientAfter(world, follower, 'AUTH pw').ask('PING'), '+PONG');
  });
});

describe('a leader whose places are all taken by clients', () => {
  /** Each client has a host of its own, so they also take the reserve. */
  function fill(world: World, node: Node): readonly SimClient[] {
    const clients: SimClient[] = [];
    do clients.push(world.client(node));
    while (clients.at(-1)!.ask('PING') === '+PONG');
    world.run(100);
    return clients.slice(0, -1);
  }

  for (const secret of [null, new Uint8Array(32).fill(7)]) {
    it(`admits its followers ${secret ? 'with' : 'without'} a peer secret, and no client`, () => {
      const { world, leader, followers } = standalone(secret, { ...smallLimits, clientsMax: 6 });
      const [next, follower] = followers;
      const idle = fill(world, next);
      handOver(world, leader, next);
      assert.equal(world.client(follower).ask('SET', 'a', '1'), '+OK');
      assert.equal(world.client(follower).ask('PUBSUB', 'NUMPAT'), ':0');

      const silent = world.client(next);
      assert.equal(world.client(next).ask('PING'), `-${TOO_MANY_CLIENTS}`);
      world.until(() => silent.closed, 2000);
      assert.deepEqual(shown(silent), [`-${TOO_MANY_CLIENTS}`]);
      // The members have taken no place of a client.
      idle[0]!.end();
      world.run(100);
      assert.equal(world.client(next).ask('PING'), '+PONG');
    });
  }

  it('admits a member whose handshake arrives in parts', { skip: slow }, () => {
    const limits = { ...smallLimits, clientsMax: 2 };
    const { world, followers } = standalone(new Uint8Array(32).fill(7), limits);
    fill(world, followers[0]);
    const member = world.client(followers[0]);
    for (const line of ['*2', '$7', 'FORWARD', '$5', 'nonce']) {
      member.type(line);
      world.run(10);
    }
    assert.equal(member.replies[0]?.kind, 'bulk');
  });

  it('keeps its proven followers, however many clients greet as members', () => {
    const secret = new Uint8Array(32).fill(7);
    const { world, leader, followers } = standalone(secret, { ...smallLimits, clientsMax: 2 });
    const [next] = followers;
    const { length } = fill(world, next);
    handOver(world, leader, next);
    world.run(100);
    const pretenders = Array.from({ length: 40 }, () => world.client(next));
    for (const client of pretenders) client.ask('FORWARD', 'nonce');
    world.run(100);
    assert.equal(pretenders.filter(({ closed }) => !closed).length, 14);
    assert.equal(next.replica!.service.clients, length + 16);
  });
});
