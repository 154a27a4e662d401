import { pairItems } from './list-items.ts';
import type { NewValue } from './new-value.ts';
import type { Place } from './old-value.ts';
import {
  childOf,
  type Fields,
  isFields,
  isList,
  isSame,
  type Path,
  type Tree,
  textOf,
} from './tree.ts';

/** A field that the function of an update has set, and that reads back as something else. */
export interface LostChange {
  readonly path: Path;
  /** An earlier output of this field. */
  readonly old: Tree;
  /** What is read instead. */
  readonly after: Tree;
}

/** Compares the returned value with the old output, and with what would be read afterwards. One item
 *  stands for its list. */
export function lostChanges(value: NewValue, root: Place, readBack: Tree): LostChange[] {
  const { carried, origins } = value;
  const changes = new Map<string, LostChange>();
  const outputs = new Map<string, ReadonlySet<string>>();

  /** An object without an origin may be a copy of any old one at its place. */
  const isUnchanged = (fields: Fields, name: string, place: Place | undefined): boolean => {
    const origin = origins.get(fields);
    if (origin !== undefined) return isSame(childOf(origin.output, name), fields[name], carried);
    if (place === undefined) return false;
    const textIn = (tree: Tree) => textOf(childOf(tree, name), carried);
    const key = place.prefix + name;
    if (!outputs.has(key))
      outputs.set(key, new Set(place.origins.map(({ output }) => textIn(output))));
    return outputs.get(key)!.has(textIn(fields));
  };

  /** Without its origin, an object may have lost the stored field that the schema renames to this one. */
  const mayBeCutOff = (fields: Fields, field: Place | undefined): boolean =>
    !origins.has(fields) && field?.isRenamed === true;

  const compareField = (
    fields: Fields,
    name: string,
    read: Fields,
    place: Place | undefined,
    parent: Path,
  ) => {
    const [field, after, isKnown] = [fields[name], childOf(read, name), Object.hasOwn(read, name)];
    if (field === undefined || (!isKnown && carried.has(name))) return;
    if (isSame(after ?? null, field, carried)) return;
    if (isUnchanged(fields, name, place) && !mayBeCutOff(fields, place?.find(name))) return;
    const path = [...parent, name];
    const key = path.filter((step) => typeof step === 'string').join('.');
    const old = childOf((origins.get(fields) ?? place?.origins[0])?.output, name);
    if (!changes.has(key)) changes.set(key, { path, old, after });
    compare(field, after, place?.find(name), path);
  };

  const compare = (tree: Tree, read: Tree, place: Place | undefined, path: Path): void => {
    if (isList(tree) && isList(read)) {
      for (const [i, at] of pairItems(read, tree).indexes.entries())
        if (at !== undefined) compare(tree[at], read[i], place?.find(at), [...path, at]);
    } else if (isFields(tree) && isFields(read)) {
      for (const name in tree) compareField(tree, name, read, place, path);
    }
  };

  compare(value.tree, readBack, root, []);
  return [...changes.values()];
}
