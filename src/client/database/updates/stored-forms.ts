import type { NewValue } from './new-value.ts';
import type { OldValue, Origin, Place } from './old-value.ts';
import {
  childOf,
  type Fields,
  groupBy,
  isBranch,
  isFields,
  isList,
  isSame,
  mapFields,
  put,
  type Tree,
  textOf,
} from './tree.ts';

/** The stored data that an update can keep or leave out, by the names of its fields. `moved` are the
 *  stripped fields of objects that are now in another field or list, whose schema may be stricter.
 *  `lossy` are the fields whose output has lost something, as by rounding or masking. */
export type Kind = 'stripped' | 'moved' | 'consumed' | 'caught' | 'lossy';
export type Omitted = Readonly<Record<Kind, ReadonlySet<string>>>;

/** The origins at one place, by their output. It has none where one output has several stored forms. */
interface Index {
  readonly keyOf: (output: Tree) => string;
  readonly origins: ReadonlyMap<string, Origin | undefined>;
}

/**
 * Turns the output of a schema back into its input, as far as the old value shows how. If 5 was read as
 * 500, then 500 in the same field is stored as 5, whichever object has it. A fallback says nothing about
 * the stored value. So that stays only in the object or list that the function has got, not in a literal.
 */
export class StoredForms {
  /** The names of the fields of each kind. */
  readonly names: Omitted;
  private readonly old: OldValue;
  private readonly transformed: ReadonlyMap<unknown, Index>;
  private readonly renamed: ReadonlyMap<unknown, Index>;

  constructor(old: OldValue) {
    const kept = groupBy(old.kept, ({ keeps }) => keeps);
    const consuming = old.reduced.filter(({ consumed }) => consumed.length > 0);
    this.old = old;
    this.names = {
      stripped: old.stripped,
      moved: old.stripped,
      consumed: new Set(consuming.flatMap(({ consumed }) => consumed)),
      caught: new Set(old.kept.filter(({ keeps }) => keeps !== 'transformed').map(fieldOf)),
      lossy: new Set([...old.lossy].map(fieldOf)),
    };
    this.transformed = byPlace(kept.get('transformed') ?? [], (origins) =>
      indexOf(origins, textOf, ({ stored }) => stored),
    );
    this.renamed = byPlace(consuming, (origins) => {
      const parts = origins.flatMap(({ parts }) => [...(parts?.values() ?? [])]);
      const made = parts.filter(({ place }) => place.isRenamed);
      const names = [...new Set(made.map(({ name }) => name))];
      return indexOf(
        origins,
        (output) => textOf(names.map((name) => childOf(output, name))),
        ({ consumed, stored }) => consumed.map((name) => [name, childOf(stored, name)]),
      );
    });
  }

  /** The value with the stored forms of its unchanged fields. @param written gets their origins */
  inputFor(value: NewValue, omitted: Omitted, written: Set<Origin>): Tree {
    const { converted, lossy, root } = this.old;
    const convert = (
      tree: Tree,
      before: Origin | undefined,
      at: Place | undefined,
      isInMoved: boolean,
      isInOld: boolean,
    ): Tree => {
      const own = isBranch(tree) ? value.origins.get(tree) : undefined;
      const [origin, place] = [own ?? before, own?.place ?? at];
      if (place === undefined) return tree;
      const isMoved = isInMoved || place !== at;
      const isOld = isBranch(tree) ? value.isOld(tree) : isInOld;
      const isKept =
        origin?.keeps === 'caught' || origin?.keeps === 'unpaired'
          ? (isOld || origin.keeps === 'unpaired') && !omitted.caught.has(fieldOf(origin))
          : origin?.keeps ||
            (origin !== undefined && lossy.has(origin) && !omitted.lossy.has(fieldOf(origin)));
      const form = isKept ? origin : lookUp(this.transformed.get(place), tree);
      if (form !== undefined && value.isUnchanged(form, tree)) {
        written.add(form);
        return form.stored;
      }
      if (isList(tree)) {
        const olds = place.hidesData || lossy.size > 0 ? plainItems(tree, origin) : [];
        return tree.map((item, i) => convert(item, olds[i], place.find(i), isMoved, isOld));
      }
      if (!isFields(tree)) return tree;
      const fields = mapFields(tree, (field, name) =>
        (omitted.stripped.has(name) || (isMoved && omitted.moved.has(name))) &&
        place.stripped.has(name)
          ? undefined
          : convert(field, own?.parts?.get(name), place.find(name), isMoved, isOld),
      );
      return withConsumed(fields, own ?? lookUp(this.renamed.get(place), tree), omitted);
    };
    return converted.length + omitted.stripped.size + omitted.moved.size === 0
      ? value.tree
      : convert(value.tree, root, root.place, false, false);
  }
}

const fieldOf = ({ name, parent }: Origin): string =>
  typeof name === 'string' || parent === null ? String(name) : fieldOf(parent);

function byPlace(
  origins: readonly Origin[],
  index: (origins: Origin[]) => Index,
): Map<unknown, Index> {
  return new Map(
    [...groupBy(origins, ({ place }) => place)].map(([place, some]) => [place, index(some)]),
  );
}

function indexOf(
  all: readonly Origin[],
  keyOf: Index['keyOf'],
  formOf: (origin: Origin) => Tree,
): Index {
  const origins = new Map<string, Origin | undefined>();
  for (const origin of all) {
    const key = keyOf(origin.output);
    const other = origins.get(key);
    if (!origins.has(key)) origins.set(key, origin);
    else if (other !== undefined && !isSame(formOf(other), formOf(origin))) {
      origins.set(key, undefined);
      origin.place.noteHiddenData();
    }
  }
  return { keyOf, origins };
}

const lookUp = (index: Index | undefined, output: Tree): Origin | undefined =>
  index?.origins.get(index.keyOf(output));

function withConsumed(fields: Fields, origin: Origin | undefined, omitted: Omitted): Fields {
  for (const name of origin?.consumed ?? []) {
    if (!omitted.consumed.has(name) && !Object.hasOwn(fields, name))
      put(fields, name, childOf(origin!.stored, name));
  }
  return fields;
}

/** The origins of the items that are no objects. Equal ones are the old ones unless some were removed. */
function plainItems(items: readonly Tree[], list: Origin | undefined): (Origin | undefined)[] {
  const byValue = (all: readonly Tree[]) =>
    groupBy(all.keys(), (at) => (isBranch(all[at]) ? undefined : textOf(all[at])));
  const origins: (Origin | undefined)[] = [];
  if (!list?.parts || !isList(list.output)) return origins;
  const found = byValue(items);
  for (const [value, olds] of byValue(list.output)) {
    const news = found.get(value) ?? [];
    if (news.length < olds.length) continue;
    for (const [i, from] of olds.entries()) origins[news[i]!] = list.parts.get(from);
  }
  return origins;
}
