import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { FollowerMode } from '../../../src/service/options.ts';
import { type Answer, UNSERVED } from '../../../src/service/unserved/table.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, smallLimits, World } from '../../replica/world.ts';
import { page } from '../../structure/documents.ts';
import { clientAfter, codes, cutOff, pipeline, shown, started } from '../sentinel/cluster.ts';

const inMode = (mode: FollowerMode, limits = smallLimits) =>
  started(1, (world) => (world.follower = mode), limits);

it('the manual has the table of the code', () => {
  const words: Record<Answer, string | null> = {
    error: null,
    moved: 'MOVED',
    loading: 'LOADING',
    loadingThenClose: 'LOADING, then close',
    close: 'close',
    waitThenClose: 'late answer',
  };
  const [table] = /^\| the node \|.*?\n\n/ms.exec(page('docs/reference/errors.md').text)!;
  const rows = table.replaceAll('`', '').trim().split('\n').slice(2);
  const documented = rows.map((row) => row.split(' | ').slice(1, 5));
  const actual = Object.values(UNSERVED).map((row, at) =>
    Object.values(row).map((answer) => words[answer] ?? documented[at]![0]),
  );
  assert.deepEqual(documented, actual);
});

describe('a node without a leader', () => {
  const cases: readonly (readonly [FollowerMode, readonly string[], RegExp])[] = [
    ['redirect', [], /^-MOVED /],
    ['redirect', ['CLIENT CAPA results'], /^-CLUSTERDOWN /],
    ['proxy', [], /^-CLUSTERDOWN /],
    ['proxy', ['CLUSTER SLOTS'], /^-MOVED /],
    ['proxy', ['READONLY'], /^-MOVED /],
    ['standalone', [], /^-LOADING n\d knows of no leader .*; this attempt was not applied$/],
    ['standalone', ['CLIENT CAPA results'], /^-CLUSTERDOWN /],
    ['sentinel', [], /^\(closed\)$/],
    ['sentinel', ['CLIENT CAPA results'], /^-CLUSTERDOWN /],
  ];
  for (const [mode, greeting, expected] of cases) {
    it(`with --follower ${mode} gives ${expected} after [${greeting}]`, { skip: slow }, () => {
      const { world, followers } = inMode(mode);
      const client = clientAfter(world, followers[0], ...greeting, 'GET a');
      const typist = world.client(followers[0]);
      cutOff(world, followers[0]);
      world.run(2000);
      assert.match(client.ask('SET', 'a', '1'), expected);
      typist.type('SET a 1');
      world.run(100);
      assert.deepEqual([codes(typist), typist.closed], [['-CLUSTERDOWN'], false]);
    });
  }
});

describe('a command whose entry the next leader has replaced', () => {
  const cases = {
    redirect: '-MOVED',
    proxy: '-NOTAPPLIED',
    standalone: '-LOADING',
    sentinel: null,
  };
  for (const [mode, code] of Object.entries(cases)) {
    it(`gets ${code ?? 'no reply'} with --follower ${mode}`, { skip: slow }, () => {
      const { world, leader, followers } = inMode(mode as FollowerMode);
      const client = clientAfter(world, leader);
      cutOff(world, leader);
      client.send('INCR', 'n');
      world.until(() => followers.some(({ replica }) => replica!.view.role === 'leader'));
      world.network.healAll();
      world.run(1000);
      assert.deepEqual([codes(client), client.closed], code ? [[code], false] : [[], true]);
      assert.equal(world.client(world.leader!).ask('EXISTS', 'n'), ':0');
    });
  }
});

it("a cluster client is sent to a leader to which its node can't forward", () => {
  const { world, leader, followers } = inMode('redirect');
  world.network.refuse(leader.member.host, world.scheduler.nowMs + 2000);
  assert.equal(world.client(followers[0]).ask('DBSIZE'), `-MOVED 0 ${leader.member.host}:7001`);
});

