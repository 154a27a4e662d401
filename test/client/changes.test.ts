import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ChangesOptions } from '../../src/client/changes.ts';
import { TooOldError } from '../../src/client/changes.ts';
import { Client } from '../../src/client/client.ts';
import { ReplyError, UnavailableError } from '../../src/client/errors.ts';
import { FakeCluster, reset, type Script, silence } from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;

/** Answers from a history in which each revision sets two keys. At its end it waits. */
function answers(history: { length: number }, perReply = 3): Script {
  return ([, , , start]) => {
    const from = start === 'NOW' ? history.length + 1 : Number(start);
    const to = Math.min(from + perReply, Math.max(history.length + 1, from));
    if (start !== 'NOW' && from === to) return silence;
    const items: string[] = [];
    for (let revision = from; revision < to; revision++) {
      for (const key of ['a', 'b']) {
        items.push(`*4\r\n:${revision}\r\n${bulk('set')}${bulk(key)}${bulk(`v${revision}`)}`);
      }
    }
    return `*2\r\n:${to}\r\n*${items.length}\r\n${items.join('')}`;
  };
}

interface Followed {
  readonly seen: string[];
  error: unknown;
  isOver: boolean;
}

function follow(client: Client, options?: ChangesOptions): Followed {
  const followed: Followed = { seen: [], error: null, isOver: false };
  const run = async () => {
    for await (const { revision, event, key, value, next } of client.changes('', options)) {
      const text = (bytes: Uint8Array | null) => Buffer.from(bytes ?? []).toString();
      followed.seen.push(`${revision} ${event} ${text(key)} ${text(value)} ${next}`);
    }
  };
  run()
    .catch((error) => {
      followed.error = error;
    })
    .finally(() => {
      followed.isOver = true;
    });
  return followed;
}

const expected = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i).flatMap((revision) => [
    `${revision} set a v${revision} ${revision}`,
    `${revision} set b v${revision} ${revision + 1}`,
  ]);

