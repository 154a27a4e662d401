import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { parsed, type Schema } from '../../../src/client/context/schema.ts';
import { SchemaUpdate } from '../../../src/client/database/updates/schema-update.ts';
import { fc } from '../../properties.ts';

// The same function edits a value with a schema and without one. The fields x and y, which the schema
// strips, must end up in the same places.

interface Item {
  id?: number;
  n: number;
  owner?: Item;
  items: Item[];
  x?: unknown;
  y?: unknown;
}
type Edit = (item: Item) => Item;

const zodItem = (n: z.ZodType): z.ZodType => {
  const self = z.lazy(() => item);
  const item: z.ZodType = z.object({
    id: z.number().optional(),
    n,
    owner: self.optional(),
    items: z.array(self),
  });
  return item;
};
const valibotItem: v.GenericSchema = v.object({
  id: v.optional(v.number()),
  n: v.number(),
  owner: v.optional(v.lazy(() => valibotItem)),
  items: v.array(v.lazy(() => valibotItem)),
});
const ark = type.module({
  item: { '+': 'delete', 'id?': 'number', n: 'number', 'owner?': 'item', items: 'item[]' },
});

/** Few values, so that equal ids and equal content are common. */
const small = fc.nat(2);
const items = (depth: number): fc.Arbitrary<Item> =>
  fc.record(
    {
      id: small,
      n: small,
      items: depth === 0 ? fc.constant([]) : fc.array(items(depth - 1), { maxLength: 4 }),
      ...(depth > 0 && { owner: items(depth - 1) }),
      x: fc.nat(),
      y: fc.array(small, { maxLength: 1 }),
    },
    { requiredKeys: ['n', 'items'] },
  ) as fc.Arbitrary<Item>;

const EDITS = {
  spread: (item) => ({ ...item, n: item.n + 1 }),
  mutate: (item) => Object.assign(item, { n: item.n - 1 }),
  renumber: (item) => ({ ...item, id: item.n }),
  filter: (item) => ({ ...item, items: item.items.filter(({ n }) => n > 0) }),
  sort: (item) => Object.assign(item, { items: item.items.sort((a, b) => a.n - b.n) }),
  reverse: (item) => ({ ...item, items: item.items.toReversed() }),
  duplicate: (item) => ({ ...item, items: [...item.items, ...item.items.slice(0, 1)] }),
  insert: (item) => ({ ...item, items: [{ n: 100, items: [] }, ...item.items] }),
  promote: (item) =>
    item.items[0] ? { ...item, owner: item.items[0], items: item.items.slice(1) } : item,
  replace: ({ items }) => ({ n: 100, items }),
  replaceWithId: ({ items, n }) => ({ id: 100, n, items }),
  // The results of these two can have the content or id of an old object without being a spread of it.
  clone: (item) => structuredClone(item),
  rebuild: ({ id, items, n, owner }) => ({
    ...(id !== undefined && { id }),
    n,
    items,
    ...(owner && { owner }),
  }),
} satisfies Record<string, Edit>;
type EditName = keyof typeof EDITS;
type Step = 'owner' | 'each' | number;

function editAt(item: Item, [step, ...rest]: readonly Step[], edit: Edit): Item {
  if (step === undefined) return edit(item);
  if (step === 'owner')
    return item.owner ? { ...item, owner: editAt(item.owner, rest, edit) } : item;
  const edited = item.items.map((one, at) =>
    step === 'each' || step === at ? editAt(one, rest, edit) : one,
  );
  return { ...item, items: edited };
}

const paths = fc.array(fc.constantFrom<Step>('owner', 'each', 0, 1), { maxLength: 2 });
const programs = fc.array(fc.tuple(paths, fc.constantFrom(...(Object.keys(EDITS) as EditName[]))), {
  minLength: 1,
  maxLength: 5,
});

const all = (item: Item): Item[] => [
  item,
  ...(item.owner ? all(item.owner) : []),
  ...item.items.flatMap(all),
];
const contentOf = (item: Item): string => JSON.stringify(item, ['id', 'n', 'owner', 'items']);
const hiddenIn = ({ x, y }: Item): string => JSON.stringify({ x, y });

describe('stripped fields end up where they would without a schema', () => {
  const schemas = {
    Zod: zodItem(z.number()),
    'Zod and a coercion': zodItem(z.coerce.number()),
    Valibot: valibotItem,
    ArkType: ark.item,
  };
  for (const [name, schema] of Object.entries(schemas)) {
    it(`with ${name}`, async () => {
      const target = {
        key: 'k',
        parse: (text: string) => parsed(schema as Schema<Item>, text, 'k'),
      };
      let [carried, restored, refused] = [0, 0, 0];
      const property = fc.property(items(2), programs, async (old, program) => {
        const change: Edit = (item) =>
          program.reduce((one, [path, edit]) => editAt(one, path, EDITS[edit]), item);
        const json = JSON.stringify(old);
        const text = name.includes('coercion') ? json.replace(/"n":(\d)/g, '"n":"$1"') : json;
        const update = await SchemaUpdate.begin(target, text, await target.parse(text));
        const mayRestore = program.some(([, edit]) =>
          ['clone', 'rebuild', 'renumber'].includes(edit),
        );
        const result = await update.finish(change(update.argument)).catch((error: Error) => {
          assert.match(error.message, /would lose the stored/);
          return null;
        });
        const uses = (edits: RegExp) => program.some(([, edit]) => edits.test(edit));
        if (result === null) {
          assert.ok(uses(/insert|replace|clone|rebuild/), 'only a new object causes a refusal');
          return void refused++;
        }
        if (!uses(/replace|renumber/)) {
          const spreading = program.reduce<Item>(
            (one, [path, edit]) =>
              editAt(one, path, edit === 'rebuild' ? (same) => same : EDITS[edit]),
            JSON.parse(json),
          );
          const kept = new Set(['{}', ...all(JSON.parse(result.text)).map(hiddenIn)]);
          for (const one of all(spreading)) assert.ok(kept.has(hiddenIn(one)), 'a field was lost');
        }
        const [stored, plain] = [JSON.parse(result.text), change(JSON.parse(json))];
        assert.equal(contentOf(stored), contentOf(plain));
        assert.deepEqual(result.value, JSON.parse(contentOf(plain)));
        const hasOtherId = ![old.id, undefined].includes(plain.id) && old.id !== undefined;
        assert.equal(hiddenIn(stored), hiddenIn(hasOtherId ? plain : old));
        const expected = all(plain);
        for (const [at, item] of [...all(stored).entries()].slice(1)) {
          const own = hiddenIn(expected[at]!);
          if (own !== '{}') carried++;
          if (own !== '{}' || !mayRestore) assert.equal(hiddenIn(item), own);
          if (hiddenIn(item) === own) continue;
          restored++;
          const isSource = (one: Item) =>
            item.id === undefined ? contentOf(one) === contentOf(item) : one.id === item.id;
          assert.ok(all(old).filter(isSource).map(hiddenIn).includes(hiddenIn(item)));
        }
      });
      await fc.assert(property, { numRuns: 1000 });
      assert.ok(carried > 1000 && restored > 20, `${carried} carried, ${restored} restored`);
      assert.ok(refused > 20 && refused < 250, `${refused} refused`);
    });
  }
});
