import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  type Reply,
} from '../../../base/replies/reply.ts';
import { READ, READ_WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import type { Group } from '../../collections/streams/group.ts';
import type { Pending } from '../../collections/streams/pending.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import { formatId, parseId } from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';
import { repeatsTooMuch } from '../../earlier/replies.ts';
import { textBytes } from '../../earlier/reply-measure.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import {
  entryReply,
  invalidId,
  openStream,
  parseIds,
  parseRange,
  parseStart,
  safe,
  streamCommand,
  streamOf,
} from './arguments.ts';
import { findConsumer, redeliveryTo, storeGroup } from './consumers.ts';
import { GroupGrowth, tooManyPending } from './group-growth.ts';

/** Commands about pending entries: those that consumers have received but not acknowledged. */

// The cost of one entry (kv/work.ts).
const PASSED_UNITS = 1;
const CLAIM_UNITS = 5;

/** XAUTOCLAIM looks at this many entries for each one that it may return. */
const ATTEMPTS_PER_ENTRY = 10;
const AUTOCLAIM_COUNT = 100;
/** The highest COUNT that Redis accepts for XAUTOCLAIM. */
const COUNT_MAX = (2n ** 63n - 1n) / 16n;

const badCount = error('ERR COUNT must be > 0');
const noGroup = (key: Uint8Array, group: Uint8Array): ErrorReply =>
  error(`NOGROUP No such key '${byteString(key)}' or consumer group '${byteString(group)}'`);
const badNumber = (what: string, command: string): ErrorReply =>
  error(`ERR Invalid ${what} argument for ${command}`);

const idleMs = (state: CommandContext, deliveredMs: number): number =>
  Math.max(0, state.timeMs - deliveredMs);

export const xpending = defineCommand({
  ...streamCommand,
  name: 'xpending',
  syntax: 'XPENDING key group [[IDLE min-idle-ms] start end count [consumer]]',
  summary: 'Returns which entries a group has got and not acknowledged, or how many.',
  examples: ['xpending events workers', 'xpending events workers IDLE 60000 - + 10'],
  flags: ['readonly'],
  access: READ,
  complexity: 'O(log N + M) for M returned entries of N.',
  opcode: 249,
  /** `range` holds the start, end and count, and optionally a consumer. If it is empty, XPENDING returns
   *  only a summary. */
  encoding: fields({ idleMinMs: 'u64', key: 'bytes', group: 'bytes', range: 'keys' }),
  parse(args, limits) {
    const [key, group] = [args[1]!, args[2]!];
    if (args.length !== 3 && (args.length < 6 || args.length > 9)) return syntaxError;
    const hasIdle = args.length > 3 && isWord(args[3]!, 'idle');
    const idle = hasIdle ? parseInt64(byteString(args[4]!)) : 0;
    if (idle === null) return notAnInteger;
    const range = args.slice(hasIdle ? 5 : 3);
    if (args.length > 3 && range.length < 3) return syntaxError;
    if (range.length > 0) {
      if (parseInt64(byteString(range[2]!)) === null) return notAnInteger;
      const ids = parseRange(range[0]!, range[1]!);
      if ('kind' in ids) return ids;
    }
    const wrong = elementsError(args, limits);
    const idleMinMs = Math.max(0, safe(idle));
    return wrong ?? { kind: 'xpending', idleMinMs, key, group, range: range.slice(0, 4) };
  },
  apply(state, { key, group: name, range, idleMinMs }) {
    const group = streamOf(state, key).group(name);
    if (group === undefined) return noGroup(key, name);
    const [start, end, count, consumerName] = range;
    if (start === undefined || end === undefined || count === undefined)
      return summaryOf(state, group);
    const ids = parseRange(start, end);
    if ('kind' in ids) return ids;
    const countMax = safe(parseInt64(byteString(count)) ?? 0);
    const consumer = consumerName && group.consumer(consumerName);
    if (countMax <= 0 || (consumerName && !consumer)) return array([]);
    const isIdle = (deliveredMs: number): boolean => {
      state.work.surcharge(PASSED_UNITS);
      return idleMs(state, deliveredMs) >= idleMinMs;
    };
    const pending = consumer
      ? group.heldBy(consumer.number, ids.start, ids.end, isIdle)
      : group.pendingIn(group.pendingRange(ids.start, ids.end), isIdle);
    const found = pendingReplies(state, group, pending, countMax);
    return new ReplyList(state, 'array').addAll(found, (item) => item).finish();
  },
});

