import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, smallLimits, type World } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';
import { clientAfter, codes, cutOff, pipeline, shown, started } from '../sentinel/cluster.ts';

const inMode = (mode: FollowerMode, seed = 1) =>
  started(seed, (world) => {
    world.follower = mode;
    world.secret = bytesOf('a secret of the members, long enough');
  });
const stored = (world: World, ...args: string[]) => world.client(world.elect()).ask(...args);

/** The node's messages still arrive, but it hears nothing. */
function deafen(world: World, node: Node): void {
  for (const { member } of world.nodes) world.network.cutOneWay(member.host, node.member.host);
}

function healAfter(world: World, ms: number, client: SimClient): void {
  world.run(ms);
  assert.equal(client.closed, false);
  world.network.healAll();
  world.run(3000);
}

for (const mode of ['standalone', 'sentinel'] as const) {
  for (const role of ['leader', 'follower'] as const) {
    describe(`a write in doubt at a ${role} with --follower ${mode}`, { skip: slow }, () => {
      function connected(...lines: string[]) {
        const { world, leader, followers } = inMode(mode);
        const node = role === 'leader' ? leader : followers[0];
        return { world, node, client: clientAfter(world, node, ...lines, 'RPUSH jobs a b') };
      }

      const cases = {
        'INCR n': [':1'],
        'MULTI,DECRBY n 10,EXEC': ['+OK', '+QUEUED', '[:-10]'],
        'SET lock me NX': ['+OK'],
        'BLMOVE jobs taken LEFT LEFT 1': ['$a'],
        'PUBLISH news a': [':0'],
        'INCR jobs': ['-WRONGTYPE'],
        'EXISTS n,INCR n,GET n,INCR n': [':0', ':1', '$1', ':2'],
      };
      for (const [lines, expected] of Object.entries(cases)) {
        it(`gets its result late: ${lines}`, () => {
          const { world, node, client } = connected();
          deafen(world, node);
          pipeline(client, ...lines.split(','));
          healAfter(world, 6000, client);
          assert.deepEqual(codes(client), expected);
        });
      }

      for (const setUp of [
        [],
        ['ACL SETUSER app on >pw ~* +@write +select', 'AUTH app pw', 'SELECT 1'],
      ]) {
        it(`is refused only once it can't take effect, after [${setUp}]`, () => {
          const { world, node, client } = connected(...setUp);
          cutOff(world, node);
          client.send('INCR', 'n');
          world.run(1000);
          const others = world.nodes.filter((one) => one !== node);
          for (const one of others) world.kill(one);
          for (const one of others) world.start(one);
          healAfter(world, 4000, client);
          const refused = mode === 'standalone' ? [['-LOADING'], false] : [[], true];
          assert.deepEqual([codes(client), client.closed], refused);
          assert.equal(clientAfter(world, node, ...setUp.slice(2)).ask('EXISTS', 'n'), ':0');
        });
      }

      it('ends its connection after 10 s, and delays no other deadline', () => {
        const { world, node, client } = connected();
        const [other, next] = [1, 2].map(() => clientAfter(world, node, 'CLIENT CAPA results'));
        cutOff(world, node);
        pipeline(client, 'PING', 'INCR n', 'PING');
        world.run(10);
        other!.send('INCR', 'n');
        world.run(1990);
        next!.send('INCR', 'n');
        world.run(100);
        assert.deepEqual([codes(other!), codes(next!)], [['-UNKNOWN'], ['-CLUSTERDOWN']]);
        world.run(7800);
        assert.equal(client.closed, false);
        world.run(200);
        assert.deepEqual([shown(client), client.closed], [['+PONG'], true]);
      });
    });
  }
}

it('a write gets its result after both followers have hung for seconds', () => {
  const { world, leader, followers } = inMode('standalone');
  const client = clientAfter(world, leader);
  for (const node of followers) node.process!.pause();
  client.send('INCR', 'n');
  world.run(6000);
  for (const node of followers) node.process!.resume();
  world.until(() => client.replies.length > 0 || client.closed);
  assert.deepEqual([shown(client), stored(world, 'GET', 'n')], [[':1'], '$1']);
});

it('a read whose reply is lost is refused', () => {
  const { world, leader } = inMode('standalone');
  const client = clientAfter(world, leader, 'INCR n');
  cutOff(world, leader);
  assert.match(client.ask('GET', 'n'), /^-LOADING .*this attempt was not applied$/);
});

it('no command of a pipeline at a follower fails when the leader is killed', { skip: slow }, () => {
  for (const delayMs of [0, 0.5, 1, 2]) {
    const { world, leader, followers } = inMode('standalone');
    const clients = followers.map((node, at) => clientAfter(world, node, `INCR ${at}`));
    for (const [at, client] of clients.entries())
      pipeline(client, `GET ${at}`, `INCR ${at}`, `GET ${at}`, 'PUBLISH news a', `GET ${at}`);
    world.run(delayMs);
    world.kill(leader);
    world.run(1000);
    for (const client of clients) assert.deepEqual(shown(client), ['$1', ':2', '$2', ':0', '$2']);
  }
});

it('reads before a write in doubt are refused if their replies exceed the room', () => {
  const limits = { ...smallLimits, clientOutputBytesMax: 8192, clientPauseOutputBytes: 4096 };
  const { world, followers } = started(1, (world) => (world.follower = 'standalone'), limits);
  const client = clientAfter(world, followers[0], `SET a ${'x'.repeat(900)}`);
  deafen(world, followers[0]);
  pipeline(client, ...Array(7).fill('GET a'), 'INCR n');
  healAfter(world, 2000, client);
  assert.match(codes(client).join(), /^(-LOADING,)+(\$x+,)+:1$/);
  assert.equal(followers[0].replica!.service.unanswered, 0);
});