describe('changes', () => {
  it('come once and in order, with the revision to continue from', async () => {
    const cluster = new FakeCluster();
    const history = { length: 10 };
    cluster.node(1, answers(history));
    const client = new Client(cluster, { nodes: NODES });
    const followed = follow(client, { from: 2 });
    await cluster.run(100);
    assert.deepEqual(followed.seen, expected(2, 10));
    client.close();
    await cluster.run(200);
    assert.deepEqual([followed.isOver, followed.error], [true, null]);
    assert.equal(cluster.armed, 0);
  });

  it('begin with the next one by default', async () => {
    const cluster = new FakeCluster();
    const history = { length: 10 };
    const node = cluster.node(1, answers(history));
    const client = new Client(cluster, { nodes: NODES });
    const followed = follow(client);
    await cluster.run(100);
    history.length = 12;
    for (const stream of node.streams) stream.close('reset');
    await cluster.run(1000);
    assert.deepEqual(followed.seen, expected(11, 12));
  });

  it('come from another node when one refuses, resets, or falls silent', async () => {
    const cluster = new FakeCluster();
    const history = { length: 4 };
    const node = cluster.node(2, answers(history));
    const other = cluster.node(3, answers(history));
    const client = new Client(cluster, { nodes: NODES });
    const followed = follow(client, { from: 1 });
    await cluster.run(100);
    assert.deepEqual(followed.seen, expected(1, 4));
    node.script = () => reset;
    for (const stream of node.streams) stream.close('reset');
    history.length = 6;
    await cluster.run(200);
    assert.deepEqual(followed.seen, expected(1, 6));
    other.health = 'frozen';
    node.script = answers(history);
    history.length = 8;
    await cluster.run(4000);
    assert.deepEqual(followed.seen, expected(1, 8));
  });

  it('come from a node that the program has not named', async () => {
    const cluster = new FakeCluster();
    const history = { length: 4 };
    const first = Object.assign(cluster.node(1, answers(history)), { leader: 1, others: [2] });
    cluster.node(2, answers(history));
    const followed = follow(new Client(cluster, { nodes: ['127.0.0.1:1'] }), { from: 1 });
    await cluster.run(100);
    first.health = 'refused';
    for (const stream of first.streams) stream.close('reset');
    history.length = 5;
    await cluster.run(200);
    assert.deepEqual(followed.seen, expected(1, 5));
  });

  for (const [what, id, caughtUp, continueFrom] of [
    ['end at another cluster, even if it has their position', 'b', 20, 21],
    ['end if their position is in the future', 'a', 5, 6],
    ['go on at a node that only lags', 'a', 10, null],
    ['wait at a leaderless node of another cluster', 'b', '-CLUSTERDOWN no leader', null],
    ['wait at a node that lags, for a user without SCAN', 'a', '-NOPERM no', null],
  ] as const) {
    it(what, async () => {
      const cluster = new FakeCluster();
      const history = { length: 10 };
      const node = cluster.node(1, (args, ...rest) => {
        if (args[0] !== 'READS') return answers(history)(args, ...rest);
        if (typeof caughtUp === 'string') return `${caughtUp}\r\n`;
        history.length = caughtUp;
        return '*0\r\n';
      });
      node.id = 'a'.repeat(40);
      const followed = follow(new Client(cluster, { nodes: NODES }), { from: 1 });
      await cluster.run(100);
      node.id = id.repeat(40);
      history.length = id === 'a' ? 3 : 20;
      for (const stream of node.streams) stream.close('reset');
      await cluster.run(1000);
      const { error, seen } = followed;
      assert.ok(node.received.some((command) => command.startsWith('READS')));
      assert.equal(error instanceof TooOldError ? error.continueFrom : error, continueFrom);
      assert.deepEqual(seen, expected(1, 10));
    });
  }

  it('end if they begin in the future, for a user without SCAN', async () => {
    const cluster = new FakeCluster();
    const node = cluster.node(1, (args, ...rest) =>
      args[0] === 'READS' ? '-NOPERM no\r\n' : answers({ length: 3 })(args, ...rest),
    );
    node.id = 'a'.repeat(40);
    const followed = follow(new Client(cluster, { nodes: NODES }), { from: 11 });
    await cluster.run(1000);
    assert.equal(followed.error instanceof TooOldError && followed.error.continueFrom, 4);
  });

  it('end with the revision to continue from if the history is too short', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, () => '-TOOOLD changes before revision 7 are gone: continue FROM 7\r\n');
    const followed = follow(new Client(cluster, { nodes: NODES }), { from: 1 });
    await cluster.run(100);
    assert.ok(followed.error instanceof TooOldError);
    assert.deepEqual([followed.error.continueFrom, followed.error.replyCode], [7, 'TOOOLD']);
    assert.equal(cluster.armed, 0);
  });

  it('end if no node of the cluster has them', async () => {
    const cluster = new FakeCluster();
    for (const port of [1, 2, 3]) cluster.node(port, () => "-ERR unknown command 'CHANGES'\r\n");
    const followed = follow(new Client(cluster, { nodes: NODES }), { from: 1 });
    await cluster.run(1000);
    assert.ok(followed.error instanceof ReplyError);
  });

  it('end at once when the signal is aborted, or the client is closed', async () => {
    const cluster = new FakeCluster();
    cluster.node(1, answers({ length: 1 }));
    const client = new Client(cluster, { nodes: NODES });
    const controller = new AbortController();
    const followed = follow(client, { from: 1, signal: controller.signal });
    await cluster.run(100);
    controller.abort('enough');
    await cluster.run(101);
    assert.deepEqual([followed.isOver, followed.error], [true, 'enough']);
    client.close();
    const late = follow(client);
    await cluster.run(102);
    assert.ok(late.error instanceof UnavailableError);
  });

  it('report when no node has answered for some seconds, and when one does again', async () => {
    const cluster = new FakeCluster();
    const history = { length: 3 };
    const node = cluster.node(1, answers(history));
    node.health = 'refused';
    const errors: (string | null)[] = [];
    const onTrouble = (reason: string | null) => errors.push(reason);
    const followed = follow(new Client(cluster, { nodes: NODES }), { from: 1, onTrouble });
    await cluster.run(4900);
    assert.deepEqual(errors, []);
    await cluster.run(7000);
    assert.match(String(errors), /^127\.0\.0\.1:\d: the connection was refused$/);
    node.health = 'up';
    await cluster.run(8000);
    assert.deepEqual([errors.length, errors[1]], [2, null]);
    assert.deepEqual(followed.seen, expected(1, 3));
  });
});
