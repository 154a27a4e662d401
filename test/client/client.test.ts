import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { type Argument, Client, type CommandOptions } from '../../src/client/client.ts';
import {
  type DkvsError,
  ReplyError,
  UnavailableError,
  UnknownOutcomeError,
  UsageError,
} from '../../src/client/errors.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { slow } from '../amount.ts';
import {
  FakeCluster,
  type FakeNode,
  follows,
  leads,
  NO_LEADER,
  reset,
  type Script,
  silence,
  statusReply,
} from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];

interface Watched {
  result: RespValue | DkvsError | Error | null;
  /** Virtual time at which it ended. */
  atMs: number;
}

/** Issues a command now and says later how, and when, it ended. */
function watch(
  cluster: FakeCluster,
  client: Client,
  args: readonly Argument[],
  options?: CommandOptions,
): Watched {
  const watched: Watched = { result: null, atMs: -1 };
  const end = (result: RespValue | Error) => {
    assert.equal(watched.result, null, 'a command ends once');
    watched.result = result;
    watched.atMs = cluster.now();
  };
  client.command(args, options).then(end, end);
  return watched;
}

const SET = ['SET', 'k', 'v'];
const GET = ['GET', 'k'];
const ok: RespValue = { kind: 'simple', text: 'OK' };

