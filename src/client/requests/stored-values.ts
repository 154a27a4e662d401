import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Argument } from './argument.ts';
import { lowerCase, partsOfTransaction, textOf } from './keys.ts';

/** A value that neither the arguments nor the reply of a command show, so that the key must be read. */
export class HiddenValue {
  /** Whether the command has certainly replaced the old value. */
  readonly isCertain: boolean;
  /** Decides whether the value after the command is that command's, and not another client's. */
  readonly isOwn: (found: string, hasChanged: boolean) => boolean;

  constructor(isCertain: boolean, isOwn: HiddenValue['isOwn'] = () => true) {
    this.isCertain = isCertain;
    this.isOwn = isOwn;
  }
}

/** A string that a command may store. */
export interface StoredValue {
  readonly key: Argument;
  /** Whether even a successful command hides the value. */
  readonly isComputed: boolean;
  /**
   * The value that the command has stored; null if none.
   * @param reply null if the outcome is unknown. Only a write of one key without a condition then
   *   needs no read, because no other may take effect late and on its own
   */
  valueAfter(reply: RespValue | null): Argument | HiddenValue | null;
}

type Finder = (args: readonly Argument[]) => readonly StoredValue[];

const isSuccess = (reply: RespValue | null): boolean =>
  reply?.kind === 'simple' || (reply?.kind === 'integer' && Number(reply.value) === 1);

const ifFound = (value: Argument | undefined): HiddenValue =>
  new HiddenValue(false, (found) => found === textOf(value));

/** A write with a condition. */
const ifStored = (
  key: Argument,
  value: Argument | undefined,
  isStored: typeof isSuccess = isSuccess,
): StoredValue => ({
  key,
  isComputed: false,
  valueAfter(reply) {
    if (isStored(reply)) return value ?? null;
    return reply === null ? ifFound(value) : null;
  },
});

const IF_CHANGED = new HiddenValue(false, (_, hasChanged) => hasChanged);

/** A write whose value depends on the stored data. */
const computed =
  (keyAt: number, isStored: typeof isSuccess = () => true): Finder =>
  (args) => [
    {
      key: args[keyAt] ?? '',
      isComputed: true,
      valueAfter(reply) {
        if (reply === null) return IF_CHANGED;
        return isStored(reply) ? new HiddenValue(true) : null;
      },
    },
  ];

const bitfield: Finder = (args) =>
  args.slice(2).some((word) => /^(set|incrby)$/.test(lowerCase(word))) ? computed(1)(args) : [];

/** A script may only read its keys. So a value counts only if it is new, or an argument of the script. */
const script: Finder = (args) => {
  const end = 3 + Number(textOf(args[2]));
  const isGiven = (found: string) => args.slice(end).some((value) => textOf(value) === found);
  const value = new HiddenValue(false, (found, hasChanged) => hasChanged || isGiven(found));
  return args.slice(3, end).map((key) => ({ key, isComputed: true, valueAfter: () => value }));
};

const always =
  (valueAt: number): Finder =>
  (args) => [{ key: args[1] ?? '', isComputed: false, valueAfter: () => args[valueAt] ?? null }];

const pairs = (words: readonly Argument[]): StoredValue[] =>
  words.flatMap((key, at) => (at % 2 === 0 ? ifStored(key, words[at + 1]) : []));

const sum: Finder = ([, key = '']) => [
  {
    key,
    isComputed: false,
    valueAfter(reply) {
      if (reply === null) return IF_CHANGED;
      if (reply.kind === 'integer') return String(reply.value);
      return reply.kind === 'bulk' ? textOf(reply.bytes) : null;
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

/** The value after a command that has failed. A script that returns an error keeps its writes. */
export const afterError = (isComputed: boolean): HiddenValue | null =>
  isComputed ? IF_CHANGED : null;

const transaction: Finder = (args) =>
  partsOfTransaction(args).commands.flatMap((command, place) =>
    storedValuesOf(command).map(({ key, isComputed, valueAfter }) => ({
      key,
      isComputed,
      valueAfter(replies) {
        if (replies === null) {
          const value = valueAfter(null);
          return value === null || value instanceof HiddenValue ? value : ifFound(value);
        }
        const reply = replies.kind === 'array' ? replies.items[place] : undefined;
        if (reply === undefined) return null;
        return reply.kind === 'error' ? afterError(isComputed) : valueAfter(reply);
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
  ['bitfield', bitfield],
  ['eval', script],
  ['evalsha', script],
  ['transaction', transaction],
]);

/** The strings that a command may store, in order, as far as its arguments and its reply show them. */
export const storedValuesOf: Finder = (args) => FINDERS.get(lowerCase(args[0]))?.(args) ?? [];
