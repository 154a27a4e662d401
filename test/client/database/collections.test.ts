import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  LockLostError,
  RemovedValueError,
  ReplyError,
  type StandardSchema,
  UsageError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { allKeys } from '../jobs/helpers.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

const slowNumber: StandardSchema<number> = {
  '~standard': {
    validate: async (value) =>
      typeof value === 'number' ? { value } : { issues: [{ message: 'must be a number' }] },
  },
};

describe('collections', () => {
  it('a hash has JSON values', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const hash = db.hash<unknown>('h');
    assert.deepEqual([await hash.set('a', { n: 1 }), await hash.set('a', 'text')], [true, false]);
    assert.deepEqual([await hash.increment('n', 2), await hash.increment('n', 0.5)], [2, 2.5]);
    assert.deepEqual(await hash.getMany(['a', 'none', 'n']), ['text', null, 2.5]);
    assert.deepEqual(
      [await hash.get('a'), await hash.has('a'), await hash.size()],
      ['text', true, 2],
    );
    assert.deepEqual([await hash.delete('a', 'n', 'none'), await hash.delete()], [2, 0]);
    const many = Object.fromEntries(range(1500).map((i) => [`f${i}`, i]));
    assert.equal(await hash.setMany(many), 1500);
    assert.deepEqual(Object.fromEntries(await all(hash.entries())), many);
    assert.deepEqual(await hash.getMany(Object.keys(many)), range(1500));
  });

  it('setMany takes an object, a Map or pairs, also in a transaction, and nothing else', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const hash = db.hash<number>('h');
    await hash.setMany(new Map([['a', 1]]));
    await hash.setMany([['b', 2]]);
    await db.transaction((tx) => tx.in(hash).setMany(new Map([['c', 3]]).entries()));
    for (const wrong of [
      'ab',
      null,
      undefined,
      5,
      ['ab'],
      [['a']],
      Promise.resolve({}),
      hash.entries(),
    ]) {
      await assert.rejects(hash.setMany(wrong as never), UsageError);
      await assert.rejects(
        db.transaction((tx) => tx.in(hash).setMany(wrong as never)),
        UsageError,
      );
    }
    assert.deepEqual(Object.fromEntries(await all(hash.entries())), { a: 1, b: 2, c: 3 });
  });

  it('options and ranges of a wrong type are refused', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    for (const wrong of [null, 5, 'a', [1, 2]] as never[]) {
      assert.throws(() => db.hash('h', wrong), UsageError);
      assert.throws(() => db.list('l', { schema: wrong }), UsageError);
      assert.throws(() => db.queue('q', wrong), UsageError);
      assert.throws(() => db.queue('q').work(() => {}, wrong), UsageError);
      assert.throws(() => db.sortedSet('z').entries(wrong), UsageError);
      await assert.rejects(db.sortedSet('z').size(wrong), UsageError);
      await assert.rejects(db.queue('q').add(1, wrong), UsageError);
    }
  });

  it('a hash adds whole numbers to fractions, is exact, and applies no schema to the sum', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const hash = db.hash<number>('h');
    assert.deepEqual([await hash.increment('n', 0.5), await hash.increment('n')], [0.5, 1.5]);
    await db.transaction((tx) => tx.in(hash).increment('n'));
    assert.equal(await hash.get('n'), 2.5);
    await hash.set('big', Number.MAX_SAFE_INTEGER);
    await assert.rejects(hash.increment('big', 2), { code: 'APPLIED' });
    assert.equal(await db.call('HGET', 'h', 'big'), '9007199254740993');
    await assert.rejects(hash.increment('n', Infinity), UsageError);
    assert.equal(await db.hash('h', { schema: () => assert.fail() }).increment('n'), 3.5);
  });

  it('an invalid value that pop or shift has removed is in the error', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const cause = new Error('no b');
    const schema = () => {
      throw cause;
    };
    await db.command(['RPUSH', 'l', '{"a":1}', '"a"', 'text', Uint8Array.of(255)]);
    await assert.rejects(db.list('l', { schema }).shift(), { raw: '{"a":1}', cause });
    await assert.rejects(db.list('l', { schema: slowNumber }).shift(), { raw: '"a"' });
    await assert.rejects(db.list('l').pop(), { bytes: Uint8Array.of(255) });
    await assert.rejects(db.list('l').pop(), RemovedValueError);
  });

  it('a list behaves like an array', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const list = db.list<number>('l');
    assert.deepEqual(
      [await list.push(2, 3), await list.unshift(0, 1), await list.push()],
      [2, 4, 4],
    );
    for (const first of [-9, -2, 0, 1, 9]) {
      for (const end of [undefined, -9, -4, -1, 0, 1, 9]) {
        assert.deepEqual(
          await list.slice(first, end),
          range(4).slice(first, end),
          `${first} ${end}`,
        );
      }
    }
    assert.deepEqual([await list.at(-1), await list.pop(), await list.shift()], [3, 3, 0]);
    await list.push(...range(500));
    await list.trim(-500);
    assert.deepEqual(await all(list.values()), range(500));
    await list.trim(0, 0);
    assert.deepEqual([await list.size(), await list.pop(), await list.at(0)], [0, null, null]);
  });

  it('an iteration makes its pages smaller if their values are too long for a reply', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const list = db.list<number>('l');
    await list.push(...range(100));
    const caller = db['caller'];
    const call = caller.call.bind(caller);
    caller.call = (args) =>
      Number(args[3]) - Number(args[2]) >= 30
        ? Promise.reject(new ReplyError('ERR the reply is too long'))
        : call(args);
    assert.deepEqual(await all(list.values()), range(100));
  });

  it('a set has distinct texts', { skip: slow }, async () => {
    const set = (await start()).cluster.connect().setOf('s');
    const members = range(1500).map(String);
    assert.deepEqual([await set.add(...members, '1'), await set.add()], [1500, 0]);
    assert.deepEqual((await all(set.values())).sort(), members.sort());
    assert.deepEqual(
      [await set.delete('1', 'x'), await set.has('1'), await set.size()],
      [1, false, 1499],
    );
  });

  it('a sorted set ranks its members', { skip: slow }, async () => {
    const board = (await start()).cluster.connect().sortedSet('board');
    assert.deepEqual(
      [await board.increment('ann', 5), await board.set('bob', -Infinity)],
      [5, true],
    );
    const [ann, bob] = [
      { member: 'ann', score: 5 },
      { member: 'bob', score: -Infinity },
    ];
    assert.deepEqual(
      [await board.top(10), await board.bottom(1), await board.top(0)],
      [[ann, bob], [bob], []],
    );
    assert.deepEqual(
      [await board.rank('bob'), await board.rank('x'), await board.score('x')],
      [1, null, null],
    );
    assert.deepEqual(
      [await board.size({ min: 0 }), await all(board.entries({ max: 0 }))],
      [1, [bob]],
    );
    await assert.rejects(board.set('ann', Number.NaN), UsageError);
  });

  it('an iteration over equal scores skips no member while others are deleted', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const board = db.sortedSet('board');
    const members = range(700).map((i) => `${'aZé😀'.match(/./gu)![i % 4]}${i}`);
    await Promise.all(members.map((member, i) => board.set(member, i < 650 ? 0.1 : 2)));
    const seen: string[] = [];
    for await (const { member } of board.entries({ max: 1 })) {
      if (seen.push(member) % 40 === 0) await board.delete(member);
    }
    assert.deepEqual(seen.sort(), members.slice(0, 650).sort());
  });

  it('a schema checks writes and reads, and keeps the order of calls', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const list = db.list('l', { schema: slowNumber });
    await assert.rejects(list.push(1, 'a' as never), /l: must be a number/);
    assert.deepEqual(await Promise.all([list.push(1), db.list('l').push('a')]), [1, 2]);
    await assert.rejects(list.slice(), /must be a number/);
  });
});

