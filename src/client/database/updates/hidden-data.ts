import type { NewValue } from './new-value.ts';
import { type OldValue, type Origin, type Place, strippedIn } from './old-value.ts';
import { childOf, type Fields, idOf, isFields, isList, type Tree, textOf } from './tree.ts';

/** An object of the function's result that isn't known to be one of the old objects. */
interface Stranger {
  readonly fields: Fields;
  readonly place: Place | undefined;
}

/** What the function has done with an old object or list. `rebuilt`: a stranger may have replaced it. */
type Fate = 'kept' | 'rebuilt' | 'removed';

/**
 * Finds stored data that a schema hides, and that an update would drop. Hidden data may go only with the
 * object that holds it, if the function has certainly removed that object.
 *
 * - Stripped fields follow their object. They are lost if it was rebuilt.
 * - What is behind a fallback, or filtered from a list, is lost unless its stored form is written back.
 */
export class HiddenData {
  private readonly old: OldValue;
  private readonly paired: ReadonlySet<Origin>;
  private readonly strangers: Stranger[] = [];
  /** The strangers that may be a rebuilt form of old objects, for each place and each shape of those. */
  private readonly successors = new Map<Place, Map<string, Successors>>();
  private readonly fates = new Map<Origin, Fate>();

  constructor(old: OldValue, value: NewValue) {
    this.old = old;
    this.paired = new Set(value.origins.values());
    const visit = (tree: Tree, at: Place | undefined): void => {
      const own = value.origins.get(tree);
      const place = own?.place ?? at;
      if (isList(tree)) for (const item of tree) visit(item, place?.find(0));
      if (!isFields(tree)) return;
      if (own === undefined) this.strangers.push({ fields: tree, place });
      for (const name in tree) visit(tree[name], place?.find(name));
    };
    visit(value.tree, old.root.place);
  }

  /** The paths of the lost data. @param written the origins whose stored form is written back */
  lostPaths(written: ReadonlySet<Origin>): string[] {
    const isWritten = (origin: Origin | null): boolean =>
      origin !== null && (written.has(origin) || isWritten(origin.parent));
    const stripped = this.old.reduced
      .filter((one) => one.stripped.length > 0 && !isWritten(one) && this.losesFields(one))
      .flatMap(({ place, stripped }) => stripped.map((name) => place.prefix + name));
    const replaced = this.old.kept
      .filter((one) => one.keeps !== 'transformed' && one.stored !== null && !isWritten(one))
      .filter(({ parent }) => parent === null || this.fateOf(parent) !== 'removed')
      .flatMap((one) =>
        one.keeps === 'unpaired' ? strippedIn(one) : one.place.prefix.slice(0, -1),
      );
    return [...new Set([...stripped, ...replaced])].map((path) => path || 'value');
  }

  private losesFields(origin: Origin): boolean {
    if (this.fateOf(origin) !== 'rebuilt') return false;
    const successors = this.successorsOf(origin);
    return successors.mayLackFields(origin) && !successors.takeClone(origin);
  }

  private fateOf(origin: Origin): Fate {
    if (!this.fates.has(origin)) this.fates.set(origin, this.decide(origin));
    return this.fates.get(origin)!;
  }

  private decide(origin: Origin): Fate {
    const { output, parent } = origin;
    if (this.paired.has(origin)) return 'kept';
    if (parent === null) return 'rebuilt';
    if (this.fateOf(parent) === 'removed') return 'removed';
    // A list that has left its field may have given its items to another one.
    return isList(output) || this.successorsOf(origin).mayReplace(origin) ? 'rebuilt' : 'removed';
  }

  private successorsOf({ output, place, stripped }: Origin): Successors {
    const names = Object.keys(output ?? {});
    const shape = textOf([names, [...stripped]]);
    const shapes = this.successors.get(place) ?? new Map<string, Successors>();
    this.successors.set(place, shapes);
    if (!shapes.has(shape)) {
      // An object that was rebuilt in another field is recognised by the names of its fields.
      const isSimilar = (fields: Fields) =>
        names.length > 0 && names.every((name) => Object.hasOwn(fields, name));
      const found = this.strangers.filter((one) => one.place === place || isSimilar(one.fields));
      shapes.set(
        shape,
        new Successors(
          found.map(({ fields }) => fields),
          stripped,
        ),
      );
    }
    return shapes.get(shape)!;
  }
}

/** The strangers that may have replaced old objects of one shape. */
class Successors {
  private readonly ids: ReadonlySet<string | undefined>;
  /** The ids of those that lack a stripped field. */
  private readonly idsOfBare = new Set<string | undefined>();
  /** How many of the others have each combination of stripped fields. */
  private readonly clones = new Map<string, number>();

  constructor(strangers: readonly Fields[], stripped: readonly string[]) {
    this.ids = new Set(strangers.map(idOf));
    for (const fields of strangers) {
      const key = valuesOf(fields, stripped);
      if (!stripped.every((name) => Object.hasOwn(fields, name))) this.idsOfBare.add(idOf(fields));
      else this.clones.set(key, (this.clones.get(key) ?? 0) + 1);
    }
  }

  mayReplace(origin: Origin): boolean {
    return mayBeAmong(origin, this.ids);
  }

  mayLackFields(origin: Origin): boolean {
    return mayBeAmong(origin, this.idsOfBare);
  }

  /** Uses up a stranger that has the origin's stripped fields. @returns false if none is left */
  takeClone({ stored, stripped }: Origin): boolean {
    const key = valuesOf(stored, stripped);
    const count = this.clones.get(key) ?? 0;
    this.clones.set(key, count - 1);
    return count > 0;
  }
}

const valuesOf = (tree: Tree, names: readonly string[]): string =>
  textOf(names.map((name) => childOf(tree, name)));

/** Only in a list does another `id` prove that an object is another one. */
function mayBeAmong({ name, output }: Origin, ids: ReadonlySet<string | undefined>): boolean {
  const id = typeof name === 'number' ? idOf(output) : undefined;
  return id === undefined ? ids.size > 0 : ids.has(id) || ids.has(undefined);
}
