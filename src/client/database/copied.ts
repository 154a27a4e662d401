/** A deep copy of lists and plain objects. Instances of other classes stay as they are. */
export function copied<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copied) as T;
  if (!isPlain(value)) return value;
  const entries = Object.entries(value).map(([name, field]) => [name, copied(field)]);
  return Object.setPrototypeOf(Object.fromEntries(entries), Object.getPrototypeOf(value));
}

/** Whether an object belongs to no class. It may come from another realm, as in Jest. */
export function isPlain(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return (
    prototype === Object.prototype ||
    prototype === null ||
    Object.getPrototypeOf(prototype) === null
  );
}
