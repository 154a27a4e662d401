import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import { SLOTS } from '../../../kv/hash-slot.ts';
import { isWord } from '../../../protocol/commands/word-hash.ts';
import { syntaxError } from '../../../protocol/errors.ts';

// The arguments of HOTKEYS START. Their limits and errors are those of Redis.

/** The duration without DURATION. Redis would go on for ever, but a forgotten measurement costs time. */
const SECONDS_DEFAULT = 3600;

export interface HotKeysOptions {
  cpu: boolean;
  net: boolean;
  count: number;
  seconds: number;
  /** One of this many commands counts. */
  sample: number;
  /** Null: all hash slots. */
  slots: ReadonlySet<number> | null;
}

/** The options with one number: their field, their highest value, and the error for a wrong one. */
const NUMBERS = [
  ['count', 'count', 64, error('ERR COUNT must be between 1 and 64')],
  ['duration', 'seconds', 1_000_000, error('ERR DURATION must be between 1 and 1000000')],
  ['sample', 'sample', 2 ** 31 - 1, error('ERR SAMPLE ratio must be positive')],
] as const;

function numberIn(arg: Uint8Array, min: number, max: number): number | null {
  const value = parseInt64(byteString(arg));
  return value === null || value < min || value > max ? null : Number(value);
}

/** @param hasSlots whether the client takes the node for one of a Redis Cluster */
export function parseHotKeys(
  args: readonly Uint8Array[],
  hasSlots: boolean,
): HotKeysOptions | ErrorReply {
  if (args.length < 4 || !isWord(args[2]!, 'metrics'))
    return error('ERR METRICS parameter is required');
  const metrics = numberIn(args[3]!, 1, 2);
  if (metrics === null) return error('ERR METRICS count must be > 0 and <= 2');
  let at = 4 + metrics;
  if (at > args.length)
    return error('ERR METRICS count does not match number of metric types provided');
  const options: HotKeysOptions = {
    ...{ cpu: false, net: false },
    ...{ count: 10, seconds: SECONDS_DEFAULT, sample: 1, slots: null },
  };
  for (const word of args.slice(4, at)) {
    const metric = (['cpu', 'net'] as const).find((name) => isWord(word, name));
    if (metric === undefined) continue;
    if (options[metric])
      return error(`ERR METRICS ${metric.toUpperCase()} defined more than once!`);
    options[metric] = true;
  }
  if (!options.cpu && !options.net)
    return error('ERR METRICS no valid metrics passed. Supported: CPU|NET');
  for (; at < args.length; at += 2) {
    const [word, operand] = [args[at]!, args[at + 1]];
    if (operand === undefined) return syntaxError;
    if (isWord(word, 'slots')) {
      if (!hasSlots) return error('ERR SLOTS parameter cannot be used in non-cluster mode');
      if (options.slots !== null) return error('ERR SLOTS parameter already specified');
      const slots = parseSlots(operand, args.slice(at + 2));
      if ('kind' in slots) return slots;
      options.slots = slots;
      at += slots.size;
      continue;
    }
    const option = NUMBERS.find(([name]) => isWord(word, name));
    if (option === undefined) return syntaxError;
    const [, field, max, wrong] = option;
    const value = numberIn(operand, 1, max);
    if (value === null) return wrong;
    options[field] = value;
  }
  return options;
}

function parseSlots(
  countWord: Uint8Array,
  rest: readonly Uint8Array[],
): ReadonlySet<number> | ErrorReply {
  const count = numberIn(countWord, 1, SLOTS);
  if (count === null) return error(`ERR SLOTS count must be between 1 and ${SLOTS}`);
  if (count > rest.length) return error('ERR not enough slot numbers provided');
  const slots = new Set<number>();
  for (const word of rest.slice(0, count)) {
    const slot = numberIn(word, 0, SLOTS - 1);
    if (slot === null) return error('ERR Invalid or out of range slot');
    if (slots.has(slot)) return error('ERR duplicate slot number');
    slots.add(slot);
  }
  return slots;
}
