import { childOf, isFields, isSame, sourceOf, type Tree, textOf } from './tree.ts';

/* Schemas and updates can sort and filter lists, so an item's index doesn't tell where it came from. */

/** For each item of a list, its index in an earlier list; undefined if it is new. */
type Origins = (number | undefined)[];

/** What an item is recognised by; undefined if it has no such thing. */
type Mark = (item: Tree) => unknown;

/** Pairs the items that have the same mark, in their order. Each mark applies to those still unpaired. */
function paired(items: readonly Tree[], earlier: readonly Tree[], marks: readonly Mark[]): Origins {
  const origins: Origins = items.map(() => undefined);
  for (const markOf of marks) {
    const taken = new Set(origins);
    const free = new Map<unknown, number[]>();
    for (let at = earlier.length - 1; at >= 0; at--) {
      const mark = taken.has(at) ? undefined : markOf(earlier[at]);
      if (mark === undefined) continue;
      if (!free.has(mark)) free.set(mark, []);
      free.get(mark)!.push(at);
    }
    for (const [at, item] of items.entries()) origins[at] ??= free.get(markOf(item))?.pop();
  }
  return origins;
}

/** Finds the stored item for each item of the schema's output, by the fields that it has left alone. */
export function storedOrigins(output: readonly Tree[], stored: readonly Tree[]): Origins {
  const [first] = output;
  const names = Object.keys(isFields(first) ? first : {}).filter((name) => {
    const mark: Mark = (item) => textOf(childOf(item, name));
    return !paired(output, stored, [mark]).includes(undefined);
  });
  if (names.length === 0 && output.length !== stored.length) return [];
  return paired(output, stored, [(item) => textOf(names.map((name) => childOf(item, name)))]);
}

const idOf = (item: Tree): Tree => childOf(item, 'id');

/** Finds the old item for each item that an update has returned: the same object, one with the same `id`
 *  or content, or a similar one at the same index. */
export function updatedOrigins(items: readonly Tree[], old: readonly Tree[]): Origins {
  const origins = paired(items, old, [sourceOf, textOf, idOf]);
  const taken = new Set(origins);
  return origins.map(
    (origin, at) => origin ?? (!taken.has(at) && isEdited(items[at], old[at]) ? at : undefined),
  );
}

/** Whether an item looks like a changed copy of the old one: at least half of the fields are the same. */
function isEdited(item: Tree, old: Tree): boolean {
  if (!isFields(item) || !isFields(old)) return old !== undefined;
  const names = Object.keys(old);
  const changed = names.filter((name) => !isSame(childOf(item, name), old[name]));
  return !changed.includes('id') && changed.length <= Math.max(1, names.length / 2);
}
