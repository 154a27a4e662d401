import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Database, TransactionScope } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';
import { OneNode } from './one-node.ts';

const start = worlds();
const connected = async () => (await start({ nodes: 1 })).cluster.connect();
const send = (db: Database, line: string) => db.command(line.split(' '));

type Read = (tx: TransactionScope) => Promise<unknown>;

/** How often a transaction runs if `change` comes between its read and its commit. */
async function runsOf(db: Database, read: Read, change: string): Promise<number> {
  let runs = 0;
  await db.transaction(async (tx) => {
    await read(tx);
    if (++runs === 1) await send(db, change);
    tx.increment('n');
  });
  return runs;
}

describe('a transaction that reads elements', () => {
  it('conflicts only with changes of what it has read', { skip: slow }, async () => {
    const db = await connected();
    const [h, s, z] = [db.hash('h'), db.setOf('s'), db.sortedSet('z')];
    const rows: [read: Read, harmless: string, conflicting: string][] = [
      [(tx) => tx.in(h).get('a'), 'HSET h b 1', 'HSET h a "é"'],
      [(tx) => tx.in(h).get('a'), 'HSET h b 2', 'HSET h a 2'],
      [(tx) => tx.in(h).getMany(['a', 'c']), 'HDEL h b', 'HSET h c 1'],
      [(tx) => tx.in(h).has('a'), 'HSET h a 3', 'DEL h'],
      [(tx) => tx.in(s).has('a'), 'SADD s b', 'SADD s a'],
      [(tx) => tx.in(z).score('a'), 'ZADD z 1 b', 'ZADD z 1e-7 a'],
      [(tx) => tx.in(z).score('a'), 'ZADD z 2 b', 'ZREM z a'],
      [(tx) => Promise.all([tx.in(s).has('a'), tx.in(z).rank('b')]), 'SADD s c', 'ZADD z 0 c'],
      [(tx) => Promise.all([tx.in(s).has('a'), tx.in(s).size()]), 'DEL z', 'SADD s d'],
      [(tx) => Promise.all([tx.in(s).has('a'), tx.get('k')]), 'SADD s e', 'SET k 1'],
    ];
    for (const [read, harmless, conflicting] of rows) {
      assert.equal(await runsOf(db, read, harmless), 1, harmless);
      assert.equal(await runsOf(db, read, conflicting), 2, conflicting);
    }
  });

  it('and writes nothing returns them as they were at one moment', { skip: slow }, async () => {
    const db = await connected();
    const h = db.hash<number>('h');
    await h.setMany({ a: 1, b: 1 });
    let runs = 0;
    const seen = await db.transaction(async (tx) => {
      const a = await tx.in(h).get('a');
      await h.setMany({ a: 2, b: 2, other: ++runs });
      return [a, await tx.in(h).get('b')];
    });
    assert.deepEqual([seen, runs], [[2, 2], 2]);
  });

  it('lets 12 handlers that share a set send 100 mails to 100 users', { skip: slow }, async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    const [queue, mailed] = [db.queue<string>('mails'), db.setOf('mailed')];
    await Promise.all(Array.from({ length: 100 }, (_, i) => queue.add(`user${i}`)));
    let mails = 0;
    queue.work(
      async (user, { tx }) => {
        if (await tx.in(mailed).has(user)) return;
        mails++;
        tx.in(mailed).add(user);
      },
      { concurrency: 12 },
    );
    await cluster.advance('10s');
    assert.deepEqual([mails, await mailed.size()], [100, 100]);
  });
});

describe('guards on elements at a real node', { skip: slow }, () => {
  const node = new OneNode();

  it('give way to revisions if the transaction would be too large', async () => {
    const db = node.connect();
    const h = db.hash<string>('large');
    const long = 'x'.repeat(3_500_000);
    await h.setMany({ a: long, b: long });
    assert.equal(await runsOf(db, (tx) => tx.in(h).get('a'), 'HSET large c 0'), 1);
    assert.equal(await runsOf(db, (tx) => tx.in(h).getMany(['a', 'b']), 'HSET large c 1'), 2);
    const writesMuch: Read = async (tx) => {
      await tx.in(h).get('a');
      for (const key of ['x', 'y', 'z']) tx.set(key, long);
    };
    assert.equal(await runsOf(db, writesMuch, 'HSET large c 2'), 2);
    const writesOften: Read = async (tx) => {
      await tx.in(h).getMany(Array.from({ length: 9000 }, (_, i) => `${i}`));
      for (let i = 0; i < 24_000; i++) tx.increment('often');
    };
    assert.equal(await runsOf(db, writesOften, 'HSET large c 3'), 2);
  });

  it('need the permissions of their reads, and hide no command from the check', async () => {
    const guard = 'TRANSACTION IFNULL HMGET h none';
    await send(node.connect(), `${guard} 10 ACL SETUSER ann on >secret ~h ~n +@all -hget -del`);
    const db = node.connect({ user: 'ann', password: 'secret' });
    assert.equal(await runsOf(db, (tx) => tx.in(db.hash('h')).getMany(['a']), 'HSET h b 1'), 1);
    for (const rest of ['IFNULL HGET h a', 'IFREPLY HMGET other a 1', '2 DEL h', 'IFREV other 0'])
      await assert.rejects(send(db, `${guard} ${rest}`), { replyCode: 'NOPERM' }, rest);
  });
});
