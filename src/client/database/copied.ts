/** A deep copy of lists and plain objects. Instances of other classes stay as they are. */
export function copied<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copied) as T;
  const prototype: object | null = Object.getPrototypeOf(value);
  // A plain object may come from another realm, as in Jest.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const entries = Object.entries(value).map(([name, field]) => [name, copied(field)]);
  return Object.setPrototypeOf(Object.fromEntries(entries), prototype);
}