describe('routing', () => {
  it('names the timeout if it ends the way to a stable leader', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => '-REDIRECT 127.0.0.1:2\r\n');
    cluster.node(2, () => '$-1\r\n').delayMs = 100;
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'], deadlineMs: 25 });
    const failed = assert.rejects(
      client.command(['GET', 'k']),
      /No reply (in time|before the timeout)/,
    );
    await cluster.run(200);
    await failed;
  });

  it('follows a redirect, and sends later commands directly to the leader', async () => {
    const cluster = new FakeCluster();
    const follower = cluster.node(1, follows(2));
    const leader = cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES });
    const first = watch(cluster, client, SET);
    await cluster.run(100);
    const second = watch(cluster, client, SET);
    await cluster.run(200);
    assert.deepEqual([first.result, second.result], [ok, ok]);
    assert.equal(follower.received.length, 1);
    assert.equal(leader.received.length, 2);
    assert.equal(cluster.armed, 0);
  });

  it('follows MOVED, and redirects to unknown nodes', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => '-MOVED 1234 127.0.0.1:9\r\n');
    cluster.node(9, leads);
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'] });
    const set = watch(cluster, client, SET);
    await cluster.run(100);
    assert.deepEqual(set.result, ok);
  });

  it('skips a node that is down', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads).health = 'refused';
    cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES });
    const set = watch(cluster, client, SET);
    await cluster.run(50);
    assert.deepEqual(set.result, ok);
  });

  it('skips an unreachable node within the attempt time', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads).health = 'unreachable';
    cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES, attemptMs: 100 });
    const set = watch(cluster, client, SET);
    await cluster.run(1000);
    assert.deepEqual(set.result, ok);
    assert.ok(set.atMs < 150, `${set.atMs} ms`);
  });

  it('ends within its deadline when two nodes redirect to each other', async () => {
    const cluster = new FakeCluster();
    const one = cluster.node(1, follows(2));
    const two = cluster.node(2, follows(1));
    const client = new Client(cluster, { nodes: NODES.slice(0, 2) });
    const set = watch(cluster, client, SET, { deadlineMs: 1000 });
    await cluster.run(2000);
    assert.ok(set.result instanceof UnavailableError);
    assert.match(set.result.message, /^No leader: the nodes disagree on who leads/);
    assert.ok(set.atMs <= 1001, `${set.atMs} ms`);
    assert.ok(one.received.length + two.received.length < 40, 'it backs off');
  });

  it('limits the number of new addresses that it follows', async () => {
    const cluster = new FakeCluster();
    const nodes = Array.from({ length: 100 }, (_, i) => cluster.node(i + 1, follows(i + 2)));
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'] });
    const set = watch(cluster, client, SET, { deadlineMs: 500 });
    await cluster.run(1000);
    assert.ok(set.result instanceof UnavailableError);
    assert.ok(nodes.filter(({ connections }) => connections > 0).length <= 32);
  });

  it('waits for an election', async () => {
    const cluster = new FakeCluster();
    const down = '-CLUSTERDOWN no leader\r\n';
    cluster.node(1, (args, time) => (time < 300 ? down : leads(args, time)));
    cluster.node(2, (args, time) => (time < 300 ? down : follows(1)(args, time)));
    cluster.node(3, leads).health = 'refused';
    const client = new Client(cluster, { nodes: NODES });
    const set = watch(cluster, client, SET);
    await cluster.run(2000);
    assert.deepEqual(set.result, ok);
    assert.ok(set.atMs < 700, `${set.atMs} ms`);
  });

  /** A client with a connection to node 1, which from now on waits a second before it answers. */
  async function toASlowNode(script: Script) {
    const cluster = new FakeCluster();
    const node = cluster.node(1, (args, time) =>
      args[0] === 'PING' ? '+PONG\r\n' : script(args, time),
    );
    const client = new Client(cluster, { nodes: NODES });
    watch(cluster, client, ['PING']);
    await cluster.run(100);
    node.delayMs = 1000;
    node.received.length = 0;
    return { cluster, node, client };
  }

  it('is not unknown at the deadline if the nodes could only have refused again', async () => {
    // One node of three is left. It waits a second for a leader, and then has found none.
    const sentTimes = async (deadlineMs: number) => {
      const { cluster, node, client } = await toASlowNode(() => '-CLUSTERDOWN no leader\r\n');
      const set = watch(cluster, client, SET, { deadlineMs });
      await cluster.run(100 + deadlineMs);
      assert.ok(set.result instanceof UnavailableError, String(set.result));
      assert.match(set.result.message, /^No leader: 1 of 3 nodes reachable, 2 needed/);
      assert.equal(set.atMs, 100 + deadlineMs);
      assert.equal(cluster.armed, 0);
      return node.received.filter((command) => command !== 'STATUS').length;
    };
    assert.deepEqual([await sentTimes(2000), await sentTimes(2500)], [1, 2]);
  });

  /** Three nodes that answer, but have had no leader since they were asked first. */
  async function leaderless() {
    const cluster = new FakeCluster();
    const nodes = [1, 2, 3].map((port) =>
      cluster.node(port, ([name]) => (name === 'STATUS' ? statusReply(null) : NO_LEADER)),
    );
    const client = new Client(cluster, { nodes: NODES });
    for (const node of NODES) void client.statusOf(node);
    await cluster.run(100);
    for (const node of nodes) node.delayMs = 1000;
    const sent = () =>
      nodes.flatMap(({ received }) => received.filter((text) => text !== 'STATUS'));
    return { cluster, nodes, client, sent };
  }

  it('is not unknown while all nodes are up and none leads', async () => {
    const { cluster, client, sent } = await leaderless();
    const set = watch(cluster, client, SET);
    await cluster.run(3000);
    assert.ok(set.result instanceof UnavailableError, String(set.result));
    assert.match(
      set.result.message,
      /^No leader: none was elected in time \(3 of 3 nodes reachable\)/,
    );
    assert.ok(set.atMs <= 2100, `${set.atMs} ms`);
    assert.equal(sent().length, 1, 'the second node would have held it beyond the deadline');
    assert.equal(cluster.armed, 0);
  });

  it('has no write in flight at its deadline that could only be refused', {
    skip: slow,
  }, async () => {
    for (let deadlineMs = 600; deadlineMs < 900; deadlineMs += 2) {
      const cluster = new FakeCluster();
      for (const port of [1, 2, 3]) {
        const node = cluster.node(port, ([name]) => {
          // No answer takes as long as the one before it.
          node.delayMs = 1 + ((7 * node.received.length) % 20);
          return name === 'STATUS' ? statusReply(null) : '-CLUSTERDOWN no leader\r\n';
        });
      }
      const client = new Client(cluster, { nodes: NODES, deadlineMs });
      const set = watch(cluster, client, SET);
      await cluster.run(1000);
      assert.ok(set.result instanceof UnavailableError, `${deadlineMs} ms: ${set.result}`);
    }
  });

  it('continues as soon as a node knows a leader, even shortly before the deadline', async () => {
    const { cluster, nodes, client, sent } = await leaderless();
    const set = watch(cluster, client, SET);
    await cluster.run(1700);
    assert.equal(set.result, null);
    nodes[1]!.script = follows(3);
    nodes[2]!.script = leads;
    for (const node of nodes.slice(1)) node.leader = 3;
    for (const node of nodes) node.delayMs = 1;
    await cluster.run(3000);
    assert.deepEqual(set.result, ok);
    assert.ok(set.atMs < 2000, `${set.atMs} ms`);
    assert.equal(sent().length, 3, 'the first try, the redirect, and the leader');
  });

  it('tries a node again that had no leader, once another one redirects to it', async () => {
    const { cluster, node, client } = await toASlowNode((_, time) =>
      time < 1500 ? '-CLUSTERDOWN no leader\r\n' : '+OK\r\n',
    );
    const set = watch(cluster, client, SET);
    await cluster.run(1600);
    assert.equal(set.result, null);
    node.delayMs = 1;
    cluster.node(2, follows(1)).leader = 1;
    await cluster.run(2100);
    assert.deepEqual(set.result, ok);
    assert.equal(node.received.filter((command) => command !== 'STATUS').length, 2);
  });

  it('retries commands that were certainly not applied', async () => {
    for (const error of ['TRYAGAIN overloaded', 'NOTAPPLIED a new leader', 'CLUSTERDOWN none']) {
      const cluster = new FakeCluster();
      let answers = 0;
      cluster.node(1, () => (answers++ === 0 ? `-${error}\r\n` : '+OK\r\n'));
      const client = new Client(cluster, { nodes: ['127.0.0.1:1'] });
      const set = watch(cluster, client, SET);
      await cluster.run(500);
      assert.deepEqual(set.result, ok, error);
      assert.equal(answers, 2);
    }
  });

  it('sends a command only to the given node', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => '$2\r\n{}\r\n');
    cluster.node(2, follows(1));
    cluster.node(3, leads).health = 'refused';
    const client = new Client(cluster, { nodes: NODES });
    const status = client.statusOf('127.0.0.1:1');
    const redirected = client.commandTo('127.0.0.1:2', SET).catch((error: Error) => error);
    const refused = client.statusOf('127.0.0.1:3').catch((error: Error) => error);
    await cluster.run(100);
    assert.deepEqual(await status, new Uint8Array([123, 125]));
    assert.ok((await redirected) instanceof UnavailableError);
    assert.ok((await refused) instanceof UnavailableError);
    assert.equal(cluster.armed, 0);
  });
});

