import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Argument } from './argument.ts';
import { lowerCase, partsOfTransaction, textOf } from './keys.ts';

/** A string that a command may store. */
export interface StoredValue {
  readonly key: Argument;
  /**
   * The value that the command has stored; null if it has stored none.
   * @param reply null if the outcome is unknown. Only a write of one key without a condition then counts,
   *   because no other may take effect late and on its own
   */
  valueAfter(reply: RespValue | null): Argument | null;
}

type Finder = (args: readonly Argument[]) => readonly StoredValue[];

const isSuccess = (reply: RespValue | null): boolean =>
  reply?.kind === 'simple' || (reply?.kind === 'integer' && Number(reply.value) === 1);

const always =
  (valueAt: number): Finder =>
  (args) => [{ key: args[1] ?? '', valueAfter: () => args[valueAt] ?? null }];

const pairs = (words: readonly Argument[]): StoredValue[] =>
  words.flatMap((key, at) =>
    at % 2 === 0
      ? { key, valueAfter: (reply) => (isSuccess(reply) ? (words[at + 1] ?? null) : null) }
      : [],
  );

const sum: Finder = ([, key = '']) => [
  {
    key,
    valueAfter(reply) {
      if (reply?.kind === 'integer') return String(reply.value);
      return reply?.kind === 'bulk' ? textOf(reply.bytes) : null;
    },
  },
];

const set: Finder = (args) => [
  { key: args[1] ?? '', valueAfter: (reply) => (isSet(args, reply) ? (args[2] ?? null) : null) },
];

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
        const reply = replies?.kind === 'array' ? replies.items[place] : undefined;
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
  ['transaction', transaction],
]);

/** The strings that a command may store, in order, as far as its arguments and its reply show them. */
export const storedValuesOf: Finder = (args) => FINDERS.get(lowerCase(args[0]))?.(args) ?? [];
