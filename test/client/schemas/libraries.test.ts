import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Database, Hash, Queue, Schema, TypedMap } from '../../../src/api/index.ts';
import { Prng } from '../../../src/base/prng.ts';
import { startWorld, type World } from '../test-world.ts';

// biome-ignore lint/suspicious/noExplicitAny: each row has values of its own shape.
type Change = (value: any) => any;
/** `after` is what is stored, or the error. */
type Row = [schema: Schema<unknown>, before: unknown, change: Change, after: unknown];

const n = z.number();
const cents = n.transform((euros) => euros * 100);
const plan = z.enum(['free', 'pro']).catch('free');
const owned = z.object({ owner: z.object({ id: n.optional(), name: z.string() }) });
const counters = z.array(z.object({ id: n.optional(), n }));
const accounts = z.array(z.object({ n, plan }));
const mapped = z.object({
  n,
  m: z.record(z.string(), n).transform((all) => new Map(Object.entries(all))),
});
const users = z.array(
  z
    .object({ n, user_id: n.default(0), nick_name: z.string().default('') })
    .transform((user) => ({ n: user.n, userId: user.user_id, nick: user.nick_name })),
);
const roles = z.object({ n, roles: z.array(z.enum(['user'])).catch([]) });
const ANN = { owner: { id: 1, name: 'ann', admin: true } };
const USERS = [
  { n: 0, user_id: 1, nick_name: 'a', x: 1 },
  { n: 0, user_id: 2, nick_name: 'b' },
];

const count: Change = (value) => ({ ...value, n: value.n + 1 });
const each =
  (change: Change): Change =>
  (all) =>
    all.map(change);
const cloned =
  (change: Change): Change =>
  (value) =>
    change(structuredClone(value));
const lower: Change = (all: { n: number }[]) =>
  all.map((one) => ({ ...one, n: one.n - 1 })).filter((one) => one.n > 0);

class Counter {
  n: number;
  constructor(start: number) {
    this.n = start;
  }
  add(): this {
    this.n++;
    return this;
  }
}

class Tagged extends Counter {
  get [Symbol.toStringTag](): string {
    return 'Tagged';
  }
}

const positive = z.object({ n, all: counters.transform((all) => all.filter((one) => one.n > 0)) });
const byName = z.object({ all: z.record(z.string(), z.object({ n })) });
const member = z.discriminatedUnion('kind', [
  z.object({ id: n, kind: z.literal('guest') }),
  z.object({ id: n, kind: z.literal('staff'), admin: z.boolean().optional() }),
]);

const lost = (path: string) => new RegExp(`would lose the stored ${path}, which`);