describe('a shared connection', () => {
  it('gets no command that would change it for other callers', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    const client = new Client(cluster, { nodes: NODES.slice(0, 1) });
    const refused = [['MULTI'], ['watch', 'key'], ['EXEC'], ['SELECT', '1']].map((args) =>
      watch(cluster, client, args),
    );
    const select = watch(cluster, client, ['SELECT', '0']);
    await cluster.run(100);
    for (const { result } of refused) assert.ok(result instanceof ReplyError, String(result));
    assert.match((refused[0]!.result as Error).message, /^ERR MULTI needs a connection of its own/);
    assert.deepEqual(select.result, ok);
    assert.deepEqual(node.received, ['SELECT 0']);
  });
});

describe('the outcome of a command', () => {
  it('is unavailable at the deadline when nothing was sent', async () => {
    const cluster = new FakeCluster();
    const client = new Client(cluster, { nodes: NODES, deadlineMs: 300 });
    const set = watch(cluster, client, SET);
    await cluster.run(1000);
    assert.ok(set.result instanceof UnavailableError);
    assert.match(set.result.message, /refused/);
    assert.equal(set.atMs, 300);
    assert.equal(cluster.armed, 0);
  });

  it('is unavailable if no node has room for another client, or none is a node of DKVS', async () => {
    const greetings = [
      ['-ERR max number of clients reached\r\n', 'too many clients'],
      ['HTTP/1.1 400 Bad Request\r\n\r\n', 'not a DKVS client port'],
    ] as const;
    for (const [greeting, error] of greetings) {
      const cluster = new FakeCluster();
      // It closes the connection: a write would be lost.
      const node = cluster.node(1, () => reset);
      node.greeting = greeting;
      const client = new Client(cluster, { nodes: NODES.slice(0, 1), deadlineMs: 300 });
      const set = watch(cluster, client, SET);
      await cluster.run(1000);
      assert.ok(set.result instanceof UnavailableError, String(set.result));
      const message = `No node reachable (127.0.0.1:1: ${error}). Nothing was written.`;
      assert.equal(set.result.message, message);
      assert.deepEqual(node.received, []);
    }
  });

  it('is unknown if the connection is lost after a write, which is never retried', async () => {
    const cluster = new FakeCluster();
    const nodes = [cluster.node(1, () => reset), cluster.node(2, leads), cluster.node(3, leads)];
    for (const args of [SET, ['DEL', 'k'], ['INCR', 'k'], ['incrby', 'k', '2'], ['EVIL', 'x']]) {
      const before = nodes.flatMap((node) => node.received).length;
      const write = watch(cluster, new Client(cluster, { nodes: NODES }), args);
      await cluster.run(cluster.now() + 3000);
      assert.ok(write.result instanceof UnknownOutcomeError, args.join(' '));
      assert.equal(nodes.flatMap((node) => node.received).length, before + 1);
    }
  });

  it('is unknown if the node answers so, or is silent until the deadline', async () => {
    for (const answer of [() => '-UNKNOWN deadline\r\n', () => silence] as Script[]) {
      const cluster = new FakeCluster();
      const node = cluster.node(1, answer);
      const other = cluster.node(2, leads);
      const client = new Client(cluster, { nodes: NODES, deadlineMs: 900, attemptMs: 100 });
      const set = watch(cluster, client, SET);
      await cluster.run(2000);
      assert.ok(set.result instanceof UnknownOutcomeError);
      assert.ok(set.atMs <= 900);
      const received = [...node.received, ...other.received].filter((text) => text !== 'STATUS');
      assert.equal(received.length, 1);
    }
  });

  it('is the reply if it comes before the deadline, however late', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads).delayMs = 700;
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'], attemptMs: 1000 });
    const set = watch(cluster, client, SET);
    await cluster.run(3000);
    assert.deepEqual(set.result, ok);
  });

  it('is a reply for a read whose connection is lost, because another node is tried', async () => {
    for (const read of [GET, ['EXISTS', 'k'], ['get', 'k']]) {
      const cluster = new FakeCluster();
      cluster.node(1, () => reset);
      cluster.node(2, leads);
      const client = new Client(cluster, { nodes: NODES });
      const get = watch(cluster, client, read);
      await cluster.run(500);
      assert.ok(get.result !== null && 'kind' in get.result, read.join(' '));
    }
  });

  it('is the error of the reply when the command is refused, at once', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => '-ERR value is not an integer or out of range\r\n');
    const client = new Client(cluster, { nodes: NODES });
    const incr = watch(cluster, client, ['INCR', 'k']);
    await cluster.run(100);
    assert.ok(incr.result instanceof ReplyError);
    assert.equal(incr.result.replyCode, 'ERR');
    assert.equal(incr.result.code, 'REPLY');
    assert.ok(incr.atMs < 20);
  });

  it('is unknown for a write if the node sends a malformed reply; a read is retried', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => 'HTTP/1.1 400 Bad Request\r\n');
    cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES });
    const set = watch(cluster, client, SET);
    await cluster.run(100);
    const get = watch(cluster, new Client(cluster, { nodes: NODES }), GET);
    await cluster.run(200);
    assert.ok(set.result instanceof UnknownOutcomeError);
    assert.deepEqual(get.result, { kind: 'bulk', bytes: bytesOf('v') });
  });
});

