/** A copy of a value as JSON sees it. `undefined` stands for a missing field. */
export type Tree = string | number | boolean | null | undefined | Opaque | readonly Tree[] | Fields;

export interface Fields {
  readonly [name: string]: Tree;
}

/** A value that JSON can't show, such as a bigint or a Set that a schema has made. */
class Opaque {
  /** What the value has held; undefined if that can't be seen, so that it equals nothing. */
  readonly content: Tree;
  private readonly value: unknown;

  constructor(value: unknown, content: Tree) {
    this.value = value;
    this.content = content;
  }

  toJSON(): unknown {
    return this.value;
  }
}

/** The object from which each list or object of a tree was copied. */
const sources = new WeakMap<object, object>();

export const sourceOf = (tree: Tree): object | undefined => sources.get(tree as object);

export const isList = (tree: Tree): tree is readonly Tree[] => Array.isArray(tree);

export const isFields = (tree: Tree): tree is Fields =>
  typeof tree === 'object' && tree !== null && !isList(tree) && !(tree instanceof Opaque);

/** A field of an object, or an item of a list. */
export const childOf = (tree: Tree, name: string | number): Tree =>
  (isFields(tree) || isList(tree)) && Object.hasOwn(tree, name)
    ? (tree as Fields)[name]
    : undefined;

export const mapFields = (fields: Fields, map: (field: Tree, name: string) => Tree): Fields =>
  Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, map(field, name)]));

/** @param parents the objects that contain this value */
export function treeOf(given: unknown, parents: Set<object> = new Set()): Tree {
  const toJson = (given as { toJSON?: unknown } | null | undefined)?.toJSON;
  const value: unknown = typeof toJson === 'function' ? toJson.call(given) : given;
  if (typeof value === 'bigint') return new Opaque(value, String(value));
  if (typeof value === 'function' || typeof value === 'symbol') return undefined;
  if (typeof value !== 'object' || value === null) return value as Tree;
  if (parents.has(value)) return new Opaque(value, undefined);
  parents.add(value);
  const tree = copyOf(value, (part) => treeOf(part, parents));
  parents.delete(value);
  sources.set(tree, value);
  return tree;
}

function copyOf(value: object, copy: (part: unknown) => Tree): Tree & object {
  if (Array.isArray(value)) return Array.from(value, copy);
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (type === 'Object') return mapFields(value as Fields, copy);
  if (type === 'RegExp') return new Opaque(value, String(value));
  const isCollection = type === 'Set' || type === 'Map' || type.endsWith('Array');
  return new Opaque(value, isCollection ? Array.from(value as Iterable<unknown>, copy) : undefined);
}

/** The paths at which two trees differ, such as `.items.0.price`. The order of fields doesn't count. */
export function* differences(a: Tree, b: Tree, path = ''): Generator<string> {
  if (a === b || Object.is(a, b)) return;
  if (a instanceof Opaque && b instanceof Opaque) {
    if (a.content === undefined || !isSame(a.content, b.content)) yield path;
  } else if ((isFields(a) && isFields(b)) || (isList(a) && isList(b) && a.length === b.length)) {
    for (const name of new Set([...Object.keys(a), ...Object.keys(b)]))
      yield* differences(childOf(a, name), childOf(b, name), `${path}.${name}`);
  } else yield path;
}

export const isSame = (a: Tree, b: Tree): boolean => differences(a, b).next().done === true;

/** A text for looking up equal trees. */
export function textOf(tree: Tree): string {
  if (tree instanceof Opaque) return `(${textOf(tree.content)})`;
  if (isList(tree)) return `[${tree.map(textOf)}]`;
  if (!isFields(tree)) return String(JSON.stringify(tree));
  return `{${Object.keys(tree)
    .sort()
    .map((name) => textOf([name, tree[name]]))}}`;
}