it('a node that is cut off for 3 s closes the idle connections that it has from a load balancer', () => {
  const { world, followers } = inMode('standalone');
  const clients = [[], ['READS STALE'], ['CLIENT CAPA results'], ['MULTI']].map((lines) =>
    clientAfter(world, followers[0], ...lines),
  );
  cutOff(world, followers[0]);
  world.until(() => followers[0].replica!.view.leader === null);
  world.run(2990);
  assert.equal(clients[0]!.closed, false);
  world.run(20);
  const operator = world.client(followers[0]);
  operator.ask('INFO');
  world.run(500);
  const closed = [...clients, operator].map((client) => client.closed);
  assert.deepEqual(closed, [true, false, false, false, false]);
});

describe('a forwarded PUBLISH', () => {
  for (const mode of ['redirect', 'proxy', 'standalone', 'sentinel'] as const) {
    it(`counts the subscribers of the leader and of its own node with --follower ${mode}`, {
      skip: slow,
    }, () => {
      const { world, leader, followers } = inMode(mode);
      for (const node of world.nodes) clientAfter(world, node, 'SUBSCRIBE news');
      clientAfter(world, followers[0], 'PSUBSCRIBE n* other*');
      const client = clientAfter(world, followers[0]);
      // The leader's reply races with the follower's own result.
      for (let round = 0; round < 20; round++)
        assert.equal(client.ask('PUBLISH', 'news', 'a'), ':3');
      assert.equal(world.client(leader).ask('PUBLISH', 'news', 'a'), ':1');
    });

    it(`takes effect once if the leader dies with --follower ${mode}`, { skip: slow }, () => {
      for (const delayMs of [0, 0.5, 1, 2]) {
        const { world, leader, followers } = inMode(mode);
        followers[1].diskDelayMs = 5;
        const subscribers = followers.map((node) =>
          clientAfter(world, node, 'CLIENT CAPA redirect', 'SUBSCRIBE news'),
        );
        const client = clientAfter(world, followers[0], 'PUBLISH other a');
        client.send('PUBLISH', 'news', 'a');
        world.run(delayMs);
        world.kill(leader);
        world.run(2000);
        assert.match(shown(client).join(), /^:[12]$/);
        assert.deepEqual(
          subscribers.map(({ replies }) => replies.length),
          [1, 1],
        );
      }
    });
  }
});

describe('in random stalls and partitions, exactly the acknowledged writes are applied', {
  skip: slow,
}, () => {
  for (const seed of seeds(6)) {
    it(`with seed ${seed}`, () => {
      const random = new Prng(seed);
      const pick = <T>(list: readonly T[]) => list[random.below(list.length)]!;
      const { world } = inMode(seed % 2 === 0 ? 'sentinel' : 'standalone', seed);
      const users: { node: Node; client: SimClient; sent: string[]; key: string }[] = [];
      const load = (ms: number) => {
        for (let left = ms; left > 0; left -= 50) {
          world.run(50);
          for (const node of world.nodes) {
            if (!users.some((one) => one.node === node && !one.client.closed))
              users.push({ node, client: world.client(node), sent: [], key: `k${users.length}` });
          }
          for (const { client, key, sent } of users) {
            if (client.closed || sent.length > client.replies.length + 4) continue;
            const lines = [0, 1, 2].map((at) =>
              pick([`APPEND ${key} ${sent.length + at},`, `GET ${key}`, 'PUBLISH news a']),
            );
            sent.push(...lines);
            pipeline(client, ...lines);
          }
        }
        world.run(pick([0, 0.5, 1, 2]));
      };
      const hang = (_world: World, node: Node) =>
        node.process!.state === 'running' && node.process!.pause();
      const hasRefused = () =>
        users.some(
          ({ client, sent }) =>
            (client.closed && sent.length > client.replies.length) ||
            codes(client).includes('-LOADING'),
        );
      // Mild faults refuse nothing, so such a run goes on.
      for (let round = 0; round < (hasRefused() ? 4 : 12); round++) {
        load(200);
        for (let fault = 0; fault < 3; fault++) {
          pick([cutOff, deafen, hang])(world, pick(world.nodes));
          load(pick([0, 200, 400, 2000]));
          if (fault < 2 && random.chance(0.5)) continue;
          world.network.healAll();
          for (const { process } of world.nodes) if (process!.state === 'paused') process!.resume();
        }
        load(500);
        world.run(3000);
      }
      let refused = 0;
      for (const { client, key, sent } of users) {
        const replies = shown(client);
        let value = '';
        for (const [at, line] of sent.entries()) {
          const reply = replies[at] ?? (client.closed ? '-LOADING' : 'no reply');
          if (reply.startsWith('-LOADING')) refused++;
          else if (line.startsWith('APPEND')) assert.equal(reply, `:${(value += `${at},`).length}`);
          else if (line.startsWith('PUBLISH')) assert.equal(reply, ':0');
          else if (value !== '' || reply.startsWith('$')) assert.equal(reply, `$${value}`);
        }
        assert.equal(stored(world, 'STRLEN', key), `:${value.length}`, key);
      }
      assert.ok(refused > 0);
    });
  }
});