describe('a frozen node', () => {
  it('gets no write from a new client, because it has not answered the greeting', async () => {
    const cluster = new FakeCluster();
    const stopped = cluster.node(1, leads);
    stopped.health = 'frozen';
    cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES });
    const set = watch(cluster, client, SET);
    await cluster.run(3000);
    assert.deepEqual(set.result, ok);
    assert.ok(set.atMs < 450, `${set.atMs} ms`);
    assert.deepEqual(stopped.received, []);
  });

  it('delays a read by one attempt, and its late reply is not mistaken for another one', async () => {
    const cluster = new FakeCluster();
    const leader = cluster.node(1, () => '$3\r\nold\r\n');
    cluster.node(2, () => '$3\r\nnew\r\n');
    const client = new Client(cluster, { nodes: NODES });
    watch(cluster, client, GET);
    await cluster.run(50);
    leader.health = 'frozen';
    const get = watch(cluster, client, GET);
    await cluster.run(700);
    assert.deepEqual(get.result, { kind: 'bulk', bytes: bytesOf('new') });
    assert.ok(get.atMs < 50 + 400 + 20);
    leader.health = 'up';
    leader.script = leads;
    await cluster.run(800);
    const again = await runTo(cluster, client.commandTo('127.0.0.1:1', GET), 900);
    assert.deepEqual(again, { kind: 'bulk', bytes: bytesOf('v') });
  });

  it('gets no further writes while it is silent, so they are unavailable, not unknown', async () => {
    const cluster = new FakeCluster();
    const leader = cluster.node(1, leads);
    cluster.node(2, follows(1));
    const client = new Client(cluster, { nodes: NODES.slice(0, 2), deadlineMs: 800 });
    watch(cluster, client, SET);
    await cluster.run(50);
    leader.health = 'frozen';
    const first = watch(cluster, client, SET);
    await cluster.run(600);
    const second = watch(cluster, client, SET);
    await cluster.run(3000);
    assert.ok(first.result instanceof UnknownOutcomeError);
    assert.ok(second.result instanceof UnavailableError);
    assert.equal(leader.received.length, 2);
  });

  /** A write that the leader has got and doesn't answer, and a second node that says it is `role`. */
  async function unanswered(role: string, prepare: (leader: FakeNode) => void) {
    const cluster = new FakeCluster();
    const leader = cluster.node(1, leads);
    cluster.node(2, leads).leader = role === 'leader' ? 2 : 1;
    const client = new Client(cluster, { nodes: NODES.slice(0, 2) });
    watch(cluster, client, SET);
    await cluster.run(50);
    prepare(leader);
    const set = watch(cluster, client, SET);
    await cluster.run(3000);
    client.close();
    await cluster.run(3100);
    assert.equal(cluster.armed, 0);
    return set;
  }
  const freeze = (leader: FakeNode) => {
    leader.health = 'frozen';
  };

  it('does not delay a write until its deadline once another node leads', async () => {
    const set = await unanswered('leader', freeze);
    assert.ok(set.result instanceof UnknownOutcomeError, String(set.result));
    assert.match(
      set.result.message,
      /^127.0.0.1:1: it does not answer, and 127.0.0.1:2 leads now$/,
    );
    assert.ok(set.atMs < 50 + 800, `${set.atMs} ms`);
  });

  it('keeps its write while no other node leads', async () => {
    const set = await unanswered('follower', freeze);
    assert.ok(set.result instanceof UnknownOutcomeError, String(set.result));
    assert.equal(set.atMs, 2050);
  });

  it('keeps its write if it is only slow', async () => {
    const set = await unanswered('leader', (leader) => {
      leader.delayMs = 1500;
    });
    assert.deepEqual(set.result, ok);
  });

  it('gets a new connection if the old one stays silent', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'] });
    watch(cluster, client, SET);
    await cluster.run(50);
    for (const stream of node.streams) stream.deaf = true;
    const lost = watch(cluster, client, SET);
    await cluster.run(600);
    const healed = watch(cluster, client, SET);
    await cluster.run(4000);
    assert.ok(lost.result instanceof UnknownOutcomeError);
    assert.deepEqual(healed.result, ok);
    assert.equal(node.connections, 2);
    assert.equal(node.streams.size, 1, 'the old connection is closed once no command waits on it');
    assert.equal(cluster.armed, 0);
  });

  it('can still answer reads late if it is only slow', async () => {
    const cluster = new FakeCluster();
    const slow = cluster.node(1, leads);
    cluster.node(2, follows(1));
    const client = new Client(cluster, { nodes: NODES.slice(0, 2) });
    watch(cluster, client, SET);
    await cluster.run(50);
    slow.delayMs = 1000;
    const get = watch(cluster, client, GET);
    await cluster.run(3000);
    assert.deepEqual(get.result, { kind: 'bulk', bytes: bytesOf('v') });
    assert.equal(get.atMs, 1050);
    assert.equal(slow.received.filter((command) => command === 'GET k').length, 1);
  });
});

