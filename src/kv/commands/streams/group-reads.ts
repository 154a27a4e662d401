import { byteString } from '../../../base/bytes/bytes.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL_ARRAY,
  type Reply,
} from '../../../base/replies/reply.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import { Element } from '../../collections/element.ts';
import type { Group } from '../../collections/streams/group.ts';
import type { Pending } from '../../collections/streams/pending.ts';
import { advance, type Counts, countsOf } from '../../collections/streams/progress.ts';
import { fieldsIn, idTextIn, type Stream } from '../../collections/streams/stream.ts';
import { formatId, ID_MAX, parseId, type StreamId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError } from '../checks.ts';
import { defineCommand, defineOperation, type GroupRead } from '../definition.ts';
import { fields } from '../encoding.ts';
import { wrongType } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { ReplyList } from '../reply-list.ts';
import { entryReply, invalidId, isSign, openStream, streamOf } from './arguments.ts';
import { findConsumer, type Reader, redeliveryTo, storeGroup } from './consumers.ts';
import { addPackedEntry } from './entries-reply.ts';
import { GroupGrowth, tooManyPending } from './group-growth.ts';
import { parseRead, reading, streamKeys } from './read-options.ts';
import { entriesAfter } from './reads.ts';

/** XREADGROUP delivers entries to one consumer of a group, and can wait for new ones. */

const DELIVER_UNITS = 4;

const noGroup = (key: Uint8Array, group: Uint8Array): ErrorReply =>
  error(
    `NOGROUP No such key '${byteString(key)}' or consumer group '${byteString(group)}' in XREADGROUP with GROUP option`,
  );

const readFields = {
  noAck: 'flag',
  countMax: 'u64',
  group: 'bytes',
  consumer: 'bytes',
  streams: 'pairs',
} as const;

export const xreadgroup = defineCommand({
  ...reading,
  name: 'xreadgroup',
  syntax:
    'XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-ms] ' +
    '[NOACK] STREAMS key [key ...] id [id ...]',
  summary: 'Returns new entries to one consumer of a group, or those that it still has.',
  examples: ["xreadgroup GROUP workers w1 COUNT 10 STREAMS events '>'"],
  notes: ['CLAIM: first takes over entries that have been pending for this long.'],
  exits: [unlessFound(null, 'Exits with 3 if there are none.')],
  flags: ['write', 'blocking'],
  keys: streamKeys(4),
  needsMemory: false,
  complexity: 'O(N log M + K log M) for K returned entries of N streams with M entries.',
  remark:
    'CLAIM returns entries with the same idle time in the order of their IDs. Its first use in a group ' +
    'takes time for each pending entry.',
  opcode: 242,
  encoding: fields(readFields),
  events: OWN_EVENTS,
  parse(args, limits) {
    const read = parseRead('xreadgroup', args, limits);
    if ('kind' in read) return read;
    const { groupAt, minIdleMs, ...others } = read;
    const [group, consumer] = [args[groupAt!]!, args[groupAt! + 1]!];
    const wrong = elementsError([args[0]!, others.streams[0]!.key, group, consumer], limits);
    if (wrong !== null) return wrong;
    if (minIdleMs === null) return { kind: 'xreadgroup', ...others, group, consumer };
    return { kind: 'xreadgroupclaim', minIdleMs, ...others, group, consumer };
  },
  apply: (state, command) => readGroup(state, command, null),
});

/** XREADGROUP with CLAIM has an opcode of its own, because the released encoding can't change. */
export const xreadgroupClaim = defineOperation({
  name: 'xreadgroupclaim',
  examples: ["xreadgroup GROUP workers w1 CLAIM 60000 STREAMS events '>'"],
  featureLevel: 8,
  returnsValues: true,
  opcode: 136,
  encoding: fields({ minIdleMs: 'u64', ...readFields }),
  events: OWN_EVENTS,
  apply: (state, command) => readGroup(state, command, command.minIdleMs),
});

/** Runs XREADGROUP. @param minIdleMs the operand of CLAIM; null without that option */
function readGroup(state: CommandContext, command: GroupRead, minIdleMs: number | null): Reply {
  const { streams, group: name, countMax } = command;
  for (const { key, value: id } of streams) {
    if (state.hasOtherType(key, ValueType.Stream)) return wrongType;
    if (streamOf(state, key).group(name) === undefined) return noGroup(key, name);
    if (!isSign(id, '>') && parseId(id) === null) return invalidId;
  }
  const found = new ReplyList(state, 'by-key');
  let bytes = 0;
  let claimsAfterMs = minIdleMs;
  const growth = GroupGrowth.of(state);
  /** The streams that were read and are not stored yet. A key may be named several times. */
  const changed = new Map<string, { key: Uint8Array; stream: Stream; group: Group }>();
  for (const { key, value } of streams) {
    if (state.entry.isPageFull(bytes)) break; // The next call returns the remaining streams.
    const keyText = byteString(key);
    const stream = changed.get(keyText)?.stream ?? openStream(state, key);
    const group = stream.group(name)!;
    const pendingRoom = growth?.noteConsumer(group, command.consumer) ?? Number.POSITIVE_INFINITY;
    const consumer = findConsumer(state, key, group, command.consumer);
    const isNew = isSign(value, '>');
    // As in Redis, reading a stream from an ID instead of ">" turns CLAIM off for it and all later
    // streams.
    if (!isNew) claimsAfterMs = null;
    const reader = { state, stream, group, consumer };
    const entries = isNew
      ? nextEntries(reader, command, claimsAfterMs, pendingRoom, growth)
      : heldEntries(reader, parseId(value)!, countMax);
    if (entries === null) return tooManyPending;
    if (isNew && entries.length > 0) consumer.activeMs = state.clockMs;
    if (isNew && growth?.isWorker !== false) state.entry.takings.note(key, -entries.length);
    group.saveConsumer(consumer);
    if (!isNew || entries.length > 0) {
      bytes += found.measure.array(entries.length) + entries.bytes;
      found.add(bulk(keyText));
      found.add(entries.finish());
    }
    if (state.rules.groupReadsStoreLast) changed.set(keyText, { key, stream, group });
    else storeGroup(state, key, stream, group);
  }
  const reply = found.length === 0 ? NULL_ARRAY : found.finish();
  const refusal = growth?.refusal() ?? null;
  if (refusal !== null) return refusal;
  for (const { key, stream, group } of changed.values()) storeGroup(state, key, stream, group);
  return reply;
}

