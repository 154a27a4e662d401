import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Argument } from './argument.ts';
import { lowerCase, partsOfTransaction, textOf } from './keys.ts';

/** Decides whether the value that a key has after a command is that command's, and not another client's. */
export type IsOwn = (found: string) => boolean;

/** A string that a command may store. */
export interface StoredValue {
  readonly key: Argument;
  /**
   * The value that the command has stored; null if none, and a function if only a read can tell.
   * @param reply null if the outcome is unknown. Only a write of one key without a condition then
   *   needs no read, because no other may take effect late and on its own
   */
  valueAfter(reply: RespValue | null): Argument | IsOwn | null;
}

type Finder = (args: readonly Argument[]) => readonly StoredValue[];

const isSuccess = (reply: RespValue | null): boolean =>
  reply?.kind === 'simple' || (reply?.kind === 'integer' && Number(reply.value) === 1);

const oneOf =
  (values: readonly (Argument | undefined)[]): IsOwn =>
  (found) =>
    values.some((value) => textOf(value) === found);

/** A write with a condition. */
const ifStored = (
  key: Argument,
  value: Argument | undefined,
  isStored: typeof isSuccess = isSuccess,
): StoredValue => ({
  key,
  valueAfter(reply) {
    if (isStored(reply)) return value ?? null;
    return reply === null ? oneOf([value]) : null;
  },
});

/** A write whose value depends on the stored data. */
const computed =
  (keyAt: number, isStored: typeof isSuccess = (reply) => reply !== null): Finder =>
  (args) => [
    { key: args[keyAt] ?? '', valueAfter: (reply) => (isStored(reply) ? () => true : null) },
  ];

/** A script may only read its keys, so a value counts only if the script got it as an argument. */
const script: Finder = (args) => {
  const end = 3 + Number(textOf(args[2]));
  if (end >= args.length) return [];
  return args.slice(3, end).map((key) => ({ key, valueAfter: () => oneOf(args.slice(end)) }));
};

const always =
  (valueAt: number): Finder =>
  (args) => [{ key: args[1] ?? '', valueAfter: () => args[valueAt] ?? null }];

const pairs = (words: readonly Argument[]): StoredValue[] =>
  words.flatMap((key, at) => (at % 2 === 0 ? ifStored(key, words[at + 1]) : []));

const sum: Finder = ([, key = '']) => [
  {
    key,
    valueAfter(reply) {
      if (reply?.kind === 'integer') return String(reply.value);
      return reply?.kind === 'bulk' ? textOf(reply.bytes) : null;
    },
  },
];

const set: Finder = (args) => [ifStored(args[1] ?? '', args[2], (reply) => isSet(args, reply))];

function isSet(args: readonly Argument[], reply: RespValue | null): boolean {
  const words = args.slice(3).map(lowerCase);
  const condition = words.find((word) => /^(nx|xx|if.+)$/.test(word));
  if (condition === undefined || isSuccess(reply)) return true;
  // With GET, the reply is the old value.
  if (condition === 'nx') return words.includes('get') && reply?.kind === 'null';
  return condition === 'xx' && reply?.kind === 'bulk';
}

const transaction: Finder = (args) =>
  partsOfTransaction(args).commands.flatMap((command, place) =>
    storedValuesOf(command).map(({ key, valueAfter }) => ({
      key,
      valueAfter(replies) {
        if (replies === null) {
          const value = valueAfter(null);
          return value === null || typeof value === 'function' ? value : oneOf([value]);
        }
        const reply = replies.kind === 'array' ? replies.items[place] : undefined;
        return reply === undefined || reply.kind === 'error' ? null : valueAfter(reply);
      },
    })),
  );

const FINDERS = new Map<string, Finder>([
  ['set', set],
  ['getset', always(2)],
  ['setex', always(3)],
  ['psetex', always(3)],
  ['setnx', (args) => pairs(args.slice(1))],
  ['mset', (args) => pairs(args.slice(1))],
  ['msetnx', (args) => pairs(args.slice(1))],
  ['msetex', (args) => pairs(args.slice(2, 2 + 2 * Number(textOf(args[1]))))],
  ...['incr', 'decr', 'incrby', 'decrby', 'incrbyfloat'].map((name) => [name, sum] as const),
  ...['append', 'setrange', 'setbit'].map((name) => [name, computed(1)] as const),
  ...['rename', 'renamenx', 'copy'].map((name) => [name, computed(2, isSuccess)] as const),
  ['bitop', computed(2)],
  ['eval', script],
  ['evalsha', script],
  ['transaction', transaction],
]);

/** The strings that a command may store, in order, as far as its arguments and its reply show them. */
export const storedValuesOf: Finder = (args) => FINDERS.get(lowerCase(args[0]))?.(args) ?? [];
