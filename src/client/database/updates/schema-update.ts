import { jsonOf } from '../../context/json-values.ts';
import { UsageError, withKey } from '../../errors.ts';
import { storedOrigins, updatedOrigins } from './list-items.ts';
import { type LostChange, lostChanges, withPart } from './lost-changes.ts';
import {
  childOf,
  differences,
  isFields,
  isList,
  isSame,
  mapFields,
  type Tree,
  treeOf,
} from './tree.ts';

/*
 * A map stores the input of its schema, but the function of `update` gets and returns the output. A
 * schema can't be inverted, so this file runs it on variants of the value to find what to store:
 *
 * - A field is stored as the function has returned it. So defaults and migrations become permanent.
 * - An unchanged field keeps its stored form if the schema would change its output again (`x * 100`).
 * - A stored field that the output lacks stays if the schema ignores it, and goes if a migration used it.
 * - A field that every round of reading and storing would change is refused.
 * - So is a change of a field that the schema renames. If the field may just as well be computed or
 *   unknown to the schema, the change is stored with a warning.
 */

/** One part of the value before the update. */
interface Origin {
  readonly stored: Tree;
  /** What the schema has made of `stored`. */
  readonly output: Tree;
  /** What the schema makes of `output`. */
  readonly again: Tree;
  /** Whether the schema rejects the whole output. Then `again` is only about added fields. */
  readonly isRejected: boolean;
}

const REJECTED = Symbol('rejected');
type Reading = Tree | typeof REJECTED;

/** Decides on a stored field that the output lacks. Fields of one depth and name share a `group`. */
type Keeps = (group: string) => boolean;

/** Turns the result of one call of an update's function into the JSON to store. */
export class SchemaUpdate {
  private readonly key: string;
  private readonly parse: (text: string) => unknown;
  private readonly stored: Tree;
  private readonly output: Tree;

  /**
   * Create it before the function is called, which may modify its argument.
   * @param parse applies the schema to JSON. It throws or rejects if the value is invalid
   * @param text the stored JSON; null if `old` is the initial value
   */
  constructor(key: string, parse: (text: string) => unknown, text: string | null, old: unknown) {
    this.key = key;
    this.parse = parse;
    this.output = treeOf(old);
    this.stored = text === null ? this.output : JSON.parse(text);
  }

  /** @throws UsageError if the value is invalid, would drift, or would lose a change */
  async textFor(returned: unknown, warn: (message: string) => void): Promise<string> {
    const { key, stored } = this;
    const value = treeOf(returned);
    const origin = await this.origin();
    const kept = await this.groupsToKeep(value, origin);
    const next = merged(value, origin, (group) => kept.has(group));
    const text = jsonOf(next, key, key);
    const read = treeOf(await this.parse(text));
    if (isSame(read, value)) return text;
    for await (const change of this.ignored(lostChanges(value, this.output, read), next)) {
      const problem =
        `its schema ignores ${change.path.join('.')} in its input, so reads don't show the change. ` +
        'If the schema renames that field, let it accept both names, or use set().';
      if (await this.isRenamed(change))
        throw withKey(key, new UsageError(`${key} was not updated: ${problem}`));
      warn(`${key} was updated, but ${problem}`);
    }
    // A trimmed or computed field differs, too, but only once.
    const later = storedAgain(next, value, read, stored);
    const [path] = (await this.effectOf(next, later)) ?? differences(next, later);
    if (path === undefined) return text;
    const message =
      `${key} was not updated: its schema would change ${path.slice(1) || 'the value'} again each time ` +
      'it is stored and read. Write it with set(), or convert it outside the schema.';
    throw withKey(key, new UsageError(message));
  }

  /** The changes of fields whose content in `next` makes no difference. One item stands for its list. */
  private async *ignored(changes: Iterable<LostChange>, next: Tree): AsyncGenerator<LostChange> {
    const seen = new Set<string>();
    for (const change of changes) {
      const { old, path } = change;
      const field = path.filter((name) => typeof name === 'string').join('.');
      if (seen.has(field)) continue;
      seen.add(field);
      let isIgnored = true;
      for (const other of [old, undefined, 'text', 1, true, ['text']]) {
        isIgnored &&= (await this.effectOf(next, withPart(next, path, other)))?.length === 0;
      }
      if (isIgnored) yield change;
    }
  }

  /** Whether an ignored field seems to come from a field of another name, which is absent or stored. */
  private async isRenamed({ old, readsAsEmpty }: LostChange): Promise<boolean> {
    if (readsAsEmpty || old === undefined) return readsAsEmpty;
    const { output, stored } = this;
    return (
      (
        await this.effectOf(
          stored,
          without(stored, output, () => true),
        )
      )?.length !== 0
    );
  }

  private async origin(): Promise<Origin> {
    const { output, stored } = this;
    const again = isSame(stored, output) ? output : await this.read(output);
    if (again !== REJECTED) return { stored, output, again, isRejected: false };
    const origin = { stored, output, again: output, isRejected: true };
    const withDefaults = await this.read(merged(output, origin, () => true));
    return { ...origin, again: withDefaults === REJECTED ? undefined : withDefaults };
  }

