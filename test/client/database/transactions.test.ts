import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Database, ReplyError, UnavailableError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, ONE_NODE_IF_QUICK, watch, worlds } from '../test-world.ts';

const start = worlds(ONE_NODE_IF_QUICK);

const transfer = (db: Database, amount: number) =>
  db.transaction((tx) => {
    tx.increment('a', -amount);
    tx.increment('b', amount);
  });

async function accounts() {
  const world = await start();
  const [db, other] = [world.cluster.connect(), world.cluster.connect()];
  await db.command(['MSET', 'a', 100, 'b', 0]);
  return { ...world, db, other };
}

describe('a transaction of the library', () => {
  it('writes nothing if one of its commands fails', async () => {
    const { db } = await accounts();
    await db.set('b', 0.5);
    await assert.rejects(transfer(db, 10), (error: ReplyError) => {
      assert.ok(error instanceof ReplyError);
      assert.deepEqual([error.replyCode, error.command, error.key], ['ERR', 'INCRBY', 'b']);
      return /^ERR value is not an integer .*nothing was written\)$/.test(error.message);
    });
    assert.deepEqual(await db.getMany(['a', 'b']), ['100', '0.5']);
  });

  it('runs again if its function throws because it saw half of another one', async () => {
    const { db, other } = await accounts();
    let runs = 0;
    await db.transaction(async (tx) => {
      runs++;
      const a = Number(await tx.get('a'));
      await transfer(other, 10);
      if (a + Number(await tx.get('b')) !== 100) throw new Error('money is missing');
    });
    assert.equal(runs, 2);
  });

  it('that only reads two keys returns them as they were at one moment', async () => {
    const { db, other } = await accounts();
    const sum = await db.transaction(async (tx) => {
      const a = Number(await tx.get('a'));
      await transfer(other, 10);
      return a + Number(await tx.get('b'));
    });
    assert.equal(sum, 100);
  });

  it('passes on the error of a function whose reads were consistent', { skip: slow }, async () => {
    const { db } = await accounts();
    let runs = 0;
    const failing = db.transaction(async (tx) => {
      runs++;
      await Promise.all(Array.from({ length: 1100 }, (_, i) => tx.get(`key:${i}`)));
      throw new Error('no');
    });
    await assert.rejects(failing, /^Error: no$/);
    assert.equal(runs, 1);
  });

  it('counts from 0 after it has deleted a key', { skip: slow }, async () => {
    const { db } = await accounts();
    const seen = await db.transaction((tx) => {
      tx.delete('a');
      tx.increment('a', 5);
      return tx.get('a');
    });
    assert.deepEqual([seen, await db.get('a')], ['5', '5']);
  });

  it('takes turns with others of its client after a conflict', { skip: slow }, async () => {
    const { commands, db } = await accounts();
    commands.length = 0;
    const add = () => db.transaction(async (tx) => tx.set('b', Number(await tx.get('b')) + 1));
    await Promise.all(Array.from({ length: 150 }, add));
    assert.ok(commands.length <= 4 * 150, `${commands.length} commands`);
    assert.equal(await db.get('b'), '150');
  });
});

describe('updates of one key', () => {
  const add = (db: Database) => db.map<number>('').update('b', (n) => n + 1);

  it('need two commands each, and take effect in the order of the calls', {
    skip: slow,
  }, async () => {
    const { commands, db } = await accounts();
    commands.length = 0;
    const sums = await Promise.all(Array.from({ length: 200 }, () => add(db)));
    assert.equal(commands.length, 400);
    assert.ok(sums.every((sum, i) => sum === i + 1));
  });

  it("don't starve while another client works through a long queue", { skip: slow }, async () => {
    const { db, other } = await accounts();
    let isDone = false;
    const busy = async () => {
      while (!isDone) await add(other);
    };
    const loops = [busy(), busy()];
    try {
      for (let i = 0; i < 5; i++) await add(db);
    } finally {
      isDone = true;
      await Promise.all(loops);
    }
  });

  it('go on if a function waits for a later update', async () => {
    const { cluster, db } = await accounts();
    let runs = 0;
    const outer = db.map<number>('').update('b', async (n) => {
      if (++runs === 1) await add(db);
      return n + 10;
    });
    await cluster.advance('2s');
    assert.equal(await outer, 11);
  });

  it('all fail within the timeout if the cluster is gone', { skip: slow }, async () => {
    const world = await accounts();
    killAll(world);
    const updates = Array.from({ length: 20 }, () => watch(add(world.db)));
    await world.cluster.advance('11s');
    for (const { error } of updates) assert.ok(error instanceof UnavailableError);
  });

  it('start from a fresh copy of the initial value', { skip: slow }, async () => {
    const { db, other } = await accounts();
    let runs = 0;
    const initial = { n: 0 };
    const updated = db.map<{ n: number }>('').update(
      'new',
      async (value) => {
        value.n++;
        if (++runs > 1) return value;
        await other.set('new', 1);
        await other.delete('new');
        return value;
      },
      { initial },
    );
    initial.n = 50;
    assert.deepEqual([await updated, runs], [{ n: 1 }, 2]);
  });
});