const ROWS: Record<string, Row> = {
  'refuses to replace an object by one with another id': [
    owned,
    ANN,
    () => ({ owner: { id: 2, name: 'bob' } }),
    lost('owner.admin'),
  ],
  'refuses to replace it by one without an id': [
    owned,
    ANN,
    () => ({ owner: { name: 'bob' } }),
    lost('owner.admin'),
  ],
  'recognises a rebuilt object by its id': [
    owned,
    ANN,
    () => ({ owner: { id: 1, name: 'Ann' } }),
    { owner: { ...ANN.owner, name: 'Ann' } },
  ],
  'recognises a rebuilt object by its content': [
    counters,
    [
      { n: 1, x: 1 },
      { n: 2, x: 2 },
    ],
    () => [{ n: 2 }],
    [{ n: 2, x: 2 }],
  ],
  "doesn't choose between equal objects": [
    counters,
    [
      { n: 1, x: 1 },
      { n: 1, x: 2 },
    ],
    () => [{ n: 1 }],
    lost('x'),
  ],
  "doesn't take a spread for the item whose content it gets": [
    counters,
    [{ n: 1, price: 1 }, { n: 2 }],
    lower,
    [{ n: 1 }],
  ],
  'nor a clone': [
    counters,
    [
      { n: 1, price: 1 },
      { n: 2, price: 900 },
    ],
    cloned(lower),
    [{ n: 1, price: 900 }],
  ],
  'gives nothing to a new item beside clones': [
    counters,
    [{ n: 5, x: 1 }],
    cloned((all) => [...lower(all), { n: 0 }]),
    [{ n: 4, x: 1 }, { n: 0 }],
  ],
  'lets the function check a record with the schema': [
    byName,
    { all: { a: { n: 1, x: 1 } } },
    (old) => byName.parse({ all: { ...old.all, b: { n: 2 } } }),
    { all: { a: { n: 1, x: 1 }, b: { n: 2 } } },
  ],
  'refuses to drop a field that reads would then show': [
    z.array(member),
    [1, 2].map((id) => ({ id, kind: 'guest', admin: true })),
    each(({ id }) => ({ id, kind: id === 1 ? 'staff' : 'guest' })),
    lost('admin'),
  ],
  'refuses to move stripped fields to a strict list': [
    z.object({ open: counters, done: z.array(z.strictObject({ n })) }),
    { open: [1, 2].map((x) => ({ n: x, x })), done: [] },
    ({ open }) => ({ open: open.slice(1), done: [open[0]] }),
    lost('x'),
  ],
  'compares a field whose name is stripped elsewhere': [
    z.object({ all: counters }),
    { n: 0, all: [1, 2].map((x) => ({ n: x, x })) },
    () => ({ all: [{ n: 2 }] }),
    { n: 0, all: [{ n: 2, x: 2 }] },
  ],
  'stores an instance with a tag': [
    z.object({ n }).transform((one) => new Tagged(one.n)),
    { n: 0 },
    (one) => one.add(),
    { n: 1 },
  ],
  'keeps the input of unchanged built-in objects': [
    z.object({
      n,
      query: z.string().transform((text) => new URLSearchParams(text)),
      locale: z.string().transform((text) => new Intl.Locale(text)),
    }),
    { n: 0, query: 'a=1', locale: 'de' },
    count,
    { n: 1, query: 'a=1', locale: 'de' },
  ],
  'keeps the fields of frozen objects': [
    z.array(z.object({ n }).readonly()).readonly(),
    [{ n: 0, x: 1 }],
    each(count),
    [{ n: 1, x: 1 }],
  ],
  'keeps the fields of instances': [
    z.array(z.object({ n }).transform((one) => new Counter(one.n))),
    [
      { n: 0, x: 1 },
      { n: 0, add: 2 },
    ],
    each((one) => one.add()),
    [
      { n: 1, x: 1 },
      { n: 1, add: 2 },
    ],
  ],
  'keeps a field called __proto__': [
    counters,
    JSON.parse('[{"n":0,"__proto__":{"id":1}}]'),
    each(count),
    JSON.parse('[{"n":1,"__proto__":{"id":1}}]'),
  ],
  "doesn't guess which item the schema has sorted where": [
    z
      .array(z.object({ name: z.string().toUpperCase() }))
      .transform((all) => all.sort((a, b) => a.name.localeCompare(b.name))),
    [
      { name: 'b', x: 2 },
      { name: 'a', x: 1 },
    ],
    (all) => all.slice(1),
    lost('x'),
  ],
  'keeps such a list while it is unchanged': [
    z
      .array(z.object({ name: z.string().toUpperCase() }))
      .transform((all) => all.sort((a, b) => a.name.localeCompare(b.name))),
    ['b', 'a'].map((name, x) => ({ name, x })),
    (all) => [...all],
    ['b', 'a'].map((name, x) => ({ name, x })),
  ],
  'keeps the items that the schema filters out': [
    positive,
    { n: 0, all: [{ n: 0 }, { n: 1 }] },
    count,
    { n: 1, all: [{ n: 0 }, { n: 1 }] },
  ],
  'refuses a change of an item in their list': [
    positive,
    { n: 0, all: [{ n: 0 }, { n: 1, x: 1 }] },
    (old) => ({ ...old, all: old.all.map(count) }),
    lost('all'),
  ],
  'refuses a push to their list': [
    positive,
    { n: 0, all: [{ n: 0 }, { n: 1 }] },
    (old) => {
      old.all.push({ n: 2 });
      return old;
    },
    lost('all'),
  ],
  'keeps the rest of a tuple': [
    v.object({ n: v.number(), pair: v.tuple([v.number()]) }),
    { n: 0, pair: [1, 2] },
    count,
    { n: 1, pair: [1, 2] },
  ],
  'accepts a change after which the schema sorts differently': [
    counters.transform((all) => all.sort((a, b) => a.n - b.n)),
    [1, 2].map((id) => ({ id, n: id })),
    ([first, second]) => [{ ...first, n: 3 }, second],
    [
      { id: 1, n: 3 },
      { id: 2, n: 2 },
    ],
  ],
  'refuses a changed Set': [
    z.array(n).transform((all) => new Set(all)),
    [1],
    (all) => all.add(2),
    /value is an instance of Set/,
  ],
  'keeps the transformed fields of clones': [
    z.array(z.object({ n, price: cents })),
    [
      { n: 1, price: 1 },
      { n: 2, price: 9 },
    ],
    cloned(lower),
    [{ n: 1, price: 9 }],
  ],
  'keeps the renamed fields of clones': [users, USERS, cloned(each(count)), USERS.map(count)],
  'keeps the hidden source of a computed field': [
    z.object({ n, rate: n.default(1) }).transform((one) => ({ n: one.n, total: one.n * one.rate })),
    { n: 1, rate: 5 },
    count,
    { n: 2, rate: 5 },
  ],
  'refuses a change of a renamed field in a clone': [
    users,
    USERS,
    cloned(each((one) => ({ ...one, n: 1, nick: 'b' }))),
    /its schema ignores/,
  ],
  'keeps a record that is read as a Map': [
    mapped,
    { n: 0, m: { a: 1 } },
    count,
    { n: 1, m: { a: 1 } },
  ],
  'refuses a changed Map': [
    mapped,
    { n: 0, m: { a: 1 } },
    (old) => ({ ...old, m: old.m.set('b', 2) }),
    /value\.m is an instance of Map/,
  ],
  'accepts its input instead': [
    mapped,
    { n: 0, m: { a: 1 } },
    () => ({ n: 0, m: { b: 2 } }),
    { n: 0, m: { b: 2 } },
  ],
  'refuses NaN': [
    z.object({ n: n.nullable() }),
    { n: 0 },
    () => ({ n: Number.NaN }),
    /value\.n is NaN/,
  ],
  'refuses an invalid date': [
    z.coerce.date(),
    '2020-01-01',
    () => new Date('?'),
    /a Date that is invalid/,
  ],
  'stores a date': [z.coerce.date(), '2020-01-01', () => new Date(0), '1970-01-01T00:00:00.000Z'],
  'keeps a caught field': [
    z.object({ n, plan, role: z.string().default('user'), on: z.coerce.boolean() }),
    { n: 0, plan: 'team', on: 1 },
    count,
    { n: 1, plan: 'team', role: 'user', on: true },
  ],
  'does so with Valibot': [
    v.object({ n: v.number(), plan: v.fallback(v.picklist(['free']), 'free') }),
    { n: 0, plan: 'team' },
    count,
    { n: 1, plan: 'team' },
  ],
  'does so only for its own object': [
    accounts,
    [{ n: 0, plan: 'team' }],
    (all) => [{ n: 0, plan: 'free' }, count(all[0])],
    [
      { n: 0, plan: 'free' },
      { n: 1, plan: 'team' },
    ],
  ],
  'refuses a clone of an object with a caught field': [
    accounts,
    [
      { n: 0, plan: 'team' },
      { n: 1, plan: 'free' },
    ],
    cloned((all) => [all[0], count(all[1])]),
    lost('plan'),
  ],
  'refuses a literal in its place': [
    accounts,
    [{ n: 0, plan: 'team' }],
    () => [{ n: 1, plan: 'free' }],
    lost('plan'),
  ],
  'keeps caught items': [
    z.array(plan),
    ['team', 'free'],
    (all) => all.unshift('pro') && all,
    ['pro', 'team', 'free'],
  ],
  'refuses a spread of a list with caught items': [
    z.array(plan),
    ['team'],
    (all) => [...all, 'pro'],
    lost('value'),
  ],
  'refuses a literal in place of such a list': [
    z.array(plan),
    ['team'],
    () => ['free'],
    lost('value'),
  ],
  'refuses a literal in place of a caught list': [
    roles,
    { n: 0, roles: ['admin', 'mod'] },
    (old) => ({ ...old, roles: [] }),
    lost('roles'),
  ],
  'does so in a mutation': [
    roles,
    { n: 0, roles: ['admin', 'mod'] },
    (old) => Object.assign(old, { roles: [] }),
    lost('roles'),
  ],
  'does so for a filtered list': [
    positive,
    { n: 0, all: [{ n: 0 }] },
    (old) => ({ ...old, all: [] }),
    lost('all'),
  ],
  'does so for a caught object': [
    z.object({ n, size: z.object({ w: n }).catch({ w: 1 }) }),
    { n: 0, size: { width: 5 } },
    (old) => ({ ...old, size: { w: 1 } }),
    lost('size'),
  ],
  'does so for the whole value': [plan, 'team', () => 'free', lost('value')],
  'refuses a literal that repeats a fallback': [
    z.object({ name: z.string(), role: z.enum(['user']).catch('user') }),
    { name: 'ann', role: 'admin' },
    () => ({ name: 'bob', role: 'user' }),
    lost('role'),
  ],
  'does so if it has the same id': [
    z.array(z.object({ id: n, plan })),
    [{ id: 1, plan: 'team' }],
    () => [{ id: 1, plan: 'free' }],
    lost('plan'),
  ],
  'keeps a caught field in a mutation': [
    z.object({ n, plan }),
    { n: 0, plan: 'team' },
    (old) => Object.assign(old, { n: 1 }),
    { n: 1, plan: 'team' },
  ],
  'keeps caught objects in a new list': [
    z.array(z.object({ n }).catch({ n: 0 })),
    ['team', { n: 1 }],
    (all) => [...all].reverse(),
    [{ n: 1 }, 'team'],
  ],
  'refuses a root with another id': [
    z.object({ id: n }),
    { id: 1, admin: true },
    () => ({ id: 2 }),
    lost('admin'),
  ],
  'gives the stripped fields to a root with the same id': [
    z.object({ id: n }),
    { id: 1, admin: true },
    () => ({ id: 1 }),
    { id: 1, admin: true },
  ],
  'shows stripped fields to the function': [
    z.object({ usage: z.object({ cpu: n, ram: n }), n }),
    { usage: { cpu: 1, ram: 2, resetAt: 100 }, n: 0 },
    (old) => ({ ...old, n: Object.values<number>(old.usage).reduce((a, b) => a + b) }),
    { usage: { cpu: 1, ram: 2, resetAt: 100 }, n: 103 },
  ],
  'keeps a caught list': [
    z.object({ n, all: z.array(n).catch([]) }),
    { n: 0, all: [1, 'a'] },
    count,
    { n: 1, all: [1, 'a'] },
  ],
  'keeps a caught object': [
    z.object({ n, size: z.object({ w: n }).catch({ w: 1 }) }),
    { n: 0, size: { width: 5 } },
    count,
    { n: 1, size: { width: 5 } },
  ],
  'refuses a change of a caught object': [
    z.object({ a: n, b: n }).catch({ a: 0, b: 0 }),
    { a: 'x', b: 5 },
    (old) => ({ ...old, b: 1 }),
    lost('a, b'),
  ],
  'refuses a change of a caught field': [plan, 'team', () => 'pro', lost('value')],
  'keeps a field for which a transform has a fallback': [
    z.object({ n, plan: z.string().transform((old) => (old === 'pro' ? old : 'free')) }),
    { n: 0, plan: 'team' },
    count,
    { n: 1, plan: 'team' },
  ],
  'stores a migrated field': [
    z.object({ n, plan: z.string().transform((old) => (old === 'basic' ? 'free' : old)) }),
    { n: 0, plan: 'basic' },
    count,
    { n: 1, plan: 'free' },
  ],
  'stores a raised version': [
    z.preprocess((old) => ({ ...(old as object), version: 2 }), z.object({ n, version: n })),
    { n: 0, version: 1 },
    count,
    { n: 1, version: 2 },
  ],
};

