import { Entry } from '../../base/log/entry.ts';

// The core changes its state in place, and knows nothing of the search. So the search saves and copies
// that state by reflection.

interface Saved {
  readonly object: object;
  readonly contents: readonly unknown[];
}

/** The contents of all objects that were reachable from one root at one moment. */
export type Checkpoint = readonly Saved[];

type Fields = Record<string, unknown>;

const isMutable = (value: unknown): value is object =>
  typeof value === 'object' &&
  value !== null &&
  !(value instanceof Entry) &&
  !Object.isFrozen(value);

function contentsOf(object: object): unknown[] {
  if (object instanceof Map) return [...object].flat();
  return Symbol.iterator in object && isBuiltIn(object)
    ? [...(object as unknown[])]
    : Object.values(object);
}

const isBuiltIn = (object: object): boolean =>
  Array.isArray(object) || object instanceof Set || ArrayBuffer.isView(object);

/** Takes objects back to earlier contents. They keep their identity, so references stay valid. */
export class Checkpoints {
  /** Checkpoints share the record of an object that hasn't changed between them. */
  private readonly latest = new Map<object, Saved>();

  save(root: object): Checkpoint {
    const checkpoint: Saved[] = [];
    const objects = new Set([root]);
    for (const object of objects) {
      const contents = contentsOf(object);
      const before = this.latest.get(object)?.contents;
      const isSame =
        before?.length === contents.length && before.every((one, i) => one === contents[i]);
      if (!isSame) this.latest.set(object, { object, contents });
      checkpoint.push(this.latest.get(object)!);
      for (const value of contents) if (isMutable(value)) objects.add(value);
    }
    return checkpoint;
  }

  restore(checkpoint: Checkpoint): void {
    for (const { object, contents } of checkpoint) {
      const type = object.constructor;
      if (Array.isArray(object)) {
        if (object.length !== contents.length) object.length = contents.length;
        for (let i = 0; i < contents.length; i++) object[i] = contents[i];
      } else if (type === Set) restoreSet(object as Set<unknown>, contents);
      else if (type === Map) restoreMap(object as Map<unknown, unknown>, contents);
      else if (ArrayBuffer.isView(object)) (object as Float64Array).set(contents as number[]);
      else restoreFields(object as Fields, contents);
    }
  }
}

function restoreSet(set: Set<unknown>, contents: readonly unknown[]): void {
  if (set.size > 0) set.clear();
  for (const item of contents) set.add(item);
}

function restoreMap(map: Map<unknown, unknown>, contents: readonly unknown[]): void {
  map.clear();
  for (let i = 0; i < contents.length; i += 2) map.set(contents[i], contents[i + 1]);
}

function restoreFields(object: Fields, contents: readonly unknown[]): void {
  let i = 0;
  for (const name in object) {
    if (i >= contents.length) delete object[name];
    else if (object[name] !== contents[i]) object[name] = contents[i];
    i++;
  }
}

/** A deep copy of a value without cycles. */
export function copyOf<Value>(value: Value): Value {
  if (!isMutable(value)) return value;
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  if (ArrayBuffer.isView(value)) return (value as unknown as Uint8Array).slice() as Value;
  if (value instanceof Set) return new Set(copyOf([...value])) as Value;
  if (value instanceof Map) return new Map(copyOf([...value])) as Value;
  const copy = Object.create(Object.getPrototypeOf(value));
  for (const name in value) copy[name] = copyOf(value[name]);
  return copy;
}
