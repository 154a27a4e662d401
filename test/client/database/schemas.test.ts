import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Database, StandardSchema } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { startWorld, type World } from '../test-world.ts';

// biome-ignore lint/suspicious/noExplicitAny: each row has values of its own shape.
type Convert = (value: any) => any;

/** Like the objects of Zod, it strips other fields. */
const object =
  (fields: Record<string, Convert>): Convert =>
  (value) =>
    Object.fromEntries(
      Object.entries(fields).map(([name, convert]) => [name, convert(value[name])]),
    );
const list =
  (item: Convert): Convert =>
  (items) =>
    items.map(item);
const same: Convert = (value) => value;
const cents: Convert = (euros) => euros * 100;
const count: Convert = (value) => ({ ...value, n: value.n + 1 });
const priced = object({ n: same, price: cents });
const items = list(object({ id: same, n: same, price: cents }));
const [A, B] = [
  { id: 'a', n: 0, price: 1, note: 'A' },
  { id: 'b', n: 0, price: 2, note: 'B' },
];
const renamed: Convert = ({ user_id, nick_name }) => ({ userId: user_id, nick: nick_name });
let ticks = 0;

/** What is stored before and after two updates. */
const ROWS: Record<string, [schema: Convert, before: unknown, change: Convert, after: unknown]> = {
  'keeps the stored form of a transformed field': [
    priced,
    { n: 0, price: 5 },
    count,
    { n: 2, price: 5 },
  ],
  'does so if the function modifies its argument': [
    async (value) => priced(value),
    { n: 0, price: 5 },
    (value) => Object.assign(value, count(value)),
    { n: 2, price: 5 },
  ],
  'does so if the function converts the field back': [
    priced,
    { n: 0, price: 5 },
    ({ n, price }) => ({ n: n + 1, price: price / 100 }),
    { n: 2, price: 5 },
  ],
  'does so if the output has another type': [
    object({
      n: same,
      tags: (text) => new Set(text.split(',')),
      big: BigInt,
      fee: (fee) => cents(fee ?? 1),
    }),
    { n: 0, tags: 'a,b', big: '7' },
    count,
    { n: 2, tags: 'a,b', big: '7' },
  ],
  'keeps stripped fields': [
    object({ n: same, inner: object({}) }),
    { n: 0, a: 1, inner: { b: 2 } },
    count,
    { n: 2, a: 1, inner: { b: 2 } },
  ],
  'keeps them beside a field that differs at each read': [
    object({ n: same, at: () => ticks++ }),
    { n: 0, a: 1 },
    count,
    { n: 2, a: 1 },
  ],
  'removes the fields that the function removes': [
    object({ n: same }),
    { n: 0, a: 1, b: 2 },
    () => ({ a: undefined }),
    { b: 2 },
  ],
  'follows items that move': [items, [A, B], (all) => all.slice(-1).map(count), [{ ...B, n: 2 }]],
  'follows items that the schema sorts': [
    (all) => items(all).sort((a: typeof A, b: typeof A) => a.id.localeCompare(b.id)),
    [B, A],
    list(count),
    [
      { ...A, n: 2 },
      { ...B, n: 2 },
    ],
  ],
  'follows copies of items without an id': [
    list(priced),
    [A, B],
    list(count),
    [
      { ...A, n: 2 },
      { ...B, n: 2 },
    ],
  ],
  'gives a new item no fields of the one that it replaces': [
    list(object({ id: same, n: same })),
    [A],
    () => [{ id: 'c', n: 0 }],
    [{ id: 'c', n: 0 }],
  ],
  'stores defaults, and trimmed and coerced fields': [
    object({ n: Number, role: (role) => role ?? 'user', name: (name) => name.trim() }),
    { n: '0', name: ' a ' },
    count,
    { n: 2, role: 'user', name: 'a' },
  ],
  'accepts a value that the schema changes once': [
    (name) => name.trim(),
    'a',
    (name) => `${name}b `,
    'abb ',
  ],
  'stores a migration': [
    (value) => ({ n: value.old ?? value.n }),
    { old: 5, a: 1 },
    count,
    { n: 7, a: 1 },
  ],
  'stores a migration of the default value': [
    (value) => ({ n: value.old ?? value.n ?? 0 }),
    { old: 0 },
    count,
    { n: 2 },
  ],
  'removes one renamed field, and keeps the other': [
    renamed,
    { user_id: 7, nick_name: 'a' },
    ({ userId }) => ({ userId }),
    { user_id: 7 },
  ],
  'accepts a value that the schema reads as missing': [
    object({ name: (name) => name?.trim() || undefined }),
    {},
    () => ({ name: ' ' }),
    { name: ' ' },
  ],
  'keeps a field that the schema renames': [
    ({ n, user_id }) => ({ n, userId: user_id }),
    { n: 0, user_id: 7 },
    count,
    { n: 2, user_id: 7 },
  ],
};