function* pendingReplies(
  state: CommandContext,
  group: Group,
  pending: Iterable<Pending>,
  countMax: number,
): Iterable<Reply> {
  let left = countMax;
  for (const { consumer, deliveredMs, deliveries, id } of pending) {
    const idle = integer(idleMs(state, deliveredMs));
    yield array([bulk(formatId(id)), bulk(group.nameOf(consumer)), idle, integer(deliveries)]);
    if (--left === 0) break;
  }
}

/** How many entries are pending, the first and the last one, and how many each consumer has. */
function summaryOf(state: CommandContext, group: Group): Reply {
  const count = group.pendingCount();
  if (count === 0) return array([integer(0), NULL, NULL, NULL_ARRAY]);
  const holders = new ReplyList(state, 'array');
  const countOf = group.pendingCounter();
  for (const { name, number } of group.consumers()) {
    const held = countOf(number);
    if (held > 0) holders.add(array([bulk(name), bulk(`${held}`)]));
  }
  const ends = group.pendingEnds.map((id) => bulk(formatId(id)));
  return array([integer(count), ...ends, holders.finish()]);
}

const claiming = {
  ...streamCommand,
  access: READ_WRITE,
  needsMemory: false,
  events: OWN_EVENTS,
} as const;

/** Gives a pending entry to a consumer. @returns null if the entry was removed from the stream */
function claim(
  state: CommandContext,
  stream: Stream,
  group: Group,
  pending: Pending,
  onlyId: boolean,
): Reply | null {
  state.spend(CLAIM_UNITS);
  const entry = stream.entry(pending.id);
  if (entry === undefined) return null;
  const reply = onlyId ? bulk(formatId(pending.id)) : entryReply(entry);
  group.deliver(pending);
  return reply;
}

interface ClaimOptions {
  /** The delivery time that the claimed entries get; null: now. */
  time: Int64 | null;
  isIdleTime: boolean;
  /** The delivery count that the claimed entries get; -1: one more than before. */
  deliveries: Int64;
  force: boolean;
  onlyIds: boolean;
  lastId: Uint8Array;
}

function parseClaimOptions(words: readonly Uint8Array[]): ClaimOptions | ErrorReply {
  const options: ClaimOptions = {
    time: null,
    isIdleTime: false,
    deliveries: -1,
    force: false,
    onlyIds: false,
    lastId: EMPTY_BYTES,
  };
  for (let i = 0; i < words.length; i++) {
    const [word, operand] = words.slice(i, i + 2) as [Uint8Array, Uint8Array?];
    if (isWord(word, 'force')) options.force = true;
    else if (isWord(word, 'justid')) options.onlyIds = true;
    else if (operand !== undefined && isWord(word, 'lastid')) {
      if (parseId(operand) === null) return invalidId;
      options.lastId = operand;
      i++;
    } else {
      const name = ['idle', 'time', 'retrycount'].find((name) => isWord(word, name));
      if (operand === undefined || name === undefined) {
        return error(`ERR Unrecognized XCLAIM option '${byteString(word)}'`);
      }
      const value = parseInt64(byteString(operand));
      if (value === null) return badNumber(`${name.toUpperCase()} option`, 'XCLAIM');
      if (name === 'retrycount') options.deliveries = value;
      else {
        options.time = value;
        options.isIdleTime = name === 'idle';
      }
      i++;
    }
  }
  return options;
}