/** An entry as CLAIM returns it: with how long it was idle, and how often it was delivered before. */
const claimReply = (entry: Element, idleMs = 0, deliveries = 0): Reply =>
  array([
    bulk(idTextIn(entry)),
    array(fieldsIn(entry).map(bulk)),
    integer(idleMs),
    integer(deliveries),
  ]);

/**
 * Reads the entries that can be claimed, and then those that are new to the group.
 * @param pendingRoom how many more pending entries the consumer may get
 * @returns null if it may get none, although there are new entries
 */
function nextEntries(
  reader: Reader,
  { countMax, noAck }: GroupRead,
  minIdleMs: number | null,
  pendingRoom: number,
  growth: GroupGrowth | null,
): ReplyList | null {
  const { state, stream, group } = reader;
  const replies = ReplyList.ofStreamEntries(state);
  if (minIdleMs !== null) claimIdle(reader, replies, countMax, minIdleMs);
  const claimed = replies.length;
  if (claimed > 0 && claimed === countMax) return replies;
  const { from } = stream.range(group.lastId + 1n);
  for (const entry of entriesAfter(state, stream, group.lastId, countMax && countMax - claimed)) {
    if (state.entry.isPageFull(replies.bytes)) break;
    if (!noAck && replies.length - claimed >= pendingRoom) {
      const { mayEndPage } = state.entry;
      if (mayEndPage && replies.length > 0) break;
      // A script or transaction gets all entries or none.
      if (pendingRoom === 0) return null;
    }
    replies.add(minIdleMs === null ? entryReply(entry) : claimReply(entry));
  }
  const count = replies.length - claimed;
  const counts = countsOf(stream);
  const ids = stream.ids({ from, to: from + count });
  if (noAck) for (const id of ids) advance(counts, group, id);
  else group.deliverAll(firstDeliveries(reader, counts, ids), count, group.lastId);
  if (!noAck) growth?.notePending(count);
  if (count > 0) group.save();
  return replies;
}

/** Moves the group past each of these entries, and yields its delivery. */
function* firstDeliveries(
  { state, group, consumer }: Reader,
  counts: Counts,
  ids: Iterable<StreamId>,
): Generator<Pending, void> {
  for (const id of ids) {
    advance(counts, group, id);
    state.spend(DELIVER_UNITS);
    yield { id, consumer: consumer.number, deliveredMs: state.clockMs, deliveries: 1 };
  }
}

/** Takes over the pending entries that have been idle for `minIdleMs`, the longest idle first. As in
 *  Redis, NOACK doesn't apply to them, and deleted ones stay pending. */
function claimIdle(reader: Reader, replies: ReplyList, countMax: number, minIdleMs: number): void {
  const { state, group } = reader;
  const now = state.clockMs;
  group.indexIdleTimes();
  const redelivery = redeliveryTo(reader, 1);
  let passed = 0;
  for (
    ;
    !state.entry.isPageFull(replies.bytes) && (countMax === 0 || replies.length < countMax);
    passed++
  ) {
    const pending = redelivery.longestIdle(passed);
    if (pending === undefined || now - pending.deliveredMs < minIdleMs) break;
    const entry = redelivery.entryOf(pending);
    if (entry !== undefined)
      replies.add(claimReply(entry, now - pending.deliveredMs, pending.deliveries));
  }
  // Delivering an entry moves it to the end of the order by idle time, so the loop goes backwards to meet
  // each entry once.
  while (passed > 0) {
    state.spend(DELIVER_UNITS);
    const pending = redelivery.longestIdle(--passed)!;
    if (redelivery.entryOf(pending) === undefined) redelivery.forgetIdleTime(pending);
    else redelivery.deliver(pending);
  }
  redelivery.finish();
}

/** Reads the consumer's pending entries again, and increments their delivery counts. */
function heldEntries(reader: Reader, after: StreamId, countMax: number): ReplyList {
  const { state, consumer } = reader;
  const replies = new ReplyList(state, 'array');
  let bytes = 0;
  if (after === ID_MAX) return replies;
  const redelivery = redeliveryTo(reader, 1);
  // Packing counts less work than `entryReply`, so it is a part of the rule.
  const mayPack = state.rules.batchedRedelivery;
  const field = new Element();
  for (const pending of redelivery.pendingFrom(after + 1n, consumer.number)) {
    state.spend(DELIVER_UNITS);
    const entry = redelivery.entryOf(pending);
    if (entry === undefined) replies.add(array([bulk(formatId(pending.id)), NULL_ARRAY]));
    else {
      const before = replies.bytes;
      if (mayPack && replies.isPacked) addPackedEntry(replies, entry, field);
      else replies.add(entryReply(entry));
      bytes += replies.bytes - before;
      redelivery.deliver(pending);
    }
    if (replies.length === countMax || state.entry.isPageFull(bytes)) break;
  }
  redelivery.finish();
  return replies;
}
