import { byteString } from '../../../base/bytes.ts';
import { parseInt64 } from '../../../base/int64.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { array, bulk, type ErrorReply, error, NULL_ARRAY } from '../../../base/reply.ts';
import { READ } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import type { Consumer, Group } from '../../collections/streams/group.ts';
import { advance, countsOf } from '../../collections/streams/progress.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import { formatId, ID_MAX, parseId, type StreamId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import type { Waiting } from '../blocking/waiting.ts';
import { elementsError, keysError } from '../checks.ts';
import type { KeyPositions } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields, type Pair } from '../encoding.ts';
import { notAnInteger, syntaxError, wrongType } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { ITEM_BYTES, REPLY_BYTES_MAX, replyBytes } from '../reply-size.ts';
import {
  entryReply,
  invalidId,
  isSign,
  openStream,
  safe,
  storeStream,
  streamCommand,
  streamOf,
} from './arguments.ts';
import { findConsumer } from './consumers.ts';
import { READ_UNITS } from './entries.ts';

/** XREAD and XREADGROUP, which return the entries after an ID and can wait for new ones. */

const DELIVER_UNITS = 4;

const badTimeout = error('ERR timeout is not an integer or out of range');
const negativeTimeout = error('ERR timeout is negative');
const groupInRead = error(
  'ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.',
);
const noAckInRead = error(
  'ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.',
);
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
const noGroup = (key: Uint8Array, group: Uint8Array): ErrorReply =>
  error(
    `NOGROUP No such key '${byteString(key)}' or consumer group '${byteString(group)}' in XREADGROUP with GROUP option`,
  );

/** How many operands the options before STREAMS have. */
const OPTIONS = { block: 1, count: 1, group: 2, noack: 0 } as const;
type Option = keyof typeof OPTIONS;

/** The options before STREAMS with the places of their first operands, and the place of STREAMS. Null:
 *  one of them is unknown or incomplete. */
function optionsOf(
  args: readonly Uint8Array[],
): { readonly places: ReadonlyMap<Option, number>; readonly streamsAt: number } | null {
  const places = new Map<Option, number>();
  for (let i = 1; i < args.length - 1; i++) {
    const word = args[i]!;
    if (isWord(word, 'streams')) return { places, streamsAt: i };
    const option = (Object.keys(OPTIONS) as Option[]).find((name) => isWord(word, name));
    if (option === undefined) return null;
    places.set(option, i + 1);
    i += OPTIONS[option];
  }
  return null;
}

const keys = (from: number): KeyPositions => ({
  first: 0,
  last: 0,
  step: 0,
  after: { word: 'STREAMS', from, find: (args) => optionsOf(args)?.streamsAt ?? -1 },
});

interface ReadArguments {
  /** The most entries to return for each stream; 0: all. */
  readonly countMax: number;
  /** Each key with the ID after which its entries are read. */
  readonly streams: readonly Pair[];
  /** The position of GROUP's operands among the arguments. */
  readonly groupAt: number | undefined;
  readonly noAck: boolean;
}

function parseRead(
  name: 'xread' | 'xreadgroup',
  args: readonly Uint8Array[],
  limits: CommandLimits,
): ReadArguments | ErrorReply {
  const isGroup = name === 'xreadgroup';
  const options = optionsOf(args);
  if (options === null) return syntaxError;
  const { places, streamsAt } = options;
  const [blockAt, countAt, groupAt] = [
    places.get('block'),
    places.get('count'),
    places.get('group'),
  ];
  if (!isGroup && groupAt !== undefined) return groupInRead;
  if (!isGroup && places.has('noack')) return noAckInRead;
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
    const wrong = isGroup ? groupIdError(id) : readIdError(id);
    if (wrong !== null) return wrong;
  }
  const wrong =
    keysError(words.slice(0, half), 1, limits) ?? elementsError([args[0]!, ...words], limits);
  if (wrong !== null) return wrong;
  const noAck = places.has('noack');
  return { countMax: Math.max(0, safe(count)), streams, groupAt, noAck };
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

