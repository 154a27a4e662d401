import { jsonOf } from '../../context/json-text.ts';
import { UsageError, withKey } from '../../errors.ts';
import { Argument } from './argument.ts';
import { examine } from './examine.ts';
import { HiddenData } from './hidden-data.ts';
import { pairItems } from './list-items.ts';
import { lostChanges } from './lost-changes.ts';
import { NewValue } from './new-value.ts';
import { OldValue, type Origin } from './old-value.ts';
import { type Parse, Probe, REJECTED, type Reading, replaceAll } from './probe.ts';
import { type Kind, type Omitted, StoredForms } from './stored-forms.ts';
import {
  childOf,
  differences,
  isBranch,
  isFields,
  isList,
  isSame,
  mapFields,
  type Name,
  Opaque,
  type Tree,
  treeOf,
} from './tree.ts';

/*
 * A map stores the input of its schema, but the function of `update` gets and returns the output, and a
 * schema can't be inverted. docs/reference/client.md has the rules for what is stored. The steps are:
 *
 * 1. old-value.ts lays the stored value and the output side by side, and examine.ts explains each
 *    difference.
 * 2. argument.ts puts the stripped fields back, and the function runs.
 * 3. new-value.ts recognises the old objects in its result, and stored-forms.ts makes an input of that.
 * 4. This file reads that input back. Usually it gives the result. Otherwise the update is refused if it
 *    would lose a change (lost-changes.ts), or drift with every round of reading and storing.
 * 5. hidden-data.ts checks that the input has all stored data that the schema hides.
 */

/** The key that is updated. */
export interface UpdateTarget {
  readonly key: string;
  readonly parse: Parse;
}

/** An input that could be stored. */
interface Draft {
  readonly omitted: Omitted;
  readonly input: Tree;
  /** The origins whose stored form is in `input`. */
  readonly written: ReadonlySet<Origin>;
  readonly text: string;
  /** What the schema has returned or thrown. */
  readonly result: unknown;
  readonly read: Reading;
  /** At how many paths `read` differs from the function's result; infinite if it is rejected. */
  readonly errors: number;
}

const PATHS_SHOWN = 5;
const NONE: ReadonlySet<string> = new Set();

/** One call of an update's function, on a map with a schema. */
export class SchemaUpdate<T> {
  private readonly target: UpdateTarget;
  private readonly old: OldValue;
  /** The stored value; undefined if the key doesn't exist. */
  private readonly stored: Tree;
  private readonly forms: StoredForms;
  private readonly given: Argument;

  /** @param text the stored JSON; null if `output` is the initial value */
  static async begin<T>(
    target: UpdateTarget,
    text: string | null,
    output: T,
  ): Promise<SchemaUpdate<T>> {
    const tree = treeOf(output);
    if (text !== null) {
      const stored: Tree = JSON.parse(text);
      return new SchemaUpdate(target, await examine(target.parse, stored, tree), stored, output);
    }
    // A field of the initial value that doesn't read back is checked like one that the function has set.
    const read = await new Probe(target.parse, tree, tree).read([]);
    const known = read === REJECTED ? tree : read;
    return new SchemaUpdate(target, new OldValue(treeOf(known), known), undefined, output);
  }

  private constructor(target: UpdateTarget, old: OldValue, stored: Tree, output: T) {
    this.target = target;
    this.old = old;
    this.stored = stored;
    this.forms = new StoredForms(old);
    this.given = new Argument(old, output);
  }

  /** What to pass to the function. */
  get argument(): T {
    return this.given.value as T;
  }

  /**
   * @returns the JSON to store, and the function's result without the stripped fields
   * @throws UsageError if the value is invalid, would drift, or would lose a change or hidden data
   */
  async finish(returned: T): Promise<{ readonly text: string; readonly value: T }> {
    const { given, old, target } = this;
    const value = new NewValue(old, given, returned);
    let draft = await this.bestDraft(value);
    const revealed = draft.read === REJECTED ? [] : value.dropRevealed(draft.read, value.tree);
    if (revealed.length > 0) draft = await this.bestDraft(value);
    const { errors, input, read, result, text } = draft;
    if (read === REJECTED) throw result;
    if (errors > 0) {
      const probe = new Probe(target.parse, input, read);
      await this.checkDrift(value, input, read, probe);
      await this.checkChanges(value, input, read, probe);
    }
    await this.checkHiddenData(value, draft, revealed);
    if (!old.root.place.hidesData) return { text, value: returned };
    return { text, value: (errors === 0 ? result : given.cleaned(returned, read)) as T };
  }

  /** Refuses an input that lacks stored data which the schema hides.
   *  @param revealed the stripped fields that were dropped because the schema would show them */
  private async checkHiddenData(
    value: NewValue,
    draft: Draft,
    revealed: readonly string[],
  ): Promise<void> {
    const { old } = this;
    if (!old.root.place.hidesData) return;
    const { moved, stripped } = draft.omitted;
    const omitted = [...stripped, ...moved];
    // If the schema accepts these fields, they were left out because it reads them, as a migration does.
    const whole = { ...draft.omitted, moved: NONE, stripped: NONE };
    const areRejected = omitted.length > 0 && (await this.draft(value, whole)).read === REJECTED;
    const lost = new HiddenData(old, value).lostPaths(draft.written);
    const paths = [...new Set([...lost, ...revealed, ...(areRejected ? omitted : [])])];
    if (paths.length === 0) return;
    const named =
      paths.slice(0, PATHS_SHOWN).join(', ') + (paths.length > PATHS_SHOWN ? ', …' : '');
    throw this.refusal(
      `it would lose the stored ${named}, which its schema hides. Mutate or spread the objects that you ` +
        'get, or use a schema that keeps unknown fields, such as z.looseObject, without a fallback or ' +
        'filter. A new object without an id may be a rebuilt one, so remove and add in two updates. ' +
        'To overwrite hidden data, use set().',
    );
  }

