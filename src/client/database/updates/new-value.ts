import type { Argument } from './argument.ts';
import { pairItems } from './list-items.ts';
import { isContainer, type OldValue, type Origin, type Place } from './old-value.ts';
import {
  childOf,
  type Fields,
  groupBy,
  idOf,
  isBranch,
  isFields,
  isList,
  isSame,
  mapFields,
  put,
  type Tree,
  textOf,
  treeOf,
} from './tree.ts';

/**
 * What the function of an update has returned, and which old object each of its objects is. That is known
 * for the same object, a spread copy, a root without another `id`, and a rebuilt object that alone has the
 * same `id` or content in its field or list. A rebuilt one gets its stripped fields back, but never what a
 * fallback has hidden. Position and similarity prove nothing.
 */
export class NewValue {
  readonly tree: Tree;
  readonly origins: Map<Tree, Origin> = new Map();
  /** The names of the stripped fields, apart from those that the function has changed. */
  readonly carried: Set<string>;
  private readonly old: OldValue;
  /** The origins that are certain: by the identity or the mark of an object. */
  private readonly given = new Map<Tree, Origin>();
  /** The stripped fields that the function didn't return, and `pair` has put back. */
  private readonly restored = new Map<Tree, string[]>();
  /** The origins in or below which the function has removed a stripped field. */
  private readonly pruned = new Set<Origin>();

  constructor(old: OldValue, argument: Argument, returned: unknown) {
    this.old = old;
    this.carried = new Set(old.stripped);
    this.tree = treeOf(returned, (source, copy) => {
      const origin = argument.originOf(source);
      if (origin === undefined) return;
      this.given.set(copy, origin);
      this.pair(copy, origin, argument.sealed.has(origin));
    });
    const { root } = old;
    if (returned !== argument.value && !haveOtherIds(this.tree, root.output))
      this.pair(this.tree, root, true);
    if (root.place.hidesData || old.converted.length > 0) this.search(this.tree, root, root.place);
  }

  /** Whether it is an object or list that the function has got, or a spread of such an object. */
  isOld(tree: Tree): boolean {
    return this.given.has(tree) && this.given.get(tree) === this.origins.get(tree);
  }

  isUnchanged(origin: Origin, tree: Tree): boolean {
    return !this.pruned.has(origin) && isSame(origin.output, tree, this.carried);
  }

  /**
   * Removes the restored fields that the schema no longer strips, as in another variant of a union. Reads
   * would show a value that the function has never returned.
   * @returns their names
   */
  dropRevealed(read: Tree, tree: Tree): string[] {
    if (this.restored.size === 0) return [];
    if (isList(tree) && isList(read)) {
      const { indexes } = pairItems(read, tree);
      return indexes.flatMap((at, i) =>
        at === undefined ? [] : this.dropRevealed(read[i], tree[at]),
      );
    }
    if (!isFields(tree) || !isFields(read)) return [];
    const revealed = this.restored.get(tree)?.filter((name) => Object.hasOwn(read, name)) ?? [];
    for (const name of revealed) delete tree[name];
    const below = Object.keys(tree).flatMap((name) => this.dropRevealed(read[name], tree[name]));
    return [...revealed, ...below];
  }

  private pair(tree: Tree, origin: Origin, restores: boolean): void {
    if (!isBranch(tree)) return;
    this.origins.set(tree, origin);
    if (isList(tree) || (origin.keeps === 'caught' && !this.isOld(tree))) return;
    for (const name of origin.stripped) {
      const [field, stored] = [childOf(tree, name), childOf(origin.stored, name)];
      if (restores && !Object.hasOwn(tree, name)) {
        put(tree, name, stored);
        if (this.restored.has(tree)) this.restored.get(tree)!.push(name);
        else this.restored.set(tree, [name]);
      } else if (field === undefined) {
        for (let one: Origin | null = origin; one !== null; one = one.parent) this.pruned.add(one);
      } else if (!isSame(stored, field)) this.carried.delete(name);
    }
  }

  /** Looks for rebuilt objects below a tree. @param before what was in the same field, if known */
  private search(tree: Tree, before: Origin | undefined, at: Place | undefined): void {
    const own = this.origins.get(tree);
    const [origin, place] = [own ?? before, own?.place ?? at];
    if (place === undefined) return;
    if (isList(tree)) {
      if (origin !== undefined) this.origins.set(tree, origin);
      if (origin?.parts) this.recognise(tree, [...origin.parts.values()]);
      for (const item of tree) if (isBranch(item)) this.search(item, undefined, place.find(0));
    } else if (isFields(tree)) {
      if (own === undefined && haveOtherIds(tree, before?.output)) return;
      for (const name in tree) {
        if (!isBranch(tree[name])) continue;
        const part = origin?.parts?.get(name);
        if (part !== undefined && !isList(tree[name])) this.recognise([tree[name]], [part]);
        this.search(tree[name], part, place.find(name));
      }
    }
  }

  /** Pairs the new objects of one field or list with the old ones. */
  private recognise(items: readonly Tree[], olds: readonly Origin[]): void {
    const { old, origins } = this;
    const { place } = olds[0]!;
    const isOpen = (item: Tree) => isBranch(item) && !origins.has(item);
    const contentOf = (tree: Tree) => textOf(withoutStripped(tree, place));
    if (isContainer(olds[0]!) && isOpen(items[0])) this.pair(items[0], olds[0]!, false);
    // A clone that has all stripped fields needs nothing from its origin.
    const names = old.converted.length > 0 || place.hidesDataBelow ? null : [...place.stripped];
    const needsOrigin = (item: Tree) =>
      isOpen(item) && !names?.every((name) => Object.hasOwn(item as Fields, name));
    // Without hidden data, the content itself tells what to store.
    for (const keyOf of place.hidesData ? [idOf, contentOf] : [idOf]) {
      if (!items.some(needsOrigin)) return;
      const taken = new Set(items.map((item) => origins.get(item)));
      const candidates = groupBy(olds, ({ output }) => keyOf(output));
      for (const [key, [item, twin]] of groupBy(items, keyOf)) {
        const [origin, rival] = candidates.get(key) ?? [];
        if (!origin || rival || twin || taken.has(origin) || !isOpen(item)) continue;
        const isEqual = keyOf === idOf || isSame(origin.output, item, old.stripped);
        if (isEqual && !isCloneOfAnother(item, origin, old.stripped)) this.pair(item, origin, true);
      }
    }
  }
}

/** The same name may be stripped at one place, and content at another. */
function withoutStripped(tree: Tree, place: Place | undefined): Tree {
  if (!place?.hidesData || !isBranch(tree)) return tree;
  if (isList(tree)) return tree.map((item) => withoutStripped(item, place.find(0)));
  return mapFields(tree, (field, name) =>
    place.stripped.has(name) ? undefined : withoutStripped(field, place.find(name)),
  );
}

/** A clone of another object may have the same content or id, but its stripped fields tell it apart. */
function isCloneOfAnother(
  item: Tree,
  { output, stored, stripped }: Origin,
  names: ReadonlySet<string>,
): boolean {
  const carried = Object.keys(item as Fields).filter(
    (name) =>
      names.has(name) && childOf(item, name) !== undefined && childOf(output, name) === undefined,
  );
  const isOwn = (name: string) => isSame(childOf(stored, name), childOf(item, name));
  return carried.length > 0 && ![...carried, ...stripped].every(isOwn);
}

const haveOtherIds = (a: Tree, b: Tree): boolean =>
  idOf(a) !== undefined && idOf(b) !== undefined && idOf(a) !== idOf(b);