describe('a read that is in flight to two nodes', () => {
  const ends: [string, ReturnType<Script>][] = [
    ['a reset', reset],
    ['a redirect', '-REDIRECT 127.0.0.1:3\r\n'],
    ['an unknown', '-UNKNOWN deadline\r\n'],
  ];
  for (const [end, answer] of ends) {
    it(`continues at the second node when the first ends in ${end}`, async () => {
      const cluster = new FakeCluster();
      const older = cluster.node(1, ([name]) => (name === 'PING' ? '+PONG\r\n' : answer));
      const younger = cluster.node(2, leads);
      const third = cluster.node(3, leads);
      const client = new Client(cluster, { nodes: NODES });
      await runTo(cluster, client.commandTo('127.0.0.1:1', ['PING']), 20);
      older.delayMs = 500;
      younger.delayMs = 150;
      const get = watch(cluster, client, GET);
      await cluster.run(2000);
      assert.deepEqual(get.result, { kind: 'bulk', bytes: bytesOf('v') });
      assert.deepEqual(third.received, []);
    });
  }

  it('is not sent twice to a busy node', async () => {
    const cluster = new FakeCluster();
    const slow = cluster.node(1, leads);
    cluster.node(2, follows(1));
    const client = new Client(cluster, { nodes: NODES.slice(0, 2) });
    watch(cluster, client, SET);
    await cluster.run(50);
    // Answers to the SETs come until just before the read is given another chance elsewhere.
    slow.delayMs = 390;
    for (let at = 100; at <= 400; at += 50) {
      watch(cluster, client, SET);
      await cluster.run(at);
    }
    slow.delayMs = 1000;
    const get = watch(cluster, client, GET);
    await cluster.run(1700);
    assert.deepEqual(get.result, { kind: 'bulk', bytes: bytesOf('v') });
    assert.equal(slow.received.filter((command) => command === 'GET k').length, 1);
    client.close();
  });
});

