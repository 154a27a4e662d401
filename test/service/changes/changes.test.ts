import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const KIB = 1024;

function started(seed: number, limits: Limits = smallLimits): { world: World; leader: Node } {
  const world = new World(seed, 3, limits);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  world.run(200); // until all nodes have applied that
  return { world, leader };
}

/** Waits until the client has so many replies, and returns the last one. */
function reply(world: World, client: SimClient, count: number, withinMs?: number): string {
  assert.ok(
    world.until(() => client.replies.length >= count, withinMs),
    `${client.replies.length} of ${count} replies`,
  );
  return show(client.replies[count - 1]!);
}

function caughtUp(world: World): void {
  const { lastApplied } = world.leader!.replica!.view;
  const isThere = () =>
    world.nodes.every(({ replica }) => replica!.view.lastApplied >= lastApplied);
  assert.ok(world.until(isThere));
}

describe('CHANGES', () => {
  it('returns every change of the keys with a prefix, on any node', () => {
    const { world, leader } = started(1);
    const client = world.client(leader);
    client.ask('SET', 'a:1', 'x');
    client.ask('SET', 'b:1', 'x');
    client.ask('MSET', 'a:1', 'y', 'a:2', 'z');
    client.ask('EXPIRE', 'a:1', '100');
    client.ask('DEL', 'a:2', 'b:1');
    caughtUp(world);
    for (const node of world.nodes) {
      assert.equal(
        world.client(node).ask('CHANGES', 'a:', 'FROM', '1'),
        '[:6 [[:1 $set $a:1 $x] [:3 $set $a:1 $y] [:3 $set $a:2 $z] [:4 $expire $a:1 (nil)] ' +
          '[:5 $del $a:2 (nil)]]]',
      );
    }
    assert.equal(
      client.ask('CHANGES', '', 'FROM', '5'),
      '[:6 [[:5 $del $a:2 (nil)] [:5 $del $b:1 (nil)]]]',
    );
    assert.equal(client.ask('changes', 'a:', 'from', 'now'), '[:6 []]');
    assert.equal(client.ask('CHANGES', 'a:', 'FROM', '99'), '[:99 []]');
  });

  it('gives a waiting reader the whole value after each edit of a long string', {
    skip: slow,
  }, () => {
    const { world, leader } = started(1, defaultLimits);
    const [writer, reader] = [world.client(leader), world.client(leader)];
    const text = 'x'.repeat(2 * KIB);
    writer.ask('SET', 'log', text);
    reader.send('CHANGES', 'log', 'FROM', '2', 'BLOCK', '0');
    world.run(50);
    writer.ask('TRANSACTION', '3', 'APPEND', 'log', 'y', '4', 'SETRANGE', 'log', '0', 'z');
    const versions = `[:2 $set $log $${text}y] [:2 $set $log $z${text.slice(1)}y]`;
    assert.equal(reply(world, reader, 1), `[:3 [${versions}]]`);
  });

  it('returns at most COUNT changes, but never a part of a revision', () => {
    const { world, leader } = started(2);
    const client = world.client(leader);
    client.ask('MSET', 'a', '1', 'b', '2', 'c', '3');
    client.ask('SET', 'd', '4');
    client.ask('SET', 'e', '5');
    const first = '[:1 $set $a $1] [:1 $set $b $2] [:1 $set $c $3]';
    assert.equal(client.ask('CHANGES', '', 'FROM', '0', 'COUNT', '1'), `[:2 [${first}]]`);
    assert.equal(
      client.ask('CHANGES', '', 'FROM', '1', 'COUNT', '4'),
      `[:3 [${first} [:2 $set $d $4]]]`,
    );
    assert.equal(client.ask('CHANGES', '', 'FROM', '3', 'COUNT', '9'), '[:4 [[:3 $set $e $5]]]');
  });

  it('refuses invalid arguments, and a place in a transaction', () => {
    const { world, leader } = started(3);
    const client = world.client(leader);
    const errors: readonly [string, RegExp][] = [
      ['CHANGES a FROM', /^-ERR wrong number of arguments for 'changes' command$/],
      ['CHANGES a SINCE 1', /^-ERR syntax error$/],
      ['CHANGES a FROM 1 COUNT', /^-ERR syntax error$/],
      ['CHANGES a FROM 1 LIMIT 1', /^-ERR syntax error$/],
      ['CHANGES a FROM -1', /^-ERR revision is not NOW/],
      ['CHANGES a FROM 9007199254740992', /^-ERR revision is not NOW/],
      ['CHANGES a FROM then', /^-ERR revision is not NOW/],
      ['CHANGES a FROM 1 COUNT 0', /^-ERR COUNT must be/],
      ['CHANGES a FROM 1 BLOCK x', /^-ERR timeout is not an integer/],
      ['CHANGES a FROM 1 BLOCK -1', /^-ERR timeout is negative$/],
      [`CHANGES ${'a'.repeat(KIB + 1)} FROM 1`, /^-ERR prefix is 1025 bytes; the limit is 1024$/],
    ];
    for (const [line, expected] of errors) assert.match(client.ask(...line.split(' ')), expected);
    client.ask('MULTI');
    assert.match(client.ask('CHANGES', 'a', 'FROM', '1'), /^-ERR Command not allowed inside/);
  });

  it('says from which revision the history reaches back', () => {
    const { world, leader } = started(4, { ...smallLimits, historyBytesMax: 4 * KIB });
    const client = world.client(leader);
    for (let i = 0; i < 20; i++) client.ask('SET', `k${i}`, 'v'.repeat(KIB));
    const answer = client.ask('CHANGES', 'k', 'FROM', '1');
    const [, begin] = /^-TOOOLD changes before revision (\d+) are no longer kept: .* FROM \1$/.exec(
      answer,
    )!;
    assert.ok(Number(begin) > 10);
    assert.match(client.ask('CHANGES', 'k', 'FROM', begin!), /^\[:21 \[\[:\d+ \$set /);
    assert.match(client.ask('CHANGES', 'none', 'FROM', String(Number(begin) - 1)), /^-TOOOLD /);
  });

  it('needs one round trip for rare changes in a long history', {
    skip: slow,
  }, () => {
    const { world, leader } = started(5, defaultLimits);
    const client = world.client(leader);
    client.ask('SET', 'rare', '1');
    for (let i = 0; i < 20; i++) client.ask('SET', 'k', 'v'.repeat(100 * KIB));
    client.ask('SET', 'rare', '2');
    const answer = client.ask('CHANGES', 'rare', 'FROM', '1');
    assert.equal(answer, '[:23 [[:1 $set $rare $1] [:22 $set $rare $2]]]');
    assert.equal(client.ask('CHANGES', 'rare', 'FROM', '2'), '[:23 [[:22 $set $rare $2]]]');
    assert.equal(client.ask('CHANGES', 'none', 'FROM', '1'), '[:23 []]');
  });
});

describe('CHANGES with BLOCK', () => {
  it('waits for a change with its prefix, on a follower too', { skip: slow }, () => {
    const { world, leader } = started(11);
    const readers = world.nodes.map((node) => world.client(node));
    for (const reader of readers) reader.send('CHANGES', 'a:', 'FROM', 'NOW', 'BLOCK', '0');
    world.run(70_000); // longer than a client may stay without a command
    const writer = world.client(leader);
    for (let i = 0; i < 100; i++) writer.ask('SET', `b:${i}`, 'x');
    caughtUp(world);
    assert.deepEqual(
      readers.map(({ closed, replies }) => [closed, replies.length]),
      [
        [false, 0],
        [false, 0],
        [false, 0],
      ],
    );
    writer.ask('SET', 'a:1', 'x');
    for (const reader of readers) {
      assert.equal(reply(world, reader, 1), '[:102 [[:101 $set $a:1 $x]]]');
    }
  });

  it('returns the revision to continue from after the timeout', () => {
    const { world, leader } = started(12);
    const client = world.client(leader);
    const writer = world.client(leader);
    client.ask('PING');
    const startMs = world.scheduler.nowMs;
    client.send('CHANGES', 'a', 'FROM', '1', 'BLOCK', '200');
    writer.ask('SET', 'b', '1');
    writer.ask('SET', 'b', '2');
    assert.equal(reply(world, client, 2), '[:3 []]');
    const tookMs = world.scheduler.nowMs - startMs;
    assert.ok(tookMs >= 200 && tookMs < 210, `${tookMs} ms`);
  });

  it('goes on after the history has dropped what the client has seen', () => {
    const { world, leader } = started(13, { ...smallLimits, historyBytesMax: 4 * KIB });
    const reader = world.client(leader);
    const writer = world.client(leader);
    reader.send('CHANGES', 'a', 'FROM', '1', 'BLOCK', '0');
    for (let i = 0; i < 20; i++) writer.ask('SET', 'b', 'v'.repeat(KIB));
    writer.ask('SET', 'a', '1');
    assert.equal(reply(world, reader, 1), '[:22 [[:21 $set $a $1]]]');
  });

  it('waits on a node that is behind the revision', () => {
    const { world, leader } = started(14);
    const writer = world.client(leader);
    writer.ask('SET', 'a', '1');
    const reader = world.client(world.followers[0]!);
    reader.send('CHANGES', 'a', 'FROM', '4', 'BLOCK', '0');
    for (const value of ['2', '3']) writer.ask('SET', 'a', value);
    world.run(100);
    assert.equal(reader.replies.length, 0);
    writer.ask('SET', 'a', '4');
    assert.equal(reply(world, reader, 1), '[:5 [[:4 $set $a $4]]]');
  });

  it('ends when the client sends another command, or no more', () => {
    const { world, leader } = started(15);
    const [next, together, ended, gone] = [1, 2, 3, 4].map(() => world.client(leader));
    const wait = ['CHANGES', 'a', 'FROM', 'NOW', 'BLOCK', '0'];
    for (const client of [next!, ended!, gone!]) client.send(...wait);
    world.run(20);
    const asking = world.client(leader);
    assert.match(asking.ask('INFO', 'clients'), /\r\nblocked_clients:3\r\n/);
    next!.send('QUIT');
    together!.send(...wait);
    together!.send('PING');
    ended!.end();
    gone!.abandon();
    assert.ok(world.until(() => next!.closed && ended!.closed && together!.replies.length === 2));
    assert.deepEqual(next!.replies.map(show), ['[:1 []]', '+OK']);
    assert.deepEqual(together!.replies.map(show), ['[:1 []]', '+PONG']);
    assert.deepEqual(ended!.replies.map(show), ['[:1 []]']);
    assert.match(asking.ask('INFO', 'clients'), /\r\nblocked_clients:0\r\n/);
  });

  it('ends with the node', () => {
    const { world, leader } = started(16);
    const reader = world.client(leader);
    reader.send('CHANGES', 'a', 'FROM', 'NOW', 'BLOCK', '0');
    world.run(20);
    let isStopped = false;
    leader.replica!.stop(() => {
      isStopped = true;
    });
    assert.ok(world.until(() => isStopped && reader.closed));
  });

  it('wakes only the clients for whose prefix a key has changed', () => {
    const { world, leader } = started(17);
    const writer = world.client(leader);
    const prefixes = ['', 'k', 'key', 'key:with a long prefix:1', 'key:with a long prefix:2', 'l'];
    const readers = prefixes.map((prefix) => {
      const reader = world.client(leader);
      reader.send('CHANGES', prefix, 'FROM', 'NOW', 'BLOCK', '0');
      return reader;
    });
    world.run(20);
    const answered = () => prefixes.filter((_, i) => readers[i]!.replies.length > 0);
    writer.ask('SET', 'key:with a long prefix:10', '1');
    world.run(20);
    assert.deepEqual(answered(), prefixes.slice(0, 4));
  });
});

describe('a follower of changes', () => {
  /** Sends CHANGES again and again, like the client library. */
  function follow(world: World, node: Node, from: number, seen: string[]) {
    const client = world.client(node);
    const position = { from, stop: () => client.abandon() };
    const ask = () => client.send('CHANGES', 'k', 'FROM', String(position.from), 'BLOCK', '100');
    client.onChange = () => {
      if (client.closed) return;
      const last = client.replies.at(-1)!;
      if (show(last).startsWith('-TRYAGAIN')) {
        world.scheduler.after(10, ask);
        return;
      }
      if (last.kind !== 'array') throw new Error(show(last));
      const [next, changes] = last.items;
      if (next?.kind !== 'integer' || changes?.kind !== 'array') throw new Error(show(last));
      seen.push(...changes.items.map(show));
      position.from = Number(next.value);
      ask();
    };
    ask();
    return position;
  }

  it('sees each change once when it moves between nodes that restart and install snapshots', {
    skip: slow,
  }, () => {
    for (let seed = 21; seed < 24; seed++) {
      const limits = { ...smallLimits, snapshotLogBytesMin: 64 * KIB };
      const { world } = started(seed, limits);
      const seen: string[] = [];
      let from = 1;
      let writes = 0;
      for (let round = 0; round < 6; round++) {
        const node = world.nodes[round % 3]!;
        const position = follow(world, node, from, seen);
        const writer = world.client(world.elect());
        const away = world.nodes[(round + 1) % 3]!;
        const isAway = away !== world.leader;
        if (isAway) world.kill(away);
        for (let i = 0; i < 20; i++) {
          assert.equal(writer.ask('SET', `k${writes}`, 'v'.repeat(4 * KIB)), '+OK');
          writes++;
        }
        position.stop();
        from = position.from;
        if (node.process !== null) world.kill(node);
        world.start(node);
        if (isAway) world.start(away);
        world.elect();
      }
      const reader = world.client(world.elect());
      follow(world, world.leader!, from, seen);
      assert.equal(reader.ask('DBSIZE'), `:${writes}`);
      assert.ok(
        world.until(() => seen.length >= writes),
        `${seen.length} of ${writes}`,
      );
      const keys = seen.map((change) => /\$set \$(k\d+) /.exec(change)![1]);
      assert.deepEqual(
        keys,
        Array.from({ length: writes }, (_, i) => `k${i}`),
      );
    }
  });
});
