import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectTcp, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { SlowRelay } from '../../../bench/servers/slow-relay.ts';
import { connect } from '../../../src/api/index.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { APP_RULES, production } from '../profile.ts';
import type { Program } from '../program.ts';
import { RawLink } from '../raw-link.ts';
import { startGateway } from './gateway-program.ts';

const host = '127.0.0.1';
const TLS_HANDSHAKE = 0x16;

/** Stands for the network: all connections to the members' addresses pass it, and it records them. */
class Wiretap extends SlowRelay {
  /** The bytes that each dialer has sent. */
  readonly sent: Buffer[][] = [];
  private readonly listeners: Server[] = [];
  private readonly open: Socket[] = [];

  override async forward(port: number, targetPort: number): Promise<void> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connectTcp({ host, port: targetPort, noDelay: true });
      const chunks: Buffer[] = [];
      this.sent.push(chunks);
      near.on('data', (chunk: Buffer) => chunks.push(chunk));
      near.pipe(far).pipe(near);
      for (const socket of [near, far]) socket.on('error', () => [near.destroy(), far.destroy()]);
      this.open.push(near, far);
    });
    this.listeners.push(server);
    await once(server.listen(port, host), 'listening');
  }

  override close(): void {
    for (const server of this.listeners) server.close();
    for (const socket of this.open) socket.destroy();
  }

  /** What was sent without TLS since the last call. */
  takeClearText(): string {
    const streams = this.sent.splice(0).map((chunks) => Buffer.concat(chunks));
    return streams.filter((bytes) => bytes[0] !== TLS_HANDSHAKE).join('');
  }
}

describe("in Production's layout, with the URL of the local gateway", () => {
  const wiretap = new Wiretap();
  const { admin, app } = production().logins!;
  let cluster: Cluster;
  let gateway: Program;
  const url = (user: 'admin' | 'app') => `${cluster.atGateway(user).url}`;
  const dkvs = async (user: 'admin' | 'app', line: string, expectedCode = 0) => {
    const argv = [...line.split(' '), '--connect', url(user), '--timeout', '60s'];
    return (await runDkvs(argv, { expectedCode })).out;
  };

  before(async () => {
    cluster = await Cluster.start({ profile: production(), relay: wiretap });
    // The gateway knows one member, and has no Redis client whose login would reveal the others.
    const first = cluster.addresses.slice(0, 1);
    gateway = await startGateway(first, cluster.gatewayPort, production().gatewayFlags);
    assert.ok(wiretap.sent.length > 0);
  });
  after(async () => {
    await gateway.end('SIGKILL');
    await cluster.close();
  });

  it('dkvs status shows all members as they are', async () => {
    const out = await dkvs('admin', 'status');
    assert.equal(out.match(/^n\d .* (leader|follower) /gm)?.length, 3, out);
    assert.doesNotMatch(out, /unreachable|answers at/);
    assert.equal(wiretap.takeClearText(), '');
  });

  it("dkvs top measures the leader's load", async () => {
    const link = new RawLink(await cluster.atGateway().dial());
    let isOver = false;
    const load = (async () => {
      while (!isOver) await link.askText(['INCR', 'hot']);
    })();
    const out = await dkvs('admin', 'top --seconds 1 --json').finally(() => (isOver = true));
    await load;
    link.close();
    const { keys, nodes } = JSON.parse(out);
    assert.deepEqual(
      nodes.map(({ error }: { error: unknown }) => error),
      [null, null, null],
    );
    assert.equal(keys[0].key, 'hot');
    assert.equal(wiretap.takeClearText(), '');
  });

  it('the other commands work', async () => {
    await dkvs('app', 'set key value');
    assert.equal(await dkvs('app', 'get key --reads index'), 'value\n');
    const file = (name: string) => join(cluster.directory, name);
    for (const line of ['member list', 'client list', 'slowlog get', 'transfer', 'explain get key'])
      await dkvs('admin', line);
    await dkvs('admin', `backup ${file('a.backup')}`);
    await dkvs('admin', `export ${file('a.jsonl')}`);
    await dkvs('admin', `import ${file('a.jsonl')}`);
    assert.equal(wiretap.takeClearText(), '');
  });

  it('the library works, also through the failure of each node', async (t) => {
    const db = connect(url('app'), { timeout: '120s' });
    t.after(() => db.close());
    const changes = (await db.changes('count'))[Symbol.asyncIterator]();
    for (const [i, name] of cluster.names.entries()) {
      await cluster.kill(name);
      assert.equal(await db.increment('count'), i + 1);
      assert.equal((await changes.next()).value?.value, `${i + 1}`);
      const { out } = await runDkvs(['status', '--connect', url('admin')]);
      assert.match(out, new RegExp(`^${name} .* unreachable`, 'm'));
      await cluster.start(name);
      await cluster.caughtUp();
    }
    assert.equal(wiretap.takeClearText(), '');
  });

  it('a client that dials a node without TLS finds that out before it sends its password', async () => {
    // The client takes this spelling of 127.0.0.1 for a network address.
    const node = `127.1:${cluster.member('n1').port}`;
    for (const { password, username } of [admin, app]) {
      const argv = ['get', 'key', '--connect', `redis://${username}:${password}@${node}`];
      assert.match((await runDkvs(argv)).err, /only accepts connections with TLS/);
    }
    const db = connect(node, { user: app.username, password: app.password, timeout: '1s' });
    await assert.rejects(db.get('key'), /only accepts connections with TLS/);
    db.close();
    const text = await until(
      () => wiretap.takeClearText() || null,
      () => 'the connection',
    );
    assert.match(text, /^(\*6\r\n\$6\r\nCLIENT\r\n\$4\r\nCAPA\r\n(\$\d\r\n[a-z]+\r\n){4})+$/);
  });

  it('a program that has only a password gets the permissions of app', async () => {
    const hint = await cluster.ask(await cluster.leader(), 'CONFIG', 'SET', 'requirepass', 'x');
    const [, rules] = /dkvs (acl setuser default .*)$/.exec(hint.text)!;
    await dkvs('admin', rules!.replaceAll("'", ''));
    const link = new RawLink(cluster.atGateway().open());
    const requests = ['GET key', 'AUTH PASSWORD', 'GET key', 'ACL USERS', 'FLUSHDB'];
    const replies = await link.ask(requests.map((line) => line.split(' ')));
    link.close();
    assert.match(replies.join(''), /^-NOAUTH .*\+OK\r\n\$5\r\nvalue\r\n-NOPERM .*-NOPERM /s);
    assert.ok(rules!.replaceAll("'", '').endsWith(APP_RULES));
  });
});