describe('pipelining', () => {
  it('keeps the order, with one connection and one write for each turn', {
    skip: slow,
  }, async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, (args) => `$${args[1]!.length}\r\n${args[1]}\r\n`);
    const client = new Client(cluster, { nodes: ['127.0.0.1:1'] });
    watch(cluster, client, GET);
    await cluster.run(10);
    const stream = [...node.streams][0]!;
    const writesBefore = stream.writes;
    const gets = Array.from({ length: 1000 }, (_, i) => watch(cluster, client, ['GET', `k${i}`]));
    await cluster.run(100);
    gets.forEach(({ result }, i) => {
      assert.deepEqual(result, { kind: 'bulk', bytes: bytesOf(`k${i}`) });
    });
    assert.equal(node.connections, 1);
    assert.equal(stream.writes, writesBefore + 1);
  });

  it('finds the leader once for a burst on a new client', { skip: slow }, async () => {
    const cluster = new FakeCluster();
    const followers = [cluster.node(1, follows(3)), cluster.node(2, follows(3))];
    const leader = cluster.node(3, leads);
    const client = new Client(cluster, { nodes: NODES });
    const burst = Array.from({ length: 5000 }, () => watch(cluster, client, SET));
    await cluster.run(200);
    assert.ok(burst.every(({ result }) => result !== null && 'kind' in result));
    assert.equal(leader.received.length, 5000);
    const asked = followers.reduce((sum, { received }) => sum + received.length, 0);
    assert.ok(asked <= 100, `${asked} commands reached a follower`);
    assert.equal(cluster.armed, 0);
  });

  it('tries every node for a burst if the first is frozen', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads).health = 'frozen';
    const leader = cluster.node(2, leads);
    const client = new Client(cluster, { nodes: NODES });
    const burst = Array.from({ length: 500 }, () => watch(cluster, client, SET));
    await cluster.run(1000);
    assert.ok(burst.every(({ result }) => result !== null && 'kind' in result));
    assert.equal(leader.received.length, 500);
  });

  it('keeps commands that the network has no room for, and sends each to one node', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    const client = new Client(cluster, { nodes: NODES });
    watch(cluster, client, SET);
    await cluster.run(50);
    const other = cluster.node(2, ([name], time) =>
      name === 'STATUS' ? statusReply(null) : leads([name!], time),
    );
    const stream = [...node.streams][0]!;
    node.health = 'frozen';
    watch(cluster, client, ['SET', 'sent', 'v']);
    await cluster.run(51);
    stream.bufferedBytes = 2 * 1024 * 1024;
    const kept = watch(cluster, client, ['SET', 'kept', 'v']);
    await cluster.run(900);
    assert.deepEqual(kept.result, ok);
    node.health = 'up';
    stream.drain();
    await cluster.run(3000);
    assert.ok(other.received.includes('SET kept v'));
    assert.ok(!node.received.includes('SET kept v'));

    const streams = [...node.streams, ...other.streams];
    for (const each of streams) each.bufferedBytes = 2 * 1024 * 1024;
    const waiting = watch(cluster, client, ['SET', 'late', 'v']);
    await cluster.run(3100);
    assert.equal(waiting.result, null);
    for (const each of streams) each.drain();
    await cluster.run(3200);
    assert.deepEqual(waiting.result, ok);
  });

  it('refuses commands above its limit', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => silence);
    const client = new Client(cluster, { nodes: NODES, pendingMax: 2, deadlineMs: 100 });
    const all = [SET, SET, SET].map((args) => watch(cluster, client, args));
    await cluster.run(5);
    assert.deepEqual(
      all.map(({ result }) => result?.constructor.name),
      [undefined, undefined, 'UnavailableError'],
    );
    await cluster.run(1000);
  });
});

