import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { Client, type ClientOptions, type StaleReply } from '../../src/client/client.ts';
import { ReplyError, UnavailableError, UsageError } from '../../src/client/errors.ts';
import type { RespValue } from '../../src/protocol/resp/reply-reader.ts';
import { FakeCluster, follows, leads, type Script, silence } from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];
const GET = ['GET', 'k'];

/** A node that answers reads of every level from its own state. */
const reads =
  (value: string, other: Script = leads): Script =>
  (args, time) => {
    if (args[0] !== 'READS') return other(args, time);
    const reply = `$${value.length}\r\n${value}\r\n`;
    return args[1] === 'stale' ? `*2\r\n${reply}:12\r\n` : reply;
  };

const textOf = (value: RespValue) => (value.kind === 'bulk' ? byteString(value.bytes) : value.kind);

class Reader {
  readonly cluster = new FakeCluster();
  readonly nodes = [
    this.cluster.node(1, reads('one')),
    this.cluster.node(2, reads('two', follows(1))),
    this.cluster.node(3, reads('three', follows(1))),
  ] as const;
  private opened: Client | null = null;
  private readonly options: Partial<ClientOptions>;

  constructor(options: Partial<ClientOptions> = { reads: 'index' }) {
    this.options = options;
  }

  get client(): Client {
    this.opened ??= new Client(this.cluster, { nodes: NODES, ...this.options });
    return this.opened;
  }

  /** Sends one command, and lets `forMs` pass. */
  async get<T = string>(
    ask: (client: Client) => Promise<T> = (client) =>
      client.command(GET).then(textOf) as Promise<T>,
    forMs = 20,
  ): Promise<T | Error | 'nothing'> {
    let outcome: T | Error | 'nothing' = 'nothing';
    ask(this.client).then(
      (value) => {
        outcome = value;
      },
      (error: Error) => {
        outcome = error;
      },
    );
    await this.cluster.run(this.cluster.now() + forMs);
    return outcome;
  }

  async several(count: number): Promise<readonly unknown[]> {
    const values: unknown[] = [];
    for (let i = 0; i < count; i++) values.push(await this.get());
    return values;
  }
}

describe('reads that any node can answer', () => {
  it('take turns among the nodes', async () => {
    const reader = new Reader();
    await reader.get(); // connects
    const values = await reader.several(6);
    assert.deepEqual(new Set(values.slice(0, 3)), new Set(['one', 'two', 'three']));
    assert.deepEqual(values.slice(0, 3), values.slice(3));
    assert.ok(reader.nodes[1].received.includes('READS index GET k'));
  });

  it('leave writes and other commands as they are', async () => {
    const reader = new Reader();
    await reader.several(4);
    for (const node of reader.nodes) node.received.length = 0;
    const set = await reader.get((client) => client.command(['SET', 'k', 'v']));
    assert.deepEqual(set, { kind: 'simple', text: 'OK' });
    assert.ok(reader.nodes[0].received.includes('SET k v'));
  });

  it('are chosen for each command, too', async () => {
    const reader = new Reader({});
    assert.equal(await reader.get(), 'v');
    const index = (client: Client) => client.command(GET, { reads: 'index' }).then(textOf);
    assert.notEqual(await reader.get(index), 'v');
    const log = (client: Client) => client.command(GET, { reads: 'log' }).then(textOf);
    assert.equal(await reader.get(log), 'one', 'the leader answers');
    assert.equal(reader.nodes[0].received.at(-1), 'READS log GET k');
  });

  it('avoid a node that is down, and try it again when it is back', async () => {
    const reader = new Reader();
    await reader.several(4);
    const [, two] = reader.nodes;
    two.health = 'refused';
    for (const stream of two.streams) stream.close('reset');
    const without = await reader.several(60);
    assert.deepEqual(new Set(without), new Set(['one', 'three']));
    two.health = 'up';
    await reader.several(60);
    assert.deepEqual(new Set(await reader.several(3)), new Set(['one', 'two', 'three']));
  });

  it('are retried elsewhere if a node loses them, or is silent', async () => {
    const reader = new Reader();
    await reader.several(4);
    const [one, two] = reader.nodes;
    two.script = () => silence;
    one.script = () => '-CLUSTERDOWN n1 could not confirm that its state is recent\r\n';
    const started = reader.cluster.now();
    assert.equal(await reader.get(undefined, 500), 'three');
    assert.equal(await reader.get(undefined, 500), 'three');
    assert.deepEqual(await reader.several(10), Array(10).fill('three'));
    assert.ok(reader.cluster.now() - started < 1300);
  });

  it('follow a redirect', async () => {
    const reader = new Reader();
    await reader.several(4);
    const [, two, three] = reader.nodes;
    for (const node of [two, three]) node.script = follows(1);
    assert.deepEqual(await reader.several(10), Array(10).fill('one'));
    const redirected = [two, three].flatMap(({ received }) => received).length;
    assert.ok(redirected < 10, `${redirected} were sent to followers first`);
  });

  it('end within their deadline if no node answers', async () => {
    const reader = new Reader({ reads: 'index', deadlineMs: 1000 });
    for (const node of reader.nodes) node.health = 'refused';
    assert.ok((await reader.get(undefined, 1001)) instanceof UnavailableError);
    assert.equal(reader.cluster.armed, 0);
  });

  it('may be sent to one node', async () => {
    const reader = new Reader();
    for (let i = 0; i < 3; i++) {
      const value = await reader.get((client) => client.commandTo(NODES[2]!, GET).then(textOf));
      assert.equal(value, 'three');
    }
  });
});

describe('a stale read', () => {
  const stale = (client: Client) => client.readStale(GET);

  it('tells the age of the state', async () => {
    const reader = new Reader({});
    const { value, ageMs } = (await reader.get(stale)) as StaleReply;
    assert.deepEqual([textOf(value), ageMs], ['one', 12]);
    for (const node of reader.nodes) node.script = () => '*2\r\n$1\r\nx\r\n$-1\r\n';
    assert.equal(
      ((await reader.get(stale)) as StaleReply).ageMs,
      null,
      'the node does not know it',
    );
  });

  it('returns only the value as a command', async () => {
    const reader = new Reader({ reads: 'stale' });
    assert.equal(await reader.get(), 'one');
  });

  it('reports an error of the command', async () => {
    const reader = new Reader({});
    for (const node of reader.nodes) node.script = () => '-WRONGTYPE no\r\n';
    assert.ok((await reader.get(stale)) instanceof ReplyError);
  });
});

it('refuses an unknown level, and READS that would change a shared connection', async () => {
  const cluster = new FakeCluster();
  const wrong = { nodes: NODES, reads: 'fast' as 'index' };
  assert.throws(() => new Client(cluster, wrong), UsageError);
  const client = new Client(cluster, { nodes: NODES });
  await assert.rejects(client.command(GET, { reads: 'fast' as 'index' }), /log, index, stale/);
  await assert.rejects(client.command(['READS', 'STALE']), /READS STALE would change/);
});
