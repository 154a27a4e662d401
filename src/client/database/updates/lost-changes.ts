import { storedOrigins, updatedOrigins } from './list-items.ts';
import { childOf, isFields, isList, isSame, type Tree } from './tree.ts';

type Path = readonly (string | number)[];

/** A field that the function of an update has set, and that reads back as something else. */
export interface LostChange {
  readonly path: Path;
  readonly old: Tree;
  /** Whether the schema's output has such a field, but nothing in it. */
  readonly readsAsEmpty: boolean;
}

/** Compares the returned `value` with the `old` output, and with what would be `read` afterwards. */
export function* lostChanges(
  value: Tree,
  old: Tree,
  read: Tree,
  parent: Path = [],
): Generator<LostChange> {
  if (isList(value) && isList(read)) {
    const olds = isList(old) ? updatedOrigins(value, old) : [];
    for (const [place, at] of storedOrigins(read, value).entries()) {
      if (at !== undefined)
        yield* lostChanges(value[at], childOf(old, olds[at] ?? -1), read[place], [...parent, at]);
    }
  } else if (isFields(value) && isFields(read)) {
    for (const [name, field] of Object.entries(value)) {
      const [before, after, path] = [childOf(old, name), childOf(read, name), [...parent, name]];
      if (field === undefined || isSame(field, before) || isSame(field, after ?? null)) continue;
      yield { path, old: before, readsAsEmpty: after == null && Object.hasOwn(read, name) };
      yield* lostChanges(field, before, after, path);
    }
  }
}

/** A copy of a tree with another value at one path. */
export function withPart(tree: Tree, [name, ...rest]: Path, part: Tree): Tree {
  if (name === undefined) return part;
  const child = withPart(childOf(tree, name), rest, part);
  if (isList(tree)) return tree.map((item, at) => (at === name ? child : item));
  return isFields(tree) ? { ...tree, [name]: child } : tree;
}