const reading = { ...streamCommand, access: READ, waiting } as const;

/** XREAD returns the entries after this ID. @returns null if the text isn't an ID */
function placeOf({ topId }: Stream, text: Uint8Array): StreamId | null {
  if (isSign(text, '$')) return ID_MAX; // nothing comes after the last entry
  // For "+", the ID just before the last entry, so that this entry is returned.
  return isSign(text, '+') ? (topId === 0n ? 0n : topId - 1n) : parseId(text);
}

export const xread = defineCommand({
  ...reading,
  name: 'xread',
  syntax: 'XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]',
  summary: 'Returns the entries of streams that come after these IDs, or waits for one.',
  examples: ['xread COUNT 100 STREAMS events 0'],
  exits: [unlessFound(null, 'Exits with 3 if there are none.')],
  flags: ['readonly', 'blocking', 'movablekeys'],
  keys: keys(1),
  complexity: 'O(N log M + K) for K returned entries of N streams with M entries.',
  remark:
    'As in Redis 8, the ID + stands for the last entry itself, and $ for what comes after it.',
  opcode: 241,
  encoding: fields({ countMax: 'u64', streams: 'pairs' }),
  parse(args, limits) {
    const read = parseRead('xread', args, limits);
    return 'kind' in read
      ? read
      : { kind: 'xread', countMax: read.countMax, streams: read.streams };
  },
  apply(state, { countMax, streams }) {
    if (streams.some(({ key }) => state.hasOtherType(key, ValueType.Stream))) return wrongType;
    const found = ReplyList.limitedFromLevel8(state, 'by-key');
    let bytes = 0;
    for (const { key, value } of streams) {
      if (bytes > REPLY_BYTES_MAX) break; // the next call returns the others
      const stream = streamOf(state, key);
      const id = placeOf(stream, value);
      if (id === null) return invalidId;
      if (id >= stream.topId) continue;
      const entries = new ReplyList(state, 'array');
      for (const entry of entriesAfter(state, stream, id, countMax)) {
        if (bytes + entries.bytes > REPLY_BYTES_MAX) break;
        entries.add(entryReply(entry));
      }
      bytes += entries.bytes;
      found.add(bulk(byteString(key)));
      found.add(entries.finish());
    }
    return found.length === 0 ? NULL_ARRAY : found.finish();
  },
  finds: (state, { streams }) =>
    streams.some(({ key, value }) => {
      if (state.hasOtherType(key, ValueType.Stream)) return false;
      const stream = streamOf(state, key);
      return placeOf(stream, value)! < stream.topId;
    }),
});

/** The entries after an ID. @param countMax the most to return; 0: all */
function entriesAfter(state: CommandContext, stream: Stream, id: StreamId, countMax: number) {
  const { from, to } = stream.range(id + 1n);
  const end = countMax === 0 ? to : Math.min(to, from + countMax);
  state.spend(READ_UNITS * (end - from));
  return stream.records.entries(from, end);
}

