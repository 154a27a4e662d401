import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../../base/log/feature-level.ts';
import { loopStep } from '../../../base/long-loops.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error } from '../../../base/replies/reply.ts';
import { READ } from '../../access/user.ts';
import { parseId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import { rulesAt } from '../../earlier/levels.ts';
import type { Waiting } from '../blocking/waiting.ts';
import { elementsError, keysError } from '../checks.ts';
import type { KeyPositions } from '../command-info.ts';
import type { Pair } from '../encoding.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { invalidId, isSign, safe, streamCommand } from './arguments.ts';

/** The arguments of XREAD and XREADGROUP. */

const badTimeout = error('ERR timeout is not an integer or out of range');
const negativeTimeout = error('ERR timeout is negative');
const groupInRead = error(
  'ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.',
);
const noAckInRead = error(
  'ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.',
);
const claimInRead = error(
  'ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.',
);
const badIdleTime = error('ERR min-idle-time is not an integer or out of range');
const negativeIdleTime = error('ERR min-idle-time must be a positive integer');
const noGroupOption = error('ERR Missing GROUP option for XREADGROUP');
const newInRead = error(
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
);
const dollarInGroup = error(
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this ' +
    'consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just ' +
    'return an empty result set.',
);
const unbalanced = (name: string, signs: string): ErrorReply =>
  error(
    `ERR Unbalanced '${name}' list of streams: for each stream key an ID${signs} must be specified.`,
  );

/** How many operands the options before STREAMS have. */
const OPTIONS = { block: 1, claim: 1, count: 1, group: 2, noack: 0 } as const;
type Option = keyof typeof OPTIONS;

/**
 * Finds the position of STREAMS, and of the first operand of each option before it.
 * @returns null if an option is unknown or incomplete
 */
function optionsOf(
  args: readonly Uint8Array[],
  level: FeatureLevel = FEATURE_LEVEL,
): { readonly places: ReadonlyMap<Option, number>; readonly streamsAt: number } | null {
  const places = new Map<Option, number>();
  for (let i = 1; i < args.length - 1; i++) {
    loopStep();
    const word = args[i]!;
    if (isWord(word, 'streams')) return { places, streamsAt: i };
    const option = (Object.keys(OPTIONS) as Option[]).find((name) => isWord(word, name));
    if (option === undefined || (option === 'claim' && !rulesAt(level).claimingReads)) return null;
    places.set(option, i + 1);
    i += OPTIONS[option];
  }
  return null;
}

export const streamKeys = (from: number): KeyPositions => ({
  first: 0,
  last: 0,
  step: 0,
  after: { word: 'STREAMS', from, find: (args, level) => optionsOf(args, level)?.streamsAt ?? -1 },
});

interface ReadArguments {
  /** The most entries to return for each stream; 0: all. */
  readonly countMax: number;
  /** Each key with the ID after which its entries are read. */
  readonly streams: readonly Pair[];
  /** The position of GROUP's operands among the arguments. */
  readonly groupAt: number | undefined;
  readonly noAck: boolean;
  /** The operand of CLAIM; null without that option. */
  readonly minIdleMs: number | null;
}

export function parseRead(
  name: 'xread' | 'xreadgroup',
  args: readonly Uint8Array[],
  limits: CommandLimits,
): ReadArguments | ErrorReply {
  const isGroup = name === 'xreadgroup';
  const options = optionsOf(args, limits.level);
  if (options === null) return syntaxError;
  const { places, streamsAt } = options;
  const [blockAt, countAt, groupAt] = [
    places.get('block'),
    places.get('count'),
    places.get('group'),
  ];
  if (!isGroup && groupAt !== undefined) return groupInRead;
  if (!isGroup && places.has('noack')) return noAckInRead;
  const claimAt = places.get('claim');
  if (!isGroup && claimAt !== undefined) return claimInRead;
  const minIdle = claimAt === undefined ? 0 : parseInt64(byteString(args[claimAt]!));
  if (minIdle === null) return badIdleTime;
  if (minIdle < 0) return negativeIdleTime;
  const timeoutMs = blockAt === undefined ? 0 : parseInt64(byteString(args[blockAt]!));
  if (timeoutMs === null) return badTimeout;
  if (timeoutMs < 0) return negativeTimeout;
  const count = countAt === undefined ? 0 : parseInt64(byteString(args[countAt]!));
  if (count === null) return notAnInteger;
  const words = args.slice(streamsAt + 1);
  if (words.length % 2 === 1) return unbalanced(name, isGroup ? " or '>'" : ", '+', or '$'");
  if (isGroup && groupAt === undefined) return noGroupOption;
  const half = words.length / 2;
  const streams = words.slice(0, half).map((key, i) => ({ key, value: words[half + i]! }));
  for (const { value: id } of streams) {
    loopStep();
    const wrong = isGroup ? groupIdError(id) : readIdError(id);
    if (wrong !== null) return wrong;
  }
  const wrong =
    keysError(words.slice(0, half), 1, limits) ?? elementsError([args[0]!, ...words], limits);
  if (wrong !== null) return wrong;
  const noAck = places.has('noack');
  const minIdleMs = claimAt === undefined ? null : safe(minIdle);
  return { countMax: Math.max(0, safe(count)), streams, groupAt, noAck, minIdleMs };
}

function readIdError(id: Uint8Array): ErrorReply | null {
  if (isSign(id, '>')) return newInRead;
  return isSign(id, '$') || isSign(id, '+') || parseId(id) !== null ? null : invalidId;
}

function groupIdError(id: Uint8Array): ErrorReply | null {
  if (isSign(id, '$')) return dollarInGroup;
  return isSign(id, '>') || parseId(id) !== null ? null : invalidId;
}

const waiting: Waiting = {
  type: ValueType.Stream,
  keysMax: Number.POSITIVE_INFINITY,
  timeoutMs(args) {
    const blockAt = optionsOf(args)?.places.get('block');
    if (blockAt === undefined) return null;
    return Number(byteString(args[blockAt]!)) || Number.POSITIVE_INFINITY;
  },
};

export const reading = { ...streamCommand, access: READ, waiting } as const;
