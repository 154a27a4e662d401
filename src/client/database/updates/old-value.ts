import { pairItems } from './list-items.ts';
import { childOf, type Fields, isBranch, isFields, isList, type Name, type Tree } from './tree.ts';

const NONE: readonly string[] = [];

/** An object, a list or a converted field of the value before the update. */
export interface Origin {
  readonly stored: Tree;
  /** What the schema has made of `stored`. */
  readonly output: Tree;
  readonly parent: Origin | null;
  /** Its name in the parent's `output`, and in the parent's `stored`. They differ in a sorted list. */
  readonly name: Name;
  readonly storedName: Name;
  readonly place: Place;
  /** Its children by their `name`; null if it has none. */
  parts: Map<Name, Origin> | null;
  /** The stored fields that the output lacks, and the schema ignores. */
  stripped: readonly string[];
  /** Those that the schema reads, for a migration or to rename them. */
  consumed: readonly string[];
  /** Why `stored` stays while the output is unchanged; null if the output is stored instead.
   *  `transformed`: the output would read back as something else. `caught`: it is only a fallback, or
   *  a list without some stored items. `unpaired`: a list whose stripped fields fit no certain item. */
  keeps: 'transformed' | 'caught' | 'unpaired' | null;
}

/** A path in the old value, at which all items of a list count as one. */
export class Place {
  readonly parent: Place | null;
  /** The names of the fields that lead here, each followed by a dot. */
  readonly prefix: string;
  readonly depth: number;
  readonly origins: Origin[] = [];
  /** The names of the stripped fields of these origins. */
  readonly stripped: Set<string> = new Set();
  /** Whether the output doesn't tell what is stored, here or below. */
  hidesData = false;
  /** Whether the schema makes this field from consumed ones, and ignores it in its input. */
  isRenamed = false;
  private readonly children = new Map<string | null, Place>();

  constructor(parent: Place | null, prefix: string) {
    this.parent = parent;
    this.prefix = prefix;
    this.depth = parent === null ? 0 : parent.depth + 1;
  }

  find(name: Name): Place | undefined {
    return this.children.get(typeof name === 'string' ? name : null);
  }

  add(name: Name): Place {
    const isField = typeof name === 'string';
    const child = new Place(this, isField ? `${this.prefix}${name}.` : this.prefix);
    this.children.set(isField ? name : null, child);
    return child;
  }

  get hidesDataBelow(): boolean {
    return [...this.children.values()].some(({ hidesData }) => hidesData);
  }

  noteHiddenData(): void {
    if (!this.hidesData) this.parent?.noteHiddenData();
    this.hidesData = true;
  }
}

/** The stored value and the schema's output, side by side. examine.ts explains their differences. */
export class OldValue {
  readonly root: Origin;
  /** The objects whose output lacks stored fields. */
  readonly reduced: Origin[] = [];
  /** The fields that the schema has added or changed, and the lists that it has sorted or filtered. */
  readonly converted: Origin[] = [];
  /** The converted fields whose output has lost something, as by rounding or masking. */
  readonly lossy: Set<Origin> = new Set();
  /** The parts that keep their stored form. */
  readonly kept: Origin[] = [];
  /** The lists whose objects were paired by their order. */
  readonly unproven: Origin[] = [];
  /** The lists with objects whose stored form is unknown. */
  readonly unpaired: Origin[] = [];
  /** The lists whose output lacks stored items. */
  readonly filtered: Origin[] = [];
  /** The names of all stripped fields. */
  readonly stripped: Set<string> = new Set();
  private readonly sorted: ReadonlySet<Tree>;
  /** Whether the output has a field that isn't stored, even one that is undefined. */
  private addsFields = false;

  /** @param sorted the stored lists that the schema is known to sort */
  constructor(stored: Tree, output: Tree, sorted: ReadonlySet<Tree> = new Set()) {
    this.sorted = sorted;
    this.root = this.add(stored, output, null, '', '');
  }

  /** Whether the output equals the stored value. */
  get isAsStored(): boolean {
    return this.converted.length + this.reduced.length === 0 && !this.addsFields;
  }