export const xreadgroup = defineCommand({
  ...reading,
  name: 'xreadgroup',
  syntax:
    'XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]',
  summary: 'Returns new entries to one consumer of a group, or those that it still has.',
  examples: ["xreadgroup GROUP workers w1 COUNT 10 STREAMS events '>'"],
  exits: [unlessFound(null, 'Exits with 3 if there are none.')],
  flags: ['write', 'blocking', 'movablekeys'],
  keys: keys(4),
  needsMemory: false,
  complexity: 'O(N log M + K log M) for K returned entries of N streams with M entries.',
  opcode: 242,
  encoding: fields({
    noAck: 'flag',
    countMax: 'u64',
    group: 'bytes',
    consumer: 'bytes',
    streams: 'pairs',
  }),
  events: OWN_EVENTS,
  parse(args, limits) {
    const read = parseRead('xreadgroup', args, limits);
    if ('kind' in read) return read;
    const { groupAt, ...others } = read;
    const [group, consumer] = [args[groupAt!]!, args[groupAt! + 1]!];
    const wrong = elementsError([args[0]!, others.streams[0]!.key, group, consumer], limits);
    return wrong ?? { kind: 'xreadgroup', ...others, group, consumer };
  },
  apply(state, { streams, group: name, consumer: consumerName, countMax, noAck }) {
    for (const { key, value: id } of streams) {
      if (state.hasOtherType(key, ValueType.Stream)) return wrongType;
      if (streamOf(state, key).group(name) === undefined) return noGroup(key, name);
      if (!isSign(id, '>') && parseId(id) === null) return invalidId;
    }
    const found = ReplyList.limitedFromLevel8(state, 'by-key');
    let bytes = 0;
    for (const { key, value } of streams) {
      if (bytes > REPLY_BYTES_MAX) break; // the next call returns the others
      const stream = openStream(state, key);
      const group = stream.group(name)!;
      const consumer = findConsumer(state, key, group, consumerName);
      const isNew = isSign(value, '>');
      const entries = isNew
        ? newEntries(state, stream, group, noAck ? null : consumer, countMax)
        : heldEntries(state, stream, group, consumer, parseId(value)!, countMax);
      if (isNew && entries.length > 0) consumer.activeMs = state.clockMs;
      group.saveConsumer(consumer);
      if (!isNew || entries.length > 0) {
        bytes += ITEM_BYTES + entries.bytes;
        found.add(bulk(byteString(key)));
        found.add(entries.finish());
      }
      storeStream(state, key, stream);
    }
    return found.length === 0 ? NULL_ARRAY : found.finish();
  },
  // If the group is gone, the command stops waiting and returns an error.
  finds: (state, { streams, group: name }) =>
    streams.some(({ key }) => {
      if (state.hasOtherType(key, ValueType.Stream)) return true;
      const stream = streamOf(state, key);
      const group = stream.group(name);
      return group === undefined || group.lastId < stream.topId;
    }),
});

/** Reads the next entries for a group.
 *  @param consumer must acknowledge them; null: no acknowledgement is needed */
function newEntries(
  state: CommandContext,
  stream: Stream,
  group: Group,
  consumer: Consumer | null,
  countMax: number,
): ReplyList {
  const replies = new ReplyList(state, 'array');
  const { from } = stream.range(group.lastId + 1n);
  for (const entry of entriesAfter(state, stream, group.lastId, countMax)) {
    if (replies.bytes > REPLY_BYTES_MAX) break;
    replies.add(entryReply(entry));
  }
  const counts = countsOf(stream);
  for (const id of stream.ids({ from, to: from + replies.length })) {
    advance(counts, group, id);
    if (consumer === null) continue;
    state.spend(DELIVER_UNITS);
    group.deliver({ id, consumer: consumer.number, deliveredMs: state.clockMs, deliveries: 1 });
  }
  if (replies.length > 0) group.save();
  return replies;
}

/** Reads the consumer's pending entries again, and increments their delivery counts. */
function heldEntries(
  state: CommandContext,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  after: StreamId,
  countMax: number,
): ReplyList {
  const replies = ReplyList.limitedFromLevel8(state, 'array');
  let bytes = 0;
  if (after === ID_MAX) return replies;
  for (const pending of group.pendingFrom(after + 1n, consumer.number)) {
    state.spend(DELIVER_UNITS);
    const { id, deliveries } = pending;
    const entry = stream.entry(id);
    if (entry === undefined) replies.add(array([bulk(formatId(id)), NULL_ARRAY]));
    else {
      const reply = entryReply(entry);
      bytes += replyBytes(reply);
      replies.add(reply);
      group.deliver({ ...pending, deliveredMs: state.clockMs, deliveries: deliveries + 1 });
    }
    if (replies.length === countMax || bytes > REPLY_BYTES_MAX) break;
  }
  return replies;
}