let world: World;
let db: Database;
before(async () => {
  world = await startWorld({ nodes: 1 });
  db = world.cluster.connect();
});
after(() => world.cluster.close());

describe('an update with a schema', () => {
  for (const [name, [schema, stored, change, expected]] of Object.entries(ROWS)) {
    it(name, { skip: slow }, async () => {
      const map = db.map('', { schema });
      await map.set('k', stored);
      for (let i = 0; i < 2; i++) await map.update('k', change);
      assert.deepEqual(await db.map('').get('k'), expected);
    });
  }

  it('refuses a change of a field that the schema renames', async () => {
    const withDefault: Convert = (value) => renamed({ nick_name: 'none', ...value });
    for (const [schema, stored] of [
      [renamed, {}],
      [renamed, { nick_name: 'a' }],
      [renamed, { user_id: 7, nick_name: 'a' }],
      [withDefault, { nick_name: 'a' }],
    ] as const) {
      const map = db.map('', { schema: list(schema) });
      await map.set('k', [stored]);
      const change = list((user) => Object.assign(user, { nick: 'b' }));
      await assert.rejects(map.update('k', change), { code: 'USAGE', message: /ignores 0\.nick/ });
      assert.deepEqual(await db.map('').get('k'), [stored]);
    }
  });

  it('refuses a change of a computed field, but not of its source', async () => {
    const map = db.map('', { schema: (({ n }) => ({ n, twice: 2 * n })) as Convert });
    await map.set('k', { n: 0 });
    await map.update('k', count);
    await assert.rejects(
      map.update('k', () => ({ n: 2, twice: 0 })),
      /ignores twice/,
    );
    assert.deepEqual(await map.get('k'), { n: 1, twice: 2 });
  });

  it('refuses a value that would drift', async () => {
    const map = db.map('', { schema: items });
    await map.set('k', [A]);
    const raising = map.update(
      'k',
      list((item) => ({ ...item, price: item.price + 1 })),
    );
    await assert.rejects(raising, {
      code: 'USAGE',
      key: 'k',
      message: /would change 0\.price again/,
    });
    assert.deepEqual(await db.map('').get('k'), [A]);
  });

  it('refuses a value that would drift out of its range', async () => {
    const schema: Convert = (price) => (price > 1000 ? assert.fail('too much') : cents(price));
    await db.set('k', 5);
    await assert.rejects(
      db.map('', { schema }).update('k', () => 600),
      /would change the value again/,
    );
  });

  it("doesn't take a modified Set for unchanged", async () => {
    const map = db.map('', { schema: ((all) => new Set([...all])) as Convert });
    await map.set('k', [1]);
    await assert.rejects(map.update('k', (set) => set.add(2)));
  });
});

describe('a map', () => {
  it('names the fields that its schema rejects', async () => {
    const issues = [{ message: 'no', path: ['items', { key: 0 }, 'price'] }, { message: 'never' }];
    const schema: StandardSchema<number> = { '~standard': { validate: () => ({ issues }) } };
    await assert.rejects(db.map('m:', { schema }).set('k', 1), {
      message: 'm:k: items.0.price: no; never',
    });
  });

  it('with a TTL honours keepTtl on existing keys', async () => {
    const map = db.map<number>('', { ttl: '1h' });
    const state = async () => [await map.get('k'), await db.call('TTL', 'k')];
    const keep = { keepTtl: true };
    for (const write of [
      (n: number) => map.set('k', n, keep),
      (n: number) => db.transaction((tx) => tx.in(map).set('k', n, keep)),
    ]) {
      await db.delete('k');
      await write(1);
      assert.deepEqual(await state(), [1, 3600]);
      await db.expire('k', null);
      await write(2);
      assert.deepEqual(await state(), [2, -1]);
      await db.expire('k', '1m');
      await write(3);
      assert.deepEqual(await state(), [3, 60]);
    }
    const guarded = { ...keep, ifRevision: (await db.entry('k'))!.revision };
    assert.deepEqual(
      [await map.set('k', 4, guarded), await map.set('k', 5, guarded)],
      [true, false],
    );
    assert.deepEqual(await state(), [4, 60]);
    await map.update('k', (n) => n);
    assert.deepEqual(await state(), [4, 3600]);
  });
});
