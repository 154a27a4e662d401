import { hasOnlyFields, hasProperties } from '../../context/json-text.ts';

/** A copy of a value as JSON sees it. `undefined` stands for a missing field. */
export type Tree = string | number | boolean | null | undefined | Opaque | Tree[] | Fields;

export interface Fields {
  [name: string]: Tree;
}

/** The name of a field, or the index of an item. */
export type Name = string | number;
export type Path = readonly Name[];

/** A value that JSON can't hold, such as a bigint or a Set that a schema has made. */
export class Opaque {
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

export const isList = (tree: Tree): tree is Tree[] => Array.isArray(tree);

/** Whether it is an object or a list. */
export const isBranch = (tree: Tree): tree is Fields | Tree[] =>
  typeof tree === 'object' && tree !== null && !(tree instanceof Opaque);

export const isFields = (tree: Tree): tree is Fields => isBranch(tree) && !isList(tree);

/** A field of an object, or an item of a list. */
export const childOf = (tree: Tree, name: Name): Tree =>
  isBranch(tree) && Object.hasOwn(tree, name) ? (tree as Fields)[name] : undefined;

/** The field `id` of an object, as a text for looking it up; undefined if it has none. */
export function idOf(tree: Tree): string | undefined {
  const id = childOf(tree, 'id');
  return id === undefined || id === null ? undefined : textOf(id);
}

/** Sets a field, even if it is called `__proto__`. */
export function put(target: object, name: Name, value: unknown): void {
  if (name !== '__proto__') (target as Record<Name, unknown>)[name] = value;
  else Object.defineProperties(target, Object.getOwnPropertyDescriptors({ [name]: value }));
}

export function mapFields(fields: Fields, map: (field: Tree, name: string) => Tree): Fields {
  const copy = { ...fields };
  for (const name of Object.keys(copy)) copy[name] = map(copy[name], name);
  return copy;
}

/** @param onCopy gets each object and list of the value, with its copy */
export function treeOf(root: unknown, onCopy?: (source: object, copy: Tree) => void): Tree {
  const parents: object[] = [];
  const copy = (given: unknown): Tree => {
    if (isPlainLeaf(given)) return given;
    const toJson = (given as { toJSON?: unknown } | null | undefined)?.toJSON;
    const value: unknown = typeof toJson === 'function' ? toJson.call(given) : given;
    if (value === null && typeOf(given) === 'Date') return new Opaque(given, null);
    if (typeof value !== 'object' || value === null) return leafOf(value);
    if (parents.includes(value)) return new Opaque(value, undefined);
    parents.push(value);
    const tree = copyOf(value, copy);
    parents.pop();
    onCopy?.(given as object, tree);
    return tree;
  };
  return copy(root);
}

const typeOf = (value: unknown): string =>
  Object.prototype.toString.call(value).slice('[object '.length, -1);

function leafOf(value: unknown): Tree {
  if (typeof value === 'bigint') return new Opaque(value, String(value));
  if (typeof value === 'number' && !Number.isFinite(value)) return new Opaque(value, String(value));
  const isCode = typeof value === 'function' || typeof value === 'symbol';
  return isCode ? new Opaque(value, String(value)) : (value as Tree);
}

function copyOf(value: object, copy: (part: unknown) => Tree): Tree {
  if (Array.isArray(value) && !hasProperties(value)) return [...value].map(copy);
  if (hasOnlyFields(value)) return copyOfFields(value, copy);
  const type = typeOf(value);
  if (Symbol.iterator in value)
    return new Opaque(value, Array.from(value as Iterable<unknown>, copy));
  const text = String(value);
  return new Opaque(value, text === `[object ${type}]` ? undefined : text);
}

function copyOfFields(value: object, copy: (part: unknown) => Tree): Fields {
  const fields: Fields = { ...value };
  for (const name in fields) if (!isPlainLeaf(fields[name])) fields[name] = copy(fields[name]);
  return fields;
}

const isPlainLeaf = (value: unknown): value is string | number =>
  typeof value === 'string' || Number.isFinite(value);

/**
 * Whether two trees are equal. The order of fields doesn't count.
 * @param extra the names of fields that `b` may have although `a` lacks them
 */
export function isSame(a: Tree, b: Tree, extra?: ReadonlySet<string>): boolean {
  if (a === b) return true;
  if (a instanceof Opaque && b instanceof Opaque)
    return a.content !== undefined && isSame(a.content, b.content, extra);
  if (isList(a))
    return isList(b) && a.length === b.length && a.every((item, at) => isSame(item, b[at], extra));
  if (!isFields(a) || !isFields(b)) return false;
  for (const name in a)
    if (a[name] !== b[name] && !isSame(a[name], childOf(b, name), extra)) return false;
  for (const name in b)
    if (!Object.hasOwn(a, name) && b[name] !== undefined && !extra?.has(name)) return false;
  return true;
}

/** The paths at which two trees differ, such as `.items.0.price`. @param extra as for `isSame` */
export function differences(a: Tree, b: Tree, extra?: ReadonlySet<string>, path = ''): string[] {
  if (isSame(a, b, extra)) return [];
  if (!(isFields(a) && isFields(b)) && !(isList(a) && isList(b) && a.length === b.length))
    return [path];
  const added = Object.keys(b).filter((name) => !Object.hasOwn(a, name) && !extra?.has(name));
  return [...Object.keys(a), ...added].flatMap((name) =>
    differences(childOf(a, name), childOf(b, name), extra, `${path}.${name}`),
  );
}

/** A text for looking up equal trees. @param omitted the names of fields that don't count */
export function textOf(tree: Tree, omitted?: ReadonlySet<string>): string {
  if (tree instanceof Opaque) return `(${textOf(tree.content)})`;
  if (isList(tree)) return `[${tree.map((item) => textOf(item, omitted))}]`;
  if (!isFields(tree)) return typeof tree === 'string' ? `${tree.length}"${tree}` : String(tree);
  const names = Object.keys(tree).filter((name) => tree[name] !== undefined && !omitted?.has(name));
  return `{${names.sort().map((name) => `${textOf(name)}:${textOf(tree[name], omitted)}`)}}`;
}

/** The parts of a tree that JSON can't hold. */
export function opaquesIn(tree: Tree, path: Path = []): { path: Path; opaque: Opaque }[] {
  if (tree instanceof Opaque) return [{ path, opaque: tree }];
  return Object.entries(isBranch(tree) ? tree : {}).flatMap(([name, child]) =>
    typeof child === 'object' ? opaquesIn(child, [...path, name]) : [],
  );
}

/** Groups items by a key, and leaves out those whose key is undefined. */
export function groupBy<T>(items: Iterable<T>, keyOf: (item: T) => unknown): Map<unknown, T[]> {
  const groups = new Map<unknown, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key)!.push(item);
    else if (key !== undefined) groups.set(key, [item]);
  }
  return groups;
}