describe('a schema of a real library', () => {
  let world: World;
  let db: Database;
  before(async () => {
    world = await startWorld({ nodes: 1 });
    db = world.cluster.connect();
  });
  after(() => world.cluster.close());

  for (const [name, [schema, stored, change, expected]] of Object.entries(ROWS)) {
    it(name, async () => {
      await db.map(name).set('', stored);
      const updated = db.map(name, { schema }).update('', change);
      const isRefused = expected instanceof RegExp;
      await (isRefused ? assert.rejects(updated, { code: 'USAGE', message: expected }) : updated);
      assert.deepEqual(await db.map(name).get(''), isRefused ? stored : expected);
    });
  }

  it('returns no stripped field from an update', async () => {
    const map = db.map('secret', { schema: z.array(z.object({ name: z.string().trim() })) });
    for (const name of ['b', ' b ']) {
      await db.map('secret').set('', [{ name: 'a', password: 'p' }]);
      assert.deepEqual(
        await map.update(
          '',
          each((one) => ({ ...one, name })),
        ),
        [{ name }],
      );
    }
  });

  it('refuses to store a random fallback', async () => {
    await db.map('random').set('', { n: 0, id: 'old' });
    const random = new Prng(1);
    const map = db.map('random', { schema: z.object({ n, id: n.catch(() => random.float()) }) });
    await assert.rejects(map.update('', count), lost('id'));
  });

  it('sees only real values if it hides nothing', async () => {
    const seen: unknown[] = [];
    const item = z.looseObject({ name: z.string().trim(), plan, at: z.coerce.date().optional() });
    const schema = z.preprocess(
      (value) => seen.push(structuredClone(value)) && value,
      z.array(item),
    );
    const stored = [{ name: 'a', plan: 'pro', at: new Date(0).toJSON(), more: 1 }];
    const map = db.map('real', { schema });
    for (const name of ['b', ' b ', ' a ']) {
      await db.map('real').set('', stored);
      seen.length = 0;
      await map.update(
        '',
        each((one) => ({ ...one, name })),
      );
      const real = ['a', name, name.trim()].map((one) =>
        JSON.stringify([{ ...stored[0], name: one }]),
      );
      for (const value of seen)
        assert.ok(real.includes(JSON.stringify(value)), JSON.stringify(value));
    }
  });

  it("refuses a new field that it doesn't know", async () => {
    await db.map('unknown').set('', { n: 0 });
    const map = db.map('unknown', { schema: z.object({ n }) });
    await assert.rejects(
      map.update('', (old) => ({ ...old, x: 1 })),
      /its schema ignores x/,
    );
  });

  it('refuses an initial value that drifts', async () => {
    const map = db.map('initial', { schema: z.object({ n, price: cents }) });
    await assert.rejects(
      map.update('', count, { initial: { n: 0, price: 500 } }),
      /change price again/,
    );
    await map.update('', count, { initial: { n: 0, price: 0 } });
    assert.deepEqual(await map.get(''), { n: 1, price: 0 });
  });

  it('refuses a change of a renamed field in an initial value', async () => {
    const schema = z
      .object({ user_id: n.nullish() })
      .transform((user) => ({ userId: user.user_id ?? null }));
    const map = db.map('renamed', { schema });
    await assert.rejects(
      map.update('', (old) => ({ ...old, userId: 5 }), { initial: { userId: null } }),
      /not updated: its schema ignores userId/,
    );
    assert.equal(await map.get(''), null);
  });

  it('runs twice in an update if it only strips fields', async () => {
    let runs = 0;
    await db.map('runs').set(
      '',
      Array.from({ length: 2000 }, (_, x) => ({ n: x, x })),
    );
    await db.map('runs', { schema: counters.refine(() => ++runs) }).update('', lower);
    assert.equal(runs, 2);
  });

  // `npm run check` tests the types.
  it('gives reads the type of its output, and writes also that of its input', async () => {
    type User = { name: string; role: string };
    const zod = z.object({ name: z.string(), role: z.string().default('user') });
    const valibot = v.object({ name: v.string(), role: v.optional(v.string(), 'user') });
    const ark = type({ name: 'string', role: 'string = "user"' });
    const ann = { name: 'ann' };
    for (const map of [
      db.map('m', { schema: zod }),
      db.map('m', { schema: valibot }),
      db.map('m', { schema: ark }),
    ]) {
      await map.set('', ann);
      assert.equal((await map.get(''))?.role.length, 4);
      const initial = { name: '', role: '' };
      const typed: TypedMap<User> = map;
      assert.equal((await typed.update('', (user) => user, { initial })).name, 'ann');
      // @ts-expect-error: the key may be missing.
      (await typed.update('', (user) => user)) satisfies User;
      // @ts-expect-error: the function may delete it.
      (await typed.update('', (user) => (user.name ? null : user), { initial })) satisfies User;
    }
    for (const hash of [
      db.hash('h', { schema: zod }),
      db.hash('h', { schema: valibot }),
      db.hash('h', { schema: ark }),
    ]) {
      await hash.set('a', ann);
      await hash.setMany({ ann });
      assert.equal((await (hash satisfies Hash<User>).get('a'))?.role.length, 4);
      // @ts-expect-error: the name has no default.
      await assert.rejects(hash.set('a', {}));
    }
    const [queue, list] = [
      db.queue('q', { schema: ark, attempts: 1 }),
      db.list('l', { schema: valibot }),
    ];
    await (queue satisfies Queue<User>).add(ann);
    await db.transaction((tx) => {
      tx.in(queue).add(ann);
      tx.in(list).push(ann);
    });

    const annotated: z.ZodType<User> = zod;
    const generic: v.GenericSchema<unknown, User> = valibot;
    // @ts-expect-error: the unknown input doesn't allow every value.
    await assert.rejects(db.map('m', { schema: annotated }).set('', 42));
    // @ts-expect-error: nor with Valibot.
    await assert.rejects(db.map('m', { schema: generic }).set('', 42));
    // @ts-expect-error: nor in a queue.
    await assert.rejects(db.queue('q', { schema: annotated }).add(42));
    await db.map('m', { schema: z.coerce.number() }).set('', '5');
    await db.map<User>('m', { schema: ark }).set('', { ...ann, role: '' });
    await db.map<User, typeof ann>('m', { schema: zod }).set('', ann);
    const open = <T>(schema: z.ZodType<T>): TypedMap<T> => db.map('m', { schema });
    assert.equal((await open(zod).get(''))?.role, 'user');
  });
});
