import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runInNewContext } from 'node:vm';
import { amount, slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { worlds } from '../test-world.ts';
import { refuses, type Untyped, untyped } from './untyped.ts';

const start = worlds({ nodes: 1 });
const BINARY = Uint8Array.of(0x22, 0xff, 0x22);

class Money {
  readonly currency = 'EUR';
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

class Person {
  readonly name = 'Ann';
  get initial(): string {
    return this.name[0]!;
  }
}

const LOST: readonly unknown[] = [
  new Set([1]),
  new Map(),
  Promise.resolve(1),
  new Error('no'),
  Object.assign(new Error('no'), { code: 1 }),
  /a/,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  1n,
  Symbol('a'),
  () => 1,
  new Date(Number.NaN),
  new Uint8Array(1),
  [undefined],
  'ab'.match(/a/),
  new Money(),
  Object(1),
  Object.create({ inherited: 1 }),
  new WeakMap(),
  [1].values(),
  runInNewContext('new Set([1])'),
];

describe("a value that wouldn't be read back", () => {
  it('is refused by every write, with its path', async () => {
    const world = await start();
    const db = untyped(world);
    for (const lost of LOST) {
      const value = { items: [{ tags: lost }] };
      for (const write of [
        () => db.map('m:').set('a', value),
        () => db.map('m:').update('a', () => value, { initial: 0 }),
        () =>
          db
            .map('m:', { schema: (same: unknown) => same })
            .update('a', () => value, { initial: 0 }),
        () => db.map('m:').hold('a', value),
        () => db.hash('h').set('a', value),
        () => db.list('l').push(value),
        () => db.queue('q').add(value),
        () => db.elect('e', { value }, () => {}),
        () => db.transaction((tx: Untyped) => tx.in(db.map('m:')).set('a', value)),
      ])
        await refuses(write, /value\.items\.0\.tags\S* is .*\. \w/);
    }
    await refuses(() => db.set('a', '😀'.slice(0, 1)), /surrogate/);
    assert.deepEqual([await db.call('DBSIZE'), world.warnings], [0, []]);
  });

  it('is not a Date, a toJSON, an undefined property, or an instance with fields', async () => {
    const map = untyped(await start()).map('m:');
    const other = runInNewContext('({ a: [{}] })');
    await map.set('a', [new Date(0), { toJSON: () => 1 }, { a: undefined }, new Person(), other]);
    assert.deepEqual(await map.get('a'), [
      '1970-01-01T00:00:00.000Z',
      1,
      {},
      { name: 'Ann' },
      { a: [{}] },
    ]);
  });

  it('is never stored, whatever the value', { skip: slow }, async () => {
    const db = untyped(await start());
    const map = db.map('m:');
    const text = fc.string({
      unit: fc.integer({ min: 0, max: 0xffff }).map((code) => String.fromCharCode(code)),
    });
    const leaves = [fc.double(), fc.maxSafeInteger(), fc.boolean(), fc.constant(null), text];
    const anything = fc.oneof(
      fc.anything({ values: leaves }),
      fc.anything({
        values: [...leaves, fc.constantFrom(...LOST)],
        withMap: true,
        withSet: true,
        withSparseArray: true,
        withTypedArray: true,
        withBoxedValues: true,
        withBigInt: true,
        maxDepth: 2,
      }),
    );
    /** Zero has no sign in JSON, and `0 === -0`. */
    const isEqual = (a: Untyped, b: Untyped): boolean =>
      a === b ||
      (typeof a === 'object' &&
        typeof b === 'object' &&
        a !== null &&
        b !== null &&
        Object.getPrototypeOf(a) === Object.getPrototypeOf(b) &&
        a.length === b.length &&
        Object.keys({ ...a, ...b }).every((name) => isEqual(a[name], b[name])));
    const outcomes = new Set<string>();
    const check = async (target: Untyped, value: unknown) => {
      const outcome = await target.set('a', value).then(
        () => 'stored',
        ({ code }: Untyped) => code,
      );
      outcomes.add(outcome);
      return outcome !== 'stored' || isEqual(value, await target.get('a'));
    };
    const parameters = { numRuns: amount(100, 600) };
    await fc.assert(
      fc.property(anything, (value) => check(map, value)),
      parameters,
    );
    await fc.assert(
      fc.property(text, (value) => check(db, value)),
      parameters,
    );
    assert.deepEqual([...outcomes].sort(), ['USAGE', 'stored']);
  });
});

describe("stored data that JavaScript can't hold", () => {
  it('is an error if it is a large number inside an object', async () => {
    const db = untyped(await start());
    for (const digits of ['9007199254740993', '-1234567890123456789', '1e400']) {
      await db.set('a', `{"note":"\\\\","user": {"id": ${digits}}}`);
      await refuses(() => db.map('').get('a'), /in value\.user\.id, which/);
    }
    await db.set(
      'a',
      '["9007199254740993",9007199254740992,1234567890123456800,0.12345678901234568,1e+21]',
    );
    assert.equal((await db.map('').get('a')).length, 5);
  });

  it("is an error if it isn't UTF-8, and stays as it is", async () => {
    const db = untyped(await start());
    await db.set('a', BINARY);
    await db.call('HSET', 'h', 'f', BINARY);
    for (const read of [
      () => db.map('').update('a', (text: string) => `${text}!`),
      () => db.map('').get('a'),
      () => db.map('a').entries().next(),
      () => db.get('a'),
      () => db.getMany(['a']),
      () => db.hash('h').get('f'),
      () => db.transaction(async (tx: Untyped) => tx.set('a', await tx.get('a'))),
    ])
      await refuses(read, /isn't UTF-8/);
    assert.deepEqual(await db.call('GET', 'a'), BINARY);
    await db.set('a', '\ufffd');
    assert.equal(await db.get('a'), '\ufffd');
  });

  it('is an error in a change or message only if the program reads its text', async () => {
    const db = untyped(await start());
    const [feed, news] = [await db.changes(), await db.subscribe('news')];
    await Promise.all([db.set('a', BINARY), db.publish('news', BINARY)]);
    const { value: change } = await feed[Symbol.asyncIterator]().next();
    const { value: message } = await news.messages().next();
    assert.deepEqual([change.key, [...message.bytes]], ['a', [...BINARY]]);
    await refuses(() => change.value, /isn't UTF-8/);
    await refuses(() => message.text, /isn't UTF-8/);
  });

  it('ends a listing at such a key, which can then be skipped', async () => {
    const db = untyped(await start());
    for (const key of ['k:a', Buffer.from('k:b\xff', 'latin1'), 'k:c']) await db.set(key, 1);
    for (const list of [
      (after: unknown) => db.keys('k:', { after }),
      (after: unknown) => db.map('k:').entries({ after }),
    ]) {
      const first = list(null);
      assert.match(String((await first.next()).value), /a/);
      const error = await first.next().catch((thrown: unknown) => thrown);
      assert.deepEqual([error.code, error.key], ['USAGE', undefined]);
      assert.match(String((await list(error.bytes).next()).value), /c/);
    }
  });
});

describe('an update whose schema hides stored data', () => {
  const item = ({ id, name }: Untyped) => (id === undefined ? { name } : { id, name });
  const schema = ({ items, name, role }: Untyped) => ({
    name,
    role: role === 'guest' ? role : 'user',
    items: items.filter((one: Untyped) => typeof one.name === 'string').map(item),
  });
  const [a, b] = [
    { name: 'a', secret: 1 },
    { name: 'b', secret: 2 },
  ];
  const user = { name: 'Ann', role: 'user', items: [a, b] };
  const admin = { ...user, role: 'admin' };
  const withIds = {
    ...user,
    items: [
      { ...a, id: 1 },
      { ...b, id: 2 },
    ],
  };
  const withItems = (change: (items: Untyped[]) => unknown) => (old: Untyped) => ({
    ...old,
    items: change(old.items),
  });

  it('is refused if it would drop that data', async () => {
    const db = untyped(await start());
    const rows: [object, (old: Untyped) => unknown, string][] = [
      [admin, ({ items, role }) => ({ name: 'Anna', role, items }), 'role'],
      [admin, (old) => ({ ...old, role: 'guest' }), 'role'],
      [admin, (old) => ({ ...structuredClone(old), name: 'Anna' }), 'role'],
      [user, withItems((items) => items.map(({ name }) => ({ name: `${name}!` }))), 'items.secret'],
      [user, withItems((items) => [items[0], { name: 'B' }]), 'items.secret'],
      [
        { ...user, items: [{ name: 'a' }, { name: 5 }] },
        withItems((items) => [...items, { name: 'c' }]),
        'items',
      ],
    ];
    for (const [stored, change, path] of rows) {
      await db.map('').set('u', stored);
      await refuses(
        () => db.map('', { schema }).update('u', change),
        new RegExp(`would lose the stored ${path},`),
      );
      assert.deepEqual(await db.map('').get('u'), stored);
    }
  });

  it('works if that data stays, or goes with its object', async () => {
    const world = await start();
    const db = untyped(world);
    const c = { id: 3, name: 'c' };
    const rows: [object, (old: Untyped) => unknown, object][] = [
      [admin, (old) => ({ ...old, name: 'Anna' }), { name: 'Anna' }],
      [user, withItems((items) => items.slice(1)), { items: [b] }],
      [user, withItems((items) => [...items, c]), { items: [a, b, c] }],
      [
        user,
        withItems((items) => [...structuredClone(items), { name: 'c' }]),
        { items: [a, b, { name: 'c' }] },
      ],
      [withIds, withItems((items) => [items[1], c]), { items: [{ ...b, id: 2 }, c] }],
      [withIds, withItems((items) => items.map(item)), {}],
    ];
    for (const [stored, change, changed] of rows) {
      await db.map('').set('u', stored);
      await db.map('', { schema }).update('u', change);
      assert.deepEqual(await db.map('').get('u'), { ...stored, ...changed }, String(change));
    }
    assert.deepEqual(world.warnings, []);
  });
});

describe('an update whose schema masks, rounds or limits a field', () => {
  it('keeps the stored value, unless the function changes the field', async () => {
    const db = untyped(await start());
    const stored = { n: 1, card: '4111111111111234', price: 19.49, scores: [5000, 7] };
    const schema = (value: typeof stored) => ({
      n: value.n,
      card: `****${value.card.slice(-4)}`,
      price: Math.round(value.price),
      scores: value.scores.map((score) => Math.min(score, 100)),
    });
    await db.set('a', JSON.stringify(stored));
    await db.map('', { schema }).update('a', (old: object) => ({ ...old, n: 2 }));
    assert.deepEqual(JSON.parse(await db.get('a')), { ...stored, n: 2 });
    await db.map('', { schema }).update('a', (old: object) => ({ ...old, price: 25 }));
    assert.deepEqual(JSON.parse(await db.get('a')), { ...stored, n: 2, price: 25 });
  });
});