export const xclaim = defineCommand({
  ...claiming,
  name: 'xclaim',
  syntax:
    'XCLAIM key group consumer min-idle-ms id [id ...] [IDLE ms] [TIME unix-ms] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID last-id]',
  summary: 'Gives pending entries to another consumer, and returns them.',
  examples: ['xclaim events workers w2 60000 1700000000000-0'],
  flags: ['write', 'fast'],
  complexity: 'O(N log M) for N IDs and M pending entries.',
  opcode: 250,
  encoding: fields({
    idleMinMs: 'u64',
    hasTime: 'flag',
    isIdleTime: 'flag',
    time: 'i64',
    deliveries: 'i64',
    force: 'flag',
    onlyIds: 'flag',
    lastId: 'bytes',
    key: 'bytes',
    group: 'bytes',
    consumer: 'bytes',
    ids: 'keys',
  }),
  parse(args, limits) {
    const [key, group, consumer] = args.slice(1, 4) as [Uint8Array, Uint8Array, Uint8Array];
    const idle = parseInt64(byteString(args[4]!));
    if (idle === null) return badNumber('min-idle-time', 'XCLAIM');
    const words = args.slice(5);
    const firstOption = words.findIndex((word) => parseId(word) === null);
    const ids = firstOption === -1 ? words : words.slice(0, firstOption);
    const options = parseClaimOptions(words.slice(ids.length));
    if ('kind' in options) return options;
    const { time, ...others } = options;
    const times = { idleMinMs: Math.max(0, safe(idle)), hasTime: time !== null, time: time ?? 0 };
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'xclaim', ...times, ...others, key, group, consumer, ids };
  },
  apply(state, { key, group: name, consumer: consumerName, ids: texts, ...options }) {
    const { idleMinMs, deliveries, force, onlyIds } = options;
    const ids = parseIds(texts);
    if (ids === null) return invalidId;
    const stream = openStream(state, key);
    const group = stream.group(name);
    if (group === undefined) return noGroup(key, name);
    const lastId = parseId(options.lastId) ?? 0n;
    if (lastId > group.lastId) {
      group.lastId = lastId;
      group.save();
    }
    const { clockMs: now } = state;
    const time = Number(options.time);
    const wanted = !options.hasTime ? now : options.isIdleTime ? now - time : time;
    const deliveredMs = wanted < 0 || wanted > now ? now : wanted;
    const growth = GroupGrowth.of(state);
    let pendingRoom = growth?.noteConsumer(group, consumerName) ?? Number.POSITIVE_INFINITY;
    const consumer = findConsumer(state, key, group, consumerName);
    const claimed = new ReplyList(state, 'array');
    let bytes = 0;
    for (const id of ids) {
      if (repeatsTooMuch(state, key, bytes)) break; // The reply lists what was claimed so far.
      state.spend(PASSED_UNITS);
      const before = group.pending(id);
      if (before === undefined && !force) continue;
      if (before !== undefined && stream.entry(id) !== undefined) {
        if (idleMinMs > 0 && now - before.deliveredMs < idleMinMs) continue;
      }
      const count = before?.deliveries ?? 1;
      const next = deliveries >= 0 ? safe(deliveries) : onlyIds ? count : count + 1;
      const pending = { id, consumer: consumer.number, deliveredMs, deliveries: next };
      const reply = claim(state, stream, group, pending, onlyIds);
      if (reply === null) group.acknowledge(id);
      else {
        if (before === undefined && --pendingRoom < 0) return tooManyPending;
        if (before === undefined) growth?.notePending(1);
        claimed.add(reply);
        bytes += textBytes(reply);
        consumer.activeMs = now;
      }
    }
    group.saveConsumer(consumer);
    const refusal = growth?.refusal() ?? null;
    if (refusal !== null) return refusal;
    storeGroup(state, key, stream, group);
    return claimed.finish();
  },
});

