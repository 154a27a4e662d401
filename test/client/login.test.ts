import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { inspect } from 'node:util';
import { connect, UsageError } from '../../src/api/client.ts';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import { ReplyError, UnavailableError, UnknownOutcomeError } from '../../src/client/errors.ts';
import type { Transport } from '../../src/client/transport.ts';
import { slow } from '../amount.ts';
import { FakeServer } from '../cli/fake-server.ts';
import { until } from '../until.ts';
import { FakeCluster, follows, leads, reset, type Script, silence } from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];
const WRONG = 'WRONGPASS invalid username-password pair or user is disabled.';
const SET = ['SET', 'k', 'v'];
const GET = ['GET', 'k'];

/** A transport that logs in as `app`. */
const asApp = (cluster: FakeCluster, password: string): Transport => ({
  network: cluster,
  clock: cluster,
  random: () => 0.5,
  login: { user: 'app', password },
});

/** A node with users, which knows this password of `app`. */
const knows = (password: string, script: Script): Script => {
  return (args, time) => {
    if (args[0] === 'PING') return '-NOAUTH Authentication required.\r\n';
    if (args[0] !== 'AUTH') return script(args, time);
    return args.join(' ') === `AUTH app ${password}` ? '+OK\r\n' : `-${WRONG}\r\n`;
  };
};

interface Ended {
  result: unknown;
  atMs: number;
}

/** Sends a command, and says later how and when it ended. */
function send(cluster: FakeCluster, client: Client, args: readonly string[]): Ended {
  const ended: Ended = { result: null, atMs: -1 };
  const end = (result: unknown) => {
    ended.result = result;
    ended.atMs = cluster.now();
  };
  client.command(args).then(end, end);
  return ended;
}

const ok = { kind: 'simple', text: 'OK' };

describe('a client with a user', () => {
  const clientOf = (cluster: FakeCluster, password: string, options?: Partial<ClientOptions>) =>
    new Client(asApp(cluster, password), { nodes: NODES, ...options });

  it('logs in first on every connection, also on a new one', async () => {
    const cluster = new FakeCluster();
    const follower = cluster.node(1, knows('pw', follows(2)));
    const leader = cluster.node(2, knows('pw', leads));
    const client = clientOf(cluster, 'pw');
    const first = send(cluster, client, SET);
    await cluster.run(100);
    assert.deepEqual(first.result, ok);
    for (const node of [follower, leader]) {
      assert.deepEqual(node.received, ['PING', 'AUTH app pw', 'SET k v']);
    }
    for (const stream of leader.streams) stream.close('reset');
    const second = send(cluster, client, SET);
    await cluster.run(200);
    assert.deepEqual(second.result, ok);
    assert.equal(leader.connections, 2);
    assert.deepEqual(leader.received.slice(3), ['PING', 'AUTH app pw', 'SET k v']);
  });

  it('sends nothing more than before without one', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    send(cluster, new Client(cluster, { nodes: NODES }), SET);
    await cluster.run(100);
    assert.deepEqual(node.received, ['SET k v']);
  });

  it('soon learns that the password is wrong, and tries again for the next command', async () => {
    const cluster = new FakeCluster();
    const nodes = [1, 2, 3].map((port) => cluster.node(port, knows('pw', leads)));
    const client = clientOf(cluster, 'old');
    const commands = [send(cluster, client, SET), send(cluster, client, GET)];
    await cluster.run(100);
    for (const { result, atMs } of commands) {
      assert.ok(result instanceof ReplyError);
      assert.equal(result.message, WRONG);
      assert.ok(atMs < 50, `${atMs} ms`);
    }
    for (const node of nodes) {
      assert.ok(node.received.every((command) => /^(PING|AUTH)/.test(command)));
      node.script = knows('old', leads);
    }
    const next = send(cluster, client, SET);
    await cluster.run(200);
    assert.deepEqual(next.result, ok);
    assert.equal(cluster.armed, 0);
  });

  it('asks another node if one may not know the password yet', async () => {
    for (const refusal of ['CLUSTERDOWN no leader', 'TRYAGAIN n1 is catching up']) {
      const cluster = new FakeCluster();
      cluster.node(1, ([name]) => (name === 'AUTH' ? `-${refusal}\r\n` : leads([name!], 0)));
      const leader = cluster.node(2, knows('pw', leads));
      const client = clientOf(cluster, 'pw');
      const set = send(cluster, client, SET);
      await cluster.run(100);
      assert.deepEqual(set.result, ok, refusal);
      assert.equal(leader.received.at(-1), 'SET k v');
    }
  });

  it('waits for a leader if no node can check the password without one', async () => {
    const cluster = new FakeCluster();
    const refuses: Script = ([name]) =>
      name === 'AUTH' ? '-CLUSTERDOWN n1 knows of no leader; nothing was applied\r\n' : '+OK\r\n';
    const nodes = [1, 2, 3].map((port) => cluster.node(port, refuses));
    const client = clientOf(cluster, 'pw');
    const first = send(cluster, client, SET);
    await cluster.run(2100);
    assert.ok(first.result instanceof UnavailableError);
    assert.match(first.result.message, /^No leader: .* Nothing was written\.$/);
    const second = send(cluster, client, SET);
    await cluster.run(3000);
    for (const node of nodes) node.script = knows('pw', leads);
    await cluster.run(3500);
    assert.deepEqual(second.result, ok);
  });

  it('gives a node that is alive the time to check the password', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    node.script = (args, time) => {
      node.delayMs = args[0] === 'PING' ? 700 : 1; // for the next command, AUTH
      return leads(args, time);
    };
    const other = cluster.node(2, leads);
    const set = send(cluster, clientOf(cluster, 'pw'), SET);
    await cluster.run(1000);
    assert.deepEqual(set.result, ok);
    assert.deepEqual([node.connections, other.connections], [1, 0]);
  });

  it('says that the login is pending if the deadline comes first', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, (args, time) => {
      node.delayMs = args[0] === 'PING' ? 900 : 1; // for the next command, AUTH
      return leads(args, time);
    });
    const failure = clientOf(cluster, 'pw').command(SET, { deadlineMs: 500 }).catch(String);
    await cluster.run(600);
    assert.match(String(await failure), /hasn't answered the login yet/);
  });

  it('leaves a node that stops while it checks the password', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, ([name]) => (name === 'PING' ? '+PONG\r\n' : silence));
    cluster.node(2, knows('pw', leads));
    const set = send(cluster, clientOf(cluster, 'pw'), SET);
    await cluster.run(2000);
    assert.deepEqual(set.result, ok);
    assert.ok(set.atMs < 1500, `${set.atMs} ms`);
  });

  it('needs no right to STATUS to find the successor of a leader that hangs', async () => {
    const cluster = new FakeCluster();
    const node = (port: number) =>
      cluster.node(port, (args, time) => {
        if (args[0] === 'STATUS') return '-NOPERM\r\n';
        return knows('pw', leads)(args, time);
      });
    const [first, second] = [node(1), node(2)];
    const client = clientOf(cluster, 'pw');
    send(cluster, client, SET);
    await cluster.run(100);
    first!.delayMs = 1000;
    const set = send(cluster, client, SET);
    await cluster.run(110);
    first!.health = 'frozen';
    second!.leader = 2;
    await cluster.run(3000);
    assert.ok(set.result instanceof UnknownOutcomeError, String(set.result));
    assert.ok(set.atMs < 1500, `${set.atMs} ms`);
  });

  it('never calls a write refused that may have been applied', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, leads);
    let hasSet = false;
    node.script = (args, time) => {
      if (args.join(' ') === 'ONCE OPEN') return '$2\r\nid\r\n';
      if (args[0] === 'AUTH' && hasSet) return `-${WRONG}\r\n`;
      hasSet ||= args.includes('SET');
      return args.includes('SET') ? reset : leads(args, time);
    };
    const client = clientOf(cluster, 'pw', { nodes: NODES.slice(0, 1), exactlyOnce: true });
    const set = send(cluster, client, SET);
    await cluster.run(3000);
    assert.ok(set.result instanceof UnknownOutcomeError, String(set.result));
  });

  it('follows changes, or says at once that the password is wrong', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, knows('pw', leads));
    cluster.node(2, knows('pw', leads)).health = 'refused';
    const end = async (password: string) => {
      const client = clientOf(cluster, password);
      const next = client.changes('', { from: 1 }).next();
      const ended = next.then(String, (error: Error) => error.message);
      await cluster.run(cluster.now() + 500);
      client.close();
      await cluster.run(cluster.now() + 500);
      return await ended;
    };
    assert.equal(await end('old'), WRONG);
    assert.match(await end('pw'), /CHANGES answered simple/);
  });
});

