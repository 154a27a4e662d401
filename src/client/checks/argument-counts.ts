import { UsageError } from '../errors.ts';
import { shown } from '../shown.ts';
import { isRecord } from './arguments.ts';
import { adviceOn } from './other-names.ts';

/*
 * Every argument is known, or the call throws. JavaScript drops surplus arguments, such as the options in
 * `increment(key, 1, { ttl })`. So each public class declares how many arguments its methods take. The
 * compiler checks that the table is complete, and agrees with the signatures.
 */

// biome-ignore lint/suspicious/noExplicitAny: `Parameters` needs it for a readonly list of arguments.
type Method = (...args: any) => unknown;

/** The number of parameters of each public method; `LIST` for any number, `ANY` if it is internal. */
export type ArgumentCounts<T> = {
  readonly [Name in keyof T & string as T[Name] extends Method ? Name : never]:
    | Required<Parameters<Extract<T[Name], Method>>>['length']
    | typeof LIST
    | typeof ANY;
};

export const LIST = 'list';
export const ANY = null;

/**
 * Makes the methods of an object or prototype refuse surplus arguments. An `async` method rejects.
 * @typeParam Base a class that has its own table
 * @param owner the object's name in messages
 */
export function limitArguments<T extends object, Base = object>(
  owner: string,
  target: T,
  counts: NoInfer<Omit<ArgumentCounts<T>, keyof Base>>,
): T {
  for (const [name, count] of Object.entries<number | typeof LIST | null>(counts as never)) {
    if (count === ANY) continue;
    const method = Reflect.get(target, name) as (...args: unknown[]) => unknown;
    const isAsync = Reflect.get(method, Symbol.toStringTag) === 'AsyncFunction';
    function limited(this: unknown, ...args: unknown[]): unknown {
      const isCallback = args.length === 3 && isFromCollection(args);
      if (isCallback && count !== LIST) return method.call(this, args[0]);
      let error: UsageError | null = null;
      if (count === LIST) error = isCallback ? ambiguousCallback(`${owner}.${name}`) : null;
      else if (args.length > count! && !(count === 0 && isFromEvent(args)))
        error = surplusIn(`${owner}.${name}`, args, count!);
      if (error !== null && isAsync) return Promise.reject(error);
      if (error !== null) throw error;
      return method.apply(this, args);
    }
    const value = Object.defineProperty(limited, 'name', { value: name });
    Object.defineProperty(target, name, { value, configurable: true, writable: true });
  }
  return target;
}

/** The same check for a function. @param surplus the arguments after its `count` parameters */
export function checkNoSurplus(name: string, count: number, surplus: readonly unknown[]): void {
  const error = surplusIn(name, [...Array(count), ...surplus], count);
  if (error !== null) throw error;
}

/** Whether the method is the callback of `map` or `forEach`, which add a position and the collection. */
const isFromCollection = ([item, at, all]: readonly unknown[]): boolean =>
  Array.isArray(all)
    ? typeof at === 'number' && at in all && Object.is(all[at], item)
    : all instanceof Set && item === at;

const ambiguousCallback = (method: string): UsageError =>
  new UsageError(
    `${method} would take the position and the list that forEach passes for values. Write ${method}(...values).`,
  );

/** Whether the method listens to an event, or to a signal of the process. */
const isFromEvent = ([first]: readonly unknown[]): boolean =>
  typeof first === 'string'
    ? /^SIG[A-Z\d]+$/.test(first)
    : Object.prototype.toString.call(first) === '[object Event]';

function surplusIn(method: string, args: readonly unknown[], count: number): UsageError | null {
  const surplus = args.slice(count).find((arg) => arg !== undefined);
  if (surplus === undefined) return null;
  const names = isRecord(surplus) ? Object.keys(surplus) : [];
  const what = names.length > 0 ? `{ ${names.join(', ')} }` : shown(surplus);
  const advice = [...names, ...args.slice(Math.max(2, count - 1))].map((one) => adviceOn(one, []));
  const most = ['no arguments', 'one argument'][count] ?? `${count} arguments`;
  const usual = 'Leave it out, or wrap a callback in an arrow function.';
  return new UsageError(
    `${method} takes ${most}, so it can't use ${what}. ${advice.find(Boolean) ?? usual}`.trim(),
  );
}