  private async groupsToKeep(value: Tree, origin: Origin): Promise<ReadonlySet<string>> {
    const groups = new Set<string>();
    const bare = merged(value, origin, (group) => {
      groups.add(group);
      return false;
    });
    const { output, stored } = origin;
    const isIgnored = async (isIn: Keeps): Promise<boolean> =>
      (await this.effectOf(stored, without(stored, output, isIn)))?.length === 0 &&
      (await this.effectOf(bare, merged(value, origin, isIn)))?.length === 0;
    if (groups.size === 0 || (await isIgnored((group) => groups.has(group)))) return groups;
    // A schema that renames fields, and knows only their old names, needs them.
    const errorsOf = async (tree: Tree): Promise<number> => {
      const read = await this.read(tree);
      return read === REJECTED ? Number.POSITIVE_INFINITY : [...differences(read, value)].length;
    };
    const needed = new Set(groups);
    const errorsWithout = (group: string | null) =>
      errorsOf(merged(value, origin, (one) => one !== group && needed.has(one)));
    let errors = await errorsWithout(null);
    for (const group of errors > 0 ? groups : []) {
      // The function may have removed the field that this one is renamed to.
      const left = await errorsWithout(group);
      if (left < errors) needed.delete(group);
      errors = Math.min(errors, left);
    }
    if (errors < (await errorsOf(bare))) return needed;
    for (const group of groups)
      if (!(await isIgnored((one) => one === group))) groups.delete(group);
    return groups;
  }

  /** The paths at which the outputs for two inputs differ; null if the schema rejects one of them. */
  private async effectOf(input: Tree, variant: Tree): Promise<readonly string[] | null> {
    const before = await this.read(input);
    const after = await this.read(variant);
    if (before === REJECTED || after === REJECTED) return null;
    const paths = [...differences(before, after)];
    const repeated = paths.length === 0 ? before : await this.read(input);
    if (repeated === REJECTED) return null;
    // Random ids and the time differ even for the same input.
    const unsteady = new Set(differences(before, repeated));
    return paths.filter((path) => !unsteady.has(path));
  }

  private async read(input: Tree): Promise<Reading> {
    try {
      return treeOf(await this.parse(JSON.stringify(input)));
    } catch {
      return REJECTED;
    }
  }
}

const groupOf = (depth: number, name: string): string => `${depth} ${name}`;

/** The value with the stored forms and the stored fields that it has to keep. */
function merged(value: Tree, origin: Origin, keeps: Keeps, depth = 0): Tree {
  const { again, isRejected, output, stored } = origin;
  const part = (child: Tree, name: string | number, storedChild: Tree): Tree => {
    const outputs = { output: childOf(output, name), again: childOf(again, name) };
    return merged(child, { stored: storedChild, ...outputs, isRejected }, keeps, depth + 1);
  };
  if (isFields(value) && isFields(output) && isFields(stored)) {
    const stripped = Object.entries(stored).filter(
      ([name]) =>
        !Object.hasOwn(output, name) && !Object.hasOwn(value, name) && keeps(groupOf(depth, name)),
    );
    const own = mapFields(value, (field, name) => part(field, name, childOf(stored, name)));
    return { ...own, ...Object.fromEntries(stripped) };
  }
  const isStable = (!isRejected || stored === undefined) && isSame(again, output);
  if (!isStable && isSame(value, output)) return stored;
  if (!isList(value) || !isList(output) || !isList(stored)) return value;
  const places = storedOrigins(output, stored);
  return updatedOrigins(value, output).map((from, at) => {
    const place = from === undefined ? undefined : places[from];
    return place === undefined ? value[at] : part(value[at], from!, stored[place]);
  });
}

/** The stored value without some of the fields that the output lacks. */
function without(stored: Tree, output: Tree, isIn: Keeps, depth = 0): Tree {
  if (isList(stored) && isList(output)) {
    const outputs = new Map(storedOrigins(output, stored).map((place, at) => [place, output[at]]));
    return stored.map((item, at) => without(item, outputs.get(at), isIn, depth + 1));
  }
  if (!isFields(stored) || !isFields(output)) return stored;
  return mapFields(stored, (field, name) => {
    if (Object.hasOwn(output, name)) return without(field, output[name], isIn, depth + 1);
    return isIn(groupOf(depth, name)) ? undefined : field;
  });
}

/** `next` after one more round: it gets what was `read` wherever that isn't the returned `value`. A part
 *  that the function has turned back into its `stored` form, or into an input of another type, stays. */
function storedAgain(next: Tree, value: Tree, read: Tree, stored: Tree): Tree {
  if (typeof value !== typeof read || isSame(value, read) || isSame(value, stored)) return next;
  const part = (child: Tree, name: string | number): Tree =>
    storedAgain(child, childOf(value, name), childOf(read, name), childOf(stored, name));
  if (isFields(next) && isFields(read)) return mapFields(next, part);
  return isList(next) && isList(read) && next.length === read.length ? next.map(part) : read;
}