  /** Consumed fields go, so that a migration becomes permanent, and all other stored data stays. Each
   *  exception has to bring what is read closer to the function's result. */
  private async bestDraft(value: NewValue): Promise<Draft> {
    const { names } = this.forms;
    const vary = (draft: Draft, kind: Kind, omitted: Iterable<string>) =>
      this.draft(value, { ...draft.omitted, [kind]: new Set(omitted) });
    let best = await this.draft(value, {
      consumed: names.consumed,
      lossy: NONE,
      caught: NONE,
      moved: NONE,
      stripped: NONE,
    });
    for (const kind of ['lossy', 'consumed', 'caught', 'moved', 'stripped'] as const) {
      if (best.errors === 0 || names[kind].size === 0) continue;
      // A schema that renames fields needs the consumed ones, unless their output was removed.
      const adds = kind === 'consumed';
      let other = await vary(best, kind, adds ? NONE : names[kind]);
      for (const name of (adds ? other.errors > 0 : other.errors < best.errors)
        ? names[kind]
        : NONE) {
        const omitted = new Set(other.omitted[kind]);
        if (!omitted.delete(name)) omitted.add(name);
        const next = await vary(other, kind, omitted);
        if (adds ? next.errors < other.errors : next.errors <= other.errors) other = next;
      }
      const winsTie = adds && this.old.kept.some(({ place }) => place.isRenamed);
      if (other.errors < best.errors || (winsTie && other.errors === best.errors)) best = other;
    }
    return best;
  }

  private async draft(value: NewValue, omitted: Omitted): Promise<Draft> {
    const { key, parse } = this.target;
    const written = new Set<Origin>();
    const input = this.forms.inputFor(value, omitted, written);
    const text = jsonOf(input, key, key);
    try {
      const result = await parse(text);
      const read = treeOf(result);
      const errors = differences(read, value.tree, value.carried).length;
      return { omitted, input, written, text, result, read, errors };
    } catch (result) {
      return {
        omitted,
        input,
        written,
        text,
        result,
        read: REJECTED,
        errors: Number.POSITIVE_INFINITY,
      };
    }
  }

  /** A trimmed or computed field reads back as something else, too, but only once. */
  private async checkDrift(value: NewValue, input: Tree, read: Tree, probe: Probe): Promise<void> {
    const later = storedAgain(input, value.tree, read, this.stored);
    const [path] = (await probe.effectOf(replaceAll(later))) ?? differences(input, later);
    if (path === undefined) return;
    throw this.refusal(
      `its schema would change ${path.slice(1) || 'the value'} again each time it is stored and read. ` +
        'Write it with set(), or convert it outside the schema.',
    );
  }

  /** Refuses a change of a field that the schema ignores, because it renames, computes or strips it. */
  private async checkChanges(
    value: NewValue,
    input: Tree,
    read: Tree,
    probe: Probe,
  ): Promise<void> {
    const { root } = this.old;
    // An initial value is an output, so it doesn't show whether the schema renames its fields.
    const isAsStored = this.old.isAsStored && this.stored !== undefined;
    for (const { after, old, path } of lostChanges(value, root.place, read)) {
      const holder = path.slice(0, -1).reduce<Tree>(childOf, input);
      // A schema that has returned the stored value as it is gets no invented input.
      let isIgnored = isAsStored ? after === undefined : isBranch(holder);
      for (const other of isAsStored ? [] : [old, undefined, 'text', 1, true, ['text']])
        isIgnored &&= await probe.ignores([[holder, path.at(-1)!, other]]);
      if (!isIgnored) continue;
      throw this.refusal(
        `its schema ignores ${path.join('.')} in its input, so reads wouldn't show the change. ` +
          'Let the schema accept that field, or use set().',
      );
    }
  }

  private refusal(problem: string): UsageError {
    const { key } = this.target;
    return withKey(key, new UsageError(`${key} was not updated: ${problem}`));
  }
}

/** `next` after one more round: it gets what was `read` wherever that isn't the returned `value`. A part
 *  that the function has turned back into its `stored` form, or into an input of another type, stays. */
function storedAgain(next: Tree, value: Tree, read: Tree, stored: Tree): Tree {
  const isInput = typeof value !== typeof read || (isBranch(value) && read instanceof Opaque);
  if (isInput || isSame(value, read) || isSame(value, stored)) return next;
  const part = (child: Tree, name: Name, readName: Name = name): Tree =>
    storedAgain(child, childOf(value, name), childOf(read, readName), childOf(stored, name));
  if (isFields(next) && isFields(read)) return mapFields(next, part);
  if (!isList(next) || !isList(read) || next.length !== read.length) return read;
  // The schema may have sorted the list. An order that changes with every read, as by reversing, drifts.
  const { indexes } = pairItems(read, next);
  return indexes.map((from, at) => part(next[from ?? at], from ?? at, at));
}