describe('a client that reconnects for each MOVED', () => {
  /** Follows as `redis-cli -c` does. @returns the last reply */
  function follow(world: World, first: SimClient): string {
    let reply = first.ask('SET', 'a', '1');
    for (let hops = 0; reply.startsWith('-MOVED'); hops++) {
      assert.ok(hops < 2, 'the redirects go on');
      reply = world.client(world.node(/ (\w+):/.exec(reply)![1]!)).ask('SET', 'a', '1');
    }
    return reply;
  }

  const isolate = (world: World, group: readonly Node[]) => {
    for (const other of world.nodes.filter((node) => !group.includes(node)))
      for (const node of group) world.network.cut(node.member.host, other.member.host);
  };
  const killOthers = (world: World, left: readonly Node[]) => {
    for (const node of world.nodes) if (!left.includes(node)) world.kill(node);
  };
  const cutApart = (world: World) => world.nodes.map((node) => isolate(world, [node]));

  for (const [name, size, count, fault] of [
    ['one of three nodes is left', 3, 1, killOthers],
    ['two of five are left', 5, 2, killOthers],
    ['three of seven are left', 7, 3, killOthers],
    ['three are cut apart', 3, 3, cutApart],
    ['two of five are cut off', 5, 2, isolate],
  ] as const) {
    it(`gets the reason if ${name}`, { skip: slow }, () => {
      const world = new World(1, size);
      world.startAll();
      world.elect();
      world.run(200);
      const group = [...world.followers, world.leader!].slice(0, count);
      const lasting = group.map((node) => clientAfter(world, node, 'GET a'));
      fault(world, group);
      world.run(3000);
      for (const client of [...lasting, ...group.map((node) => world.client(node))])
        assert.match(follow(world, client), /^-CLUSTERDOWN .*; nothing was applied$/);
    });
  }

  it('gets one error for a whole pipeline, and is redirected for the next', () => {
    const { world, followers } = inMode('redirect');
    cutOff(world, followers[0]);
    world.run(2000);
    const client = world.client(followers[0]);
    for (const code of ['-CLUSTERDOWN', '-MOVED', '-CLUSTERDOWN']) {
      client.replies.length = 0;
      pipeline(client, 'SET a 1', 'SET a 2', 'SET a 3');
      world.run(100);
      assert.deepEqual(codes(client), [code, code, code]);
    }
  });
});

describe('a client of a single Redis', () => {
  for (const mode of ['standalone', 'sentinel'] as const) {
    it(`gets the reply to a command after a refused one with --follower ${mode}`, () => {
      const { world, followers } = inMode(mode);
      const client = clientAfter(world, followers[0]);
      cutOff(world, followers[0]);
      world.run(2000);
      pipeline(client, 'INCR n', 'ECHO hello');
      world.run(100);
      assert.deepEqual(codes(client), ['-LOADING', '$hello']);
    });

    it(`is disconnected at a login that a restarted node can't check with --follower ${mode}`, () => {
      const { world, leader, followers } = inMode(mode);
      clientAfter(world, leader, 'ACL SETUSER default >pw');
      for (const node of world.nodes) world.kill(node);
      world.start(followers[0]);
      world.run(100);
      const client = world.client(followers[0]);
      pipeline(client, 'AUTH pw', 'GET a');
      world.until(() => client.closed, 2000);
      assert.deepEqual(shown(client), []);

      // The client library and dkvs can send CLIENT CAPA only after their login.
      const library = world.client(followers[0]);
      pipeline(library, 'PING', 'AUTH alice pw', 'CLIENT CAPA redirect');
      world.run(2000);
      assert.deepEqual([codes(library)[1], library.closed], ['-TRYAGAIN', false]);
    });

    for (const role of ['leader', 'follower'] as const) {
      it(`has a reply for each applied command at a ${role} that stops with --follower ${mode}`, {
        skip: slow,
      }, () => {
        const { world, leader, followers } = inMode(mode);
        const node = role === 'leader' ? leader : followers[0];
        const client = clientAfter(world, node);
        for (const one of world.nodes) one.diskDelayMs = 10;
        for (let ms = 0; !client.closed; ms += 4, world.run(4)) {
          assert.ok(ms < 1000, 'commands are still in flight');
          if (ms === 100) node.replica!.stop(() => {});
          client.send('INCR', 'n');
        }
        world.run(500);
        const results = shown(client).filter((reply) => reply.startsWith(':'));
        assert.equal(world.client(followers[1]).ask('GET', 'n'), `$${results.length}`);
      });
    }

    it(`has a reply for each applied command under overload with --follower ${mode}`, () => {
      const { world, leader, followers } = inMode(mode, { ...smallLimits, uncommittedBytesMax: 1 });
      const client = clientAfter(world, followers[0]);
      // The log has room for one command, and the second gives up before the first is committed.
      for (const node of world.nodes) node.diskDelayMs = 1100;
      pipeline(client, 'INCR n', 'INCR n');
      world.run(600);
      pipeline(client, 'INCR n');
      for (const node of world.nodes) node.diskDelayMs = 0;
      world.run(3000);
      assert.deepEqual(
        [codes(client), client.closed],
        [[':1', '-LOADING', ':2'], mode === 'sentinel'],
      );
      assert.equal(world.client(leader).ask('GET', 'n'), '$2');
    });
  }
});