describe('tx.in', () => {
  it('writes maps, collections and queues all together, or not at all', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const map = db.map<number>('m:', { ttl: '1h', schema: slowNumber });
    const [hash, list, set, board] = [db.hash('h'), db.list('l'), db.setOf('s'), db.sortedSet('z')];
    const write = (value: number) =>
      db.transaction(async (tx) => {
        tx.in(hash).setMany({ a: 1 });
        tx.in(list).push(1);
        tx.in(set).add('a');
        tx.in(board).increment('a');
        assert.equal(tx.in(db.queue('q')).add(1), undefined);
        tx.in(map).set('a', value);
        tx.increment('n');
        return typeof value === 'number' && (await tx.in(map).get('a'));
      });
    await assert.rejects(write('text' as never), /must be a number/);
    await db.set('n', 'text');
    await assert.rejects(write(1), /not an integer/);
    assert.deepEqual(await allKeys(db), ['n']);
    await db.delete('n');
    assert.equal(await write(7), 7);
    assert.equal(
      (await allKeys(db)).join(' '),
      'h l m:a n q:queue:jobs q:queue:waiting q:queue:wake s z',
    );
    assert.notEqual((await db.entry('m:a'))!.expiresAt, null);
  });

  it('runs the function again if a collection that it has read is changed', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const book = (name: string) => {
      const db = cluster.connect();
      return db.transaction(async (tx) => {
        const seats = tx.in(db.setOf('seats'));
        if ((await seats.size()) < 3) seats.add(name);
      });
    };
    await Promise.all([...'abcdefgh'].map(book));
    assert.equal(await cluster.connect().setOf('seats').size(), 3);
  });

  it('never returns what two reads of a changing collection have seen', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const list = db.list('l');
    let runs = 0;
    const sizes = await db.transaction(async (tx) => {
      const before = await tx.in(list).size();
      if (++runs === 1) await list.push(1);
      return [before, await tx.in(list).size()];
    });
    assert.deepEqual(sizes, [1, 1]);
  });

  it('reads the elements that it has not written, and guards them', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const [stock, seen, sales] = [db.hash<number>('h'), db.setOf('s'), db.sortedSet('z')];
    await stock.setMany({ a: 5, b: 5 });
    let runs = 0;
    await db.transaction(async (tx) => {
      for (const sku of ['a', 'b']) {
        tx.in(stock).set(sku, (await tx.in(stock).get(sku))! - 1);
        if (!(await tx.in(seen).has(sku))) tx.in(seen).add(sku);
        tx.in(sales).set(sku, ((await tx.in(sales).score(sku)) ?? 0) + 1);
        tx.expire('h', '1h');
      }
      tx.delete('s');
      for (const read of [tx.in(stock).size(), tx.in(sales).score('b'), tx.in(seen).has('c')])
        await assert.rejects(read, UsageError);
      if (++runs === 1) await stock.set('b', 9);
    });
    assert.deepEqual([await stock.getMany(['a', 'b']), await sales.size()], [[4, 8], 2]);
  });

  it("refuses a read of a collection that couldn't show the transaction's writes", {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const reading = db.transaction(async (tx) => {
      tx.in(db.hash('h')).set('a', 1);
      await tx.in(db.hash('h')).get('a');
    });
    await assert.rejects(reading, /has to read the collection h before it writes it/);
    await assert.rejects(
      db.transaction((tx) => tx.in('h' as never)),
      UsageError,
    );
  });
});