describe('a password', () => {
  it('never appears in what a program prints', { skip: slow }, async () => {
    const server = await FakeServer.listen(([name]) => (name === 'PING' ? '+PONG\r\n' : null));
    const client = connect([server.address], { user: 'app', password: 'hunter2' });
    const pending = client.command(GET).catch((error) => inspect(error, { depth: 9 }));
    await until(
      () => server.received.some(([name]) => name === 'AUTH'),
      () => 'a login',
    );
    for (const options of [{}, { depth: 20 }, { depth: 20, showHidden: true, getters: true }]) {
      const shown = inspect(client, options);
      assert.doesNotMatch(shown, /hunter2|104, 117, 110, 116|68 75 6e 74/);
    }
    assert.doesNotMatch(JSON.stringify(client.transport.login), /hunter2/);
    client.close();
    assert.doesNotMatch(String(await pending), /hunter2/);
    await server.close();
  });

  it('is removed from the error of a server that repeats the arguments', async () => {
    const cluster = new FakeCluster();
    const text = "ERR unknown command 'AUTH', with args beginning with: 'app' 'hunter2' ";
    for (const port of [1, 2, 3]) cluster.node(port, () => `-${text}\r\n`);
    const client = new Client(asApp(cluster, 'hunter2'), { nodes: NODES });
    const set = send(cluster, client, SET);
    await cluster.run(100);
    assert.ok(set.result instanceof ReplyError);
    assert.equal(set.result.message, "ERR unknown command 'AUTH'");
  });

  // These clients send no command, so they don't connect.
  it('is needed for a user, and belongs to `default` without one', () => {
    assert.throws(() => connect(NODES, { user: 'app' }), UsageError);
    assert.equal(connect(NODES, { password: 'pw' }).transport.login?.user, 'default');
    assert.equal(connect(NODES).transport.login ?? null, null);
  });
});