export const xautoclaim = defineCommand({
  ...claiming,
  name: 'xautoclaim',
  syntax: 'XAUTOCLAIM key group consumer min-idle-ms start [COUNT count] [JUSTID]',
  summary: 'Gives entries that are pending for long to another consumer.',
  notes: ['Returns a cursor for the next call, the entries, and the IDs of removed ones.'],
  examples: ['xautoclaim events workers w2 60000 0 COUNT 25'],
  flags: ['write', 'fast'],
  complexity: 'O(log N) for each returned entry and for at most nine others.',
  opcode: 251,
  encoding: fields({
    idleMinMs: 'u64',
    countMax: 'u64',
    onlyIds: 'flag',
    key: 'bytes',
    group: 'bytes',
    consumer: 'bytes',
    start: 'rest',
  }),
  parse(args, limits) {
    const [key, group, consumer, idleText, start] = args.slice(1, 6) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const idle = parseInt64(byteString(idleText));
    if (idle === null) return badNumber('min-idle-time', 'XAUTOCLAIM');
    const first = parseStart(start);
    if (typeof first !== 'bigint') return first;
    let countMax: Int64 = AUTOCLAIM_COUNT;
    let onlyIds = false;
    for (let i = 6; i < args.length; i++) {
      const operand = args[i + 1];
      if (isWord(args[i]!, 'justid')) onlyIds = true;
      else if (isWord(args[i]!, 'count') && operand !== undefined) {
        const count = parseInt64(byteString(operand));
        if (count === null || count < 1 || count > COUNT_MAX) return badCount;
        countMax = count;
        i++;
      } else return syntaxError;
    }
    const limitsOfCall = { idleMinMs: Math.max(0, safe(idle)), countMax: safe(countMax), onlyIds };
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'xautoclaim', ...limitsOfCall, key, group, consumer, start };
  },
  apply(state, { key, group: name, consumer: consumerName, ...options }) {
    const { idleMinMs, countMax, onlyIds } = options;
    const start = parseStart(options.start);
    if (typeof start !== 'bigint') return start;
    const stream = openStream(state, key);
    const group = stream.group(name);
    if (group === undefined) return noGroup(key, name);
    const growth = GroupGrowth.of(state);
    growth?.noteConsumer(group, consumerName);
    const consumer = findConsumer(state, key, group, consumerName);
    const { clockMs: now } = state;
    const claimed = new ReplyList(state, 'array');
    const removed = new ReplyList(state, 'array');
    let passed = 0;
    let cursor = 0n;
    const redelivery = redeliveryTo({ state, stream, group, consumer }, onlyIds ? 0 : 1);
    for (const pending of redelivery.pendingFrom(start)) {
      const { id, deliveredMs } = pending;
      const isDone =
        claimed.length + removed.length >= countMax || claimed.bytes > state.entry.pageBytes;
      if (isDone || passed === countMax * ATTEMPTS_PER_ENTRY) {
        cursor = id;
        break;
      }
      passed++;
      state.spend(PASSED_UNITS);
      const isIdle = now - deliveredMs >= idleMinMs;
      if (!isIdle && redelivery.entryOf(pending) !== undefined) continue;
      state.spend(CLAIM_UNITS);
      const entry = redelivery.entryOf(pending);
      if (entry === undefined) {
        redelivery.acknowledge(pending);
        removed.add(bulk(formatId(id)));
      } else {
        const reply = onlyIds ? bulk(formatId(id)) : entryReply(entry);
        redelivery.deliver(pending);
        claimed.add(reply);
      }
    }
    redelivery.finish();
    if (claimed.length > 0) consumer.activeMs = now;
    group.saveConsumer(consumer);
    const refusal = growth?.refusal() ?? null;
    if (refusal !== null) return refusal;
    storeGroup(state, key, stream, group);
    return array([bulk(formatId(cursor)), claimed.finish(), removed.finish()]);
  },
});
