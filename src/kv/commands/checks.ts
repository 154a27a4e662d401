import { byteString } from '../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../base/limits.ts';
import { loopStep } from '../../base/long-loops.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import type { ErrorReply } from '../../base/replies/reply.ts';
import { rulesAt } from '../earlier/levels.ts';
import {
  badCount,
  badNumkeys,
  emptyKey,
  syntaxError,
  tooFewKeys,
  tooLong,
  tooManyArguments,
  tooManyKeys,
} from './errors.ts';
import { isWord } from './keywords.ts';

/** Checks of arguments against the limits of a node. Each returns null if the argument is fine. */

export function keyError(key: Uint8Array, limits: CommandLimits): ErrorReply | null {
  if (key.length === 0) return emptyKey(limits.keyBytesMax);
  return key.length > limits.keyBytesMax ? tooLongKey(key.length, limits) : null;
}

/** Checks the length of a value. @param what names it in the error, such as "value to compare with" */
export function valueError(
  what: string,
  value: Uint8Array,
  limits: CommandLimits,
): ErrorReply | null {
  return value.length > limits.valueBytesMax ? tooLongValue(what, value.length, limits) : null;
}

export const tooLongKey = (bytes: number, { keyBytesMax }: CommandLimits): ErrorReply =>
  tooLong('key', bytes, keyBytesMax, '--key-bytes-max');

/** The error for a value that is too long. @param what names the value */
export const tooLongValue = (
  what: string,
  bytes: number,
  { valueBytesMax }: CommandLimits,
): ErrorReply => tooLong(what, bytes, valueBytesMax, '--value-bytes-max');

/** Checks that a pattern is no longer than the longest allowed key. */
export function patternError(pattern: Uint8Array, limits: CommandLimits): ErrorReply | null {
  return pattern.length > limits.keyBytesMax
    ? tooLong('pattern', pattern.length, limits.keyBytesMax)
    : null;
}

/** What the encoding adds to each argument and to the whole command, at most (encoding.ts). */
const ARGUMENT_OVERHEAD = 4;
const COMMAND_OVERHEAD = 256;

/**
 * Checks several keys, and that the command fits into one entry.
 * @param args keys, with or without values in between
 * @param step 1 if all are keys, 2 if a value follows each key
 */
export function keysError(
  args: readonly Uint8Array[],
  step: number,
  limits: CommandLimits,
): ErrorReply | null {
  const keys = Math.ceil(args.length / step);
  if (keys > limits.commandKeysMax) return tooManyKeys(keys, limits.commandKeysMax);
  let bytes = COMMAND_OVERHEAD;
  for (let i = 0; i < args.length; i++) {
    loopStep();
    const arg = args[i]!;
    const wrong = i % step === 0 ? keyError(arg, limits) : valueError('value', arg, limits);
    if (wrong !== null) return wrong;
    bytes += arg.length + ARGUMENT_OVERHEAD;
  }
  return bytes > limits.entryBytesMax ? tooLong('command', bytes, limits.entryBytesMax) : null;
}

/** The most arguments of a command on one collection, with its name. It is lower than `argumentsMax`,
 *  because other clients wait while the leader parses each element, such as a score or an ID. */
export const ELEMENTS_MAX = 65_536;

const tooManyElements = (count: number, { level }: CommandLimits): ErrorReply =>
  tooManyArguments(count, ELEMENTS_MAX, rulesAt(level).elementsAdvice);

/** Checks the key of a collection, its elements, and that the command fits into one entry.
 *  @param args all arguments: the name, the key, and then elements, names or options */
export function elementsError(
  args: readonly Uint8Array[],
  limits: CommandLimits,
): ErrorReply | null {
  const wrong = keyError(args[1]!, limits);
  if (wrong !== null) return wrong;
  if (args.length > ELEMENTS_MAX) return tooManyElements(args.length, limits);
  let bytes = COMMAND_OVERHEAD;
  for (let i = 1; i < args.length; i++) {
    loopStep();
    const wrongValue = i === 1 ? null : valueError('value', args[i]!, limits);
    if (wrongValue !== null) return wrongValue;
    bytes += args[i]!.length + ARGUMENT_OVERHEAD;
  }
  return bytes > limits.entryBytesMax ? tooLong('command', bytes, limits.entryBytesMax) : null;
}

/**
 * Splits arguments such as "2 a b …" into the counted keys and the arguments that follow them.
 * @param countAt the position of the count
 */
export function countedKeys(
  args: readonly Uint8Array[],
  countAt: number,
): { readonly keys: readonly Uint8Array[]; readonly rest: readonly Uint8Array[] } | ErrorReply {
  const count = parseInt64(byteString(args[countAt]!));
  if (count === null || count < 1) return badNumkeys;
  const first = countAt + 1;
  if (count > args.length - first) return tooFewKeys;
  const last = first + Number(count);
  return { keys: args.slice(first, last), rest: args.slice(last) };
}

/** Parses the arguments of LMPOP and ZMPOP: keys, one of two ends, and a count. */
export function parseFirstPop(
  args: readonly Uint8Array[],
  [first, second]: readonly [string, string],
  limits: CommandLimits,
):
  | { readonly keys: readonly Uint8Array[]; readonly isSecond: boolean; readonly count: number }
  | ErrorReply {
  const given = parseInt64(byteString(args[1]!));
  if (given === null || given < 1) return badNumkeys;
  if (given > args.length - 3) return syntaxError;
  const end = 2 + Number(given);
  const [word, option, countText, ...others] = args.slice(end) as [Uint8Array, ...Uint8Array[]];
  const isSecond = isWord(word, second);
  if (!isSecond && !isWord(word, first)) return syntaxError;
  const keys = args.slice(2, end);
  const wrong = keysError(keys, 1, limits);
  if (wrong !== null || option === undefined) return wrong ?? { keys, isSecond, count: 1 };
  if (!isWord(option, 'count') || countText === undefined) return syntaxError;
  const count = parseInt64(byteString(countText));
  if (count === null || count < 1) return badCount;
  if (others.length > 0) return syntaxError;
  return { keys, isSecond, count: Math.min(Number(count), Number.MAX_SAFE_INTEGER) };
}