describe('tx.require', () => {
  it('refuses a lock of another database or cluster', { skip: slow }, async () => {
    const { cluster } = await start();
    const others = {
      database: cluster.connect({ database: 1 }),
      cluster: (await start()).cluster.connect(),
    };
    for (const [name, other] of Object.entries(others)) {
      const lock = await other.lock('lock');
      await assert.rejects(
        cluster.connect().transaction((tx) => tx.require(lock)),
        { code: 'USAGE', message: new RegExp(`a lock of another ${name}`) },
      );
    }
  });

  it('commits while the lock is held, however often it was renewed', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    await db.withLock('lock', { ttl: '1s' }, ({ signal, token }) =>
      db.transaction(async (tx) => {
        tx.require({ signal, token });
        await cluster.advance('3s');
        tx.set('written', 1);
      }),
    );
    assert.deepEqual(await allKeys(db), ['written']);
  });

  for (const hasConflict of [false, true]) {
    it(`throws without a retry if the lock is lost${hasConflict ? ', despite a conflict' : ''}`, {
      skip: slow,
    }, async () => {
      const db = (await start()).cluster.connect();
      const lock = await db.lock('lock');
      let runs = 0;
      const writing = db.transaction(async (tx) => {
        runs++;
        tx.set('written', String(await tx.get('read')));
        tx.require(lock);
        await db.set('lock', 'another holder');
        if (hasConflict) await db.set('read', 1);
      });
      await assert.rejects(writing, LockLostError);
      assert.deepEqual([runs, await db.get('written')], [1, null]);
    });
  }
});