describe('a leader that stops', () => {
  function stopping() {
    const { world, leader } = inMode('redirect');
    const client = clientAfter(world, leader);
    client.ask('INCR', 'n');
    const node = { isStopped: false };
    leader.replica!.stop(() => (node.isStopped = true));
    return { world, client, node };
  }

  it('redirects a client that sends only a few commands per second, but not for ever', () => {
    const { world, client, node } = stopping();
    world.run(300);
    assert.match(client.ask('INCR', 'n'), /^-MOVED /);
    world.run(300);
    assert.deepEqual([client.closed, node.isStopped], [true, true]);
  });

  it('ends as soon as its last client has left', () => {
    const { world, client, node } = stopping();
    world.run(100);
    assert.equal(node.isStopped, false);
    client.end();
    world.run(100);
    assert.equal(node.isStopped, true);
  });
});

it('with --follower standalone, PING fails at a node that is cut off, but not in a failover', () => {
  const { world, leader, followers } = inMode('standalone');
  const [client, stale] = [[], ['READS STALE']].map((lines) =>
    clientAfter(world, followers[0], ...lines),
  );
  world.kill(leader);
  for (let ms = 0; ms < 1000; ms += 10, world.run(10)) assert.equal(client!.ask('PING'), '+PONG');
  world.kill(followers[1]);
  world.run(1500);
  assert.match(client!.ask('PING'), /^-LOADING n\d knows of no leader/);
  assert.equal(stale!.ask('PING'), '+PONG');
  // A script may start one node after the other.
  world.kill(followers[0]);
  world.start(leader);
  world.run(3000);
  assert.equal(world.client(leader).ask('PING'), '+PONG');
});

it('CLIENT UNBLOCK and CLIENT KILL never mean a client of another node', () => {
  const { world, followers } = inMode('standalone');
  const blocked = followers.map((node) => world.client(node));
  const ids = blocked.map((client) => client.ask('CLIENT', 'ID').slice(1));
  for (const client of blocked) client.send('BLPOP', 'jobs', '0');
  world.run(100);
  const other = world.client(followers[1]);
  assert.equal(other.ask('CLIENT', 'UNBLOCK', ids[0]!), ':0');
  assert.equal(other.ask('CLIENT', 'KILL', 'ID', ids[0]!), ':0');
  assert.equal(other.ask('CLIENT', 'UNBLOCK', ids[1]!), ':1');
});