describe('a client with a limit in bytes', () => {
  it('refuses commands above it, and takes others when there is room', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads);
    const client = new Client(cluster, { nodes: NODES, pendingBytesMax: 10_000 });
    const large = ['SET', 'k', 'v'.repeat(10_000)];
    const all = [large, SET].map((args) => watch(cluster, client, args));
    await cluster.run(50);
    assert.deepEqual(all[0]!.result, ok);
    assert.ok(all[1]!.result instanceof UnavailableError);
    const later = watch(cluster, client, SET);
    await cluster.run(100);
    assert.deepEqual(later.result, ok);
  });
});

describe('the end of a command', () => {
  it('is the reason of the signal if nothing can have been applied', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads).health = 'unreachable';
    const client = new Client(cluster, { nodes: NODES });
    const abort = new AbortController();
    const set = watch(cluster, client, SET, { signal: abort.signal });
    await cluster.run(50);
    abort.abort(new Error('enough'));
    await cluster.run(51);
    assert.equal((set.result as Error).message, 'enough');
    const late = watch(cluster, client, SET, { signal: abort.signal });
    await cluster.run(52);
    assert.equal((late.result as Error).message, 'enough');
  });

  it('removes its listener from the signal', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, leads);
    const listeners = new Set<() => void>();
    const signal = {
      aborted: false,
      reason: null,
      addEventListener: (_: 'abort', listener: () => void) => void listeners.add(listener),
      removeEventListener: (_: 'abort', listener: () => void) => void listeners.delete(listener),
    };
    const client = new Client(cluster, { nodes: NODES });
    for (let i = 0; i < 10; i++) watch(cluster, client, SET, { signal });
    assert.equal(listeners.size, 1);
    await cluster.run(50);
    assert.equal(listeners.size, 0);
  });

  it('is unknown if a write is aborted after it was sent', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => silence);
    const client = new Client(cluster, { nodes: NODES });
    const abort = new AbortController();
    const set = watch(cluster, client, SET, { signal: abort.signal });
    const get = watch(cluster, client, GET, { signal: abort.signal });
    await cluster.run(50);
    abort.abort(new Error('enough'));
    await cluster.run(60);
    assert.ok(set.result instanceof UnknownOutcomeError);
    assert.equal((get.result as Error).message, 'enough');
  });

  it('comes with `close`, as unavailable or unknown, and closes all connections', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, () => silence);
    const client = new Client(cluster, { nodes: NODES });
    const set = watch(cluster, client, SET);
    const get = watch(cluster, client, GET);
    await cluster.run(50);
    await client[Symbol.asyncDispose]();
    const late = watch(cluster, client, SET);
    await cluster.run(100);
    assert.ok(set.result instanceof UnknownOutcomeError);
    assert.ok(get.result instanceof UnavailableError);
    assert.ok(late.result instanceof UnavailableError);
    assert.equal(node.streams.size, 0);
    assert.equal(cluster.armed, 0);
  });

  it('is a usage error for invalid arguments', async () => {
    const cluster = new FakeCluster();
    const client = new Client(cluster, { nodes: NODES });
    const setsUp = [['QUIT'], ['HELLO', '3'], ['reset'], ['client', 'REPLY', 'off']];
    for (const args of [[], [''], ...setsUp, [new Uint8Array(2)]]) {
      await assert.rejects(client.command(args), UsageError);
    }
    await assert.rejects(client.command(SET, { deadlineMs: 0 }), UsageError);
    assert.throws(() => new Client(cluster, { nodes: [] }), UsageError);
    assert.throws(() => new Client(cluster, { nodes: ['localhost'] }), UsageError);
  });
});

async function runTo<T>(cluster: FakeCluster, promise: Promise<T>, untilMs: number): Promise<T> {
  await cluster.run(untilMs);
  return promise;
}