  /** Records that the schema reads a field that the output lacks. */
  noteConsumed(origin: Origin, name: string): void {
    origin.stripped = origin.stripped.filter((other) => other !== name);
    origin.consumed = [...origin.consumed, name];
  }

  /** Records that the schema ignores all other such fields. */
  noteStripped(): void {
    for (const { place, stripped } of this.reduced) {
      for (const name of stripped) {
        if (place.stripped.has(name)) continue;
        place.stripped.add(name);
        place.noteHiddenData();
        this.stripped.add(name);
      }
    }
  }

  noteKept(origin: Origin, why: NonNullable<Origin['keeps']>): void {
    if (origin.keeps === null) this.kept.push(origin);
    origin.keeps = why;
    if (why !== 'transformed') origin.place.noteHiddenData();
    else if (origin.stored === undefined && origin.parent?.consumed.length)
      origin.place.isRenamed = true;
  }

  private add(
    stored: Tree,
    output: Tree,
    parent: Origin | null,
    name: Name,
    storedName: Name,
  ): Origin {
    const place = parent?.place.find(name) ?? parent?.place.add(name) ?? new Place(null, '');
    const origin: Origin = {
      stored,
      output,
      parent,
      name,
      storedName,
      place,
      parts: null,
      stripped: NONE,
      consumed: NONE,
      keeps: null,
    };
    place.origins.push(origin);
    if (isFields(stored) && isFields(output)) this.addFields(origin, stored, output);
    else if (isList(stored) && isList(output)) this.addItems(origin, stored, output);
    else if (stored !== output) this.converted.push(origin);
    return origin;
  }

  private addPart(parent: Origin, name: Name, storedName: Name): void {
    const [stored, output] = [childOf(parent.stored, storedName), childOf(parent.output, name)];
    parent.parts ??= new Map();
    parent.parts.set(name, this.add(stored, output, parent, name, storedName));
  }

  private addFields(origin: Origin, stored: Fields, output: Fields): void {
    for (const name in output) if (output[name] !== stored[name]) this.addPart(origin, name, name);
    for (const name in output) this.addsFields ||= !Object.hasOwn(stored, name);
    const lacking: string[] = [];
    for (const name in stored) if (!Object.hasOwn(output, name)) lacking.push(name);
    if (lacking.length === 0) return;
    origin.stripped = lacking;
    this.reduced.push(origin);
  }

  private addItems(origin: Origin, stored: Tree[], output: Tree[]): void {
    const { assumesOrder, indexes } = pairItems(output, stored, !this.sorted.has(stored));
    if (output.length < stored.length) this.filtered.push(origin);
    if (assumesOrder) this.unproven.push(origin);
    if (stored.length !== output.length || indexes.some((from, at) => from !== at))
      this.converted.push(origin);
    if (indexes.some((from, at) => from === undefined && isBranch(output[at])))
      this.unpaired.push(origin);
    indexes.forEach((from, at) => {
      if (from !== undefined && stored[from] !== output[at]) this.addPart(origin, at, from);
    });
  }
}

/** Whether an object in a field only holds others with hidden data, as a record does. It has nothing of
 *  its own to pass on, so it needn't be told from another object in that field. */
export function isContainer({ consumed, keeps, name, output, parts, place }: Origin): boolean {
  if (typeof name !== 'string' || !place.hidesData || !isFields(output)) return false;
  const hasOwn = place.stripped.size + consumed.length > 0 || keeps !== null || 'id' in output;
  return !hasOwn && [...(parts?.values() ?? [])].every((part) => part.keeps === null);
}

/** The paths of the fields that the stored items of a list have, but none of its output. */
export function strippedIn({ output, place, stored }: Origin): string[] {
  const namesIn = (list: Tree) => new Set((list as Tree[]).filter(isFields).flatMap(Object.keys));
  const known = namesIn(output);
  return [...namesIn(stored)].filter((name) => !known.has(name)).map((name) => place.prefix + name);
}

/** The part of another output that is where this origin is in the old one. */
export const partAt = (tree: Tree, { name, parent }: Origin): Tree =>
  parent === null ? tree : childOf(partAt(tree, parent), name);
