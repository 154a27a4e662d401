import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import {
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  OK,
  type Reply,
} from '../../../base/replies/reply.ts';
import { METADATA, READ, WRITE } from '../../access/user.ts';
import type { Range } from '../../collections/streams/records.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import {
  formatId,
  HALF_MAX,
  ID_MAX,
  idOf,
  msOf,
  parseId,
  type StreamId,
  sequenceOf,
} from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError } from '../checks.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { fields } from '../encoding.ts';
import { noSuchKey, notAnInteger, syntaxError, wrongArity } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import {
  invalidId,
  isSign,
  openStream,
  parseIds,
  parseRange,
  parseTrimming,
  safe,
  storeStream,
  streamCommand,
  streamOf,
  type Trimming,
  trimmingFields,
} from './arguments.ts';
import { entriesReply } from './entries-reply.ts';
import { acknowledgeInAll, batchesOf, groupsChargedForEachId, unneeded } from './references.ts';

/** Commands that add, read or remove entries of a stream. */

// The cost of one entry (kv/work.ts).
export const READ_UNITS = 1;
const WRITE_UNITS = 2;
const REMOVE_UNITS = 0.2;

const zeroId = error('ERR The ID specified in XADD must be greater than 0-0');
const lowId = error(
  'ERR The ID specified in XADD is equal or smaller than the target stream top item',
);
const exhausted = error(
  'ERR The stream has exhausted the last possible ID, unable to add more items',
);
const noStrategy = error('ERR syntax error, XTRIM must be called with a trimming strategy');
const negativeAdded = error('ERR entries_added must be positive');
const belowGivenDeleted = error(
  'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id',
);
const belowDeleted = error(
  'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id',
);
const belowTop = error('ERR The ID specified in XSETID is smaller than the target stream top item');
const fewerThanLength = error(
  'ERR The entries_added specified in XSETID is smaller than the target stream length',
);

const writing = { ...streamCommand, flags: ['write', 'fast'], access: WRITE } as const;

/** Matches an ID whose sequence number the node has to choose, such as "1700000000000-*". */
const ANY_SEQUENCE = /^(.+)-\*$/;

/** The time in an ID such as "1700000000000-*"; null for other text. */
function timeIn(text: Uint8Array): bigint | null {
  const [, ms] = ANY_SEQUENCE.exec(byteString(text)) ?? [];
  const id = ms === undefined || ms.includes('-') ? null : parseId(text.subarray(0, ms.length));
  return id === null ? null : msOf(id);
}

/** The ID of a new entry: `text`, or the next one if it has an asterisk. */
function nextId({ lastId }: Stream, text: Uint8Array, nowMs: number): StreamId | ErrorReply {
  if (lastId === ID_MAX) return exhausted;
  if (isSign(text, '*')) return BigInt(nowMs) > msOf(lastId) ? idOf(nowMs, 0) : lastId + 1n;
  const ms = timeIn(text);
  const isFull = ms === msOf(lastId) && sequenceOf(lastId) === HALF_MAX;
  const id = ms === null ? parseId(text) : ms === msOf(lastId) ? lastId + 1n : idOf(ms, 0);
  if (id === null) return invalidId;
  return isFull || id <= lastId ? lowId : id;
}

/** Removes the oldest entries, as the trimming options demand. @returns how many were removed */
function trim(state: CommandContext, stream: Stream, trimming: Trimming): number {
  const { lengthMax, idMin, countMax, removesPending, onlyAcknowledged } = trimming;
  let count = lengthMax < 0 ? 0 : Math.max(0, stream.length - safe(lengthMax));
  const firstId = idMin.length === 0 ? null : parseId(idMin);
  if (firstId !== null && firstId > 0n) {
    const { from, to } = stream.range(0n, firstId - 1n);
    count = to - from;
  }
  const groupCount = removesPending || onlyAcknowledged ? stream.groupCount : 0;
  if (onlyAcknowledged && groupCount > 0) {
    const { from, to } = stream.range(0n, firstId === null ? ID_MAX : firstId - 1n);
    const end = countMax > 0 ? Math.min(to, from + countMax) : to;
    return trimAcknowledged(state, stream, { from, to: end }, count);
  }
  if (countMax > 0) count = Math.min(count, countMax);
  state.work.surcharge(REMOVE_UNITS * count * (1 + groupsChargedForEachId(state, groupCount)));
  if (count === 0) return 0;
  if (groupCount > 0) {
    const { from } = stream.range(0n);
    for (const ids of batchesOf(stream, { from, to: from + count }, count))
      acknowledgeInAll(state, stream, ids);
  }
  stream.trim(count);
  return count;
}

/** Trimming with ACKED often ends at one of the first entries, so it starts with few of them. */
const FIRST_BATCH_IDS = 4;

/**
 * Removes entries that no group still needs, oldest first.
 * @param countMax the most entries to remove
 * @returns how many were removed
 */
function trimAcknowledged(
  state: CommandContext,
  stream: Stream,
  range: Range,
  countMax: number,
): number {
  if (countMax === 0) return 0;
  const unitsEach = READ_UNITS * groupsChargedForEachId(state, stream.groupCount);
  let deliveredToAll = ID_MAX;
  for (const { lastId } of stream.groups()) if (lastId < deliveredToAll) deliveredToAll = lastId;
  let removed = 0;
  batches: for (const ids of batchesOf(stream, range, Math.min(countMax, FIRST_BATCH_IDS))) {
    const removable = unneeded(
      state,
      stream,
      ids.filter((id) => id <= deliveredToAll),
    );
    for (const id of ids) {
      state.spend(unitsEach);
      if (id > deliveredToAll) break batches;
      if (removable.has(id) && stream.trimOne(id)) removed++;
      if (removed === countMax) break batches;
    }
  }
  state.spend(WRITE_UNITS * removed);
  return removed;
}

export const xadd = defineCommand({
  ...writing,
  name: 'xadd',
  syntax:
    'XADD key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]',
  summary: 'Adds an entry to the end of a stream. Returns its ID.',
  examples: ['xadd events 1700000000000-0 type login', "xadd events MAXLEN 1000 '*' type login"],
  exits: [unlessFound(null, "With NOMKSTREAM, exits with 3 if the key doesn't exist.")],
  complexity: 'O(log N), and O(1) for each entry that is removed.',
  remark:
    "A new ID has the cluster's time, so IDs rise even if the nodes' clocks differ. With ~, " +
    'trimming is still exact, but one call removes at most LIMIT entries (default: 10000). With ~ ' +
    'and ACKED, LIMIT counts the entries examined.',
  opcode: 235,
  encoding: fields({
    mayCreate: 'flag',
    ...trimmingFields,
    key: 'bytes',
    id: 'bytes',
    fields: 'keys',
  }),
  events: { set: 'xadd', del: 'del' },
  parse(args, limits) {
    let mayCreate = true;
    const options = parseTrimming(args, (word) => {
      if (!isWord(word, 'nomkstream')) return false;
      mayCreate = false;
      return true;
    });
    if ('kind' in options) return options;
    const { trimming, end } = options;
    const id = args[end];
    const isAuto = id !== undefined && (isSign(id, '*') || timeIn(id) !== null);
    const given = id === undefined || isAuto ? null : parseId(id);
    if (id !== undefined && !isAuto && given === null) return invalidId;
    const fields = args.slice(end + 1);
    if (id === undefined || fields.length === 0 || fields.length % 2 === 1)
      return wrongArity('xadd');
    if (given === 0n) return zeroId;
    const wrong = elementsError(args, limits);
    if (wrong !== null) return wrong;
    // Spreading the options would take longer than parsing them.
    const { lengthMax, idMin, countMax, removesPending, onlyAcknowledged } = trimming;
    return {
      kind: 'xadd',
      mayCreate,
      lengthMax,
      idMin,
      countMax,
      removesPending,
      onlyAcknowledged,
      key: args[1]!,
      id,
      fields,
    };
  },
  apply(state, command) {
    const { key, mayCreate, id: text, fields } = command;
    if (!mayCreate && !state.keyspace.has(key)) return NULL;
    if (fields.length === 0 || fields.length % 2 === 1) return wrongArity('xadd');
    state.spend(WRITE_UNITS + fields.length / 10);
    const stream = openStream(state, key);
    const id = nextId(stream, text, state.clockMs);
    if (typeof id !== 'bigint') return id;
    stream.add(id, fields);
    const isTrimmed = trim(state, stream, command) > 0;
    storeStream(state, key, stream);
    if (isTrimmed) state.events.notify('t', 'xtrim', key);
    return bulk(formatId(id));
  },
});

export const xlen = defineCommand({
  ...streamCommand,
  ...oneKey('xlen'),
  syntax: 'XLEN key',
  summary: 'Returns how many entries a stream has.',
  examples: ['xlen events'],
  flags: ['readonly', 'fast'],
  access: METADATA,
  opcode: 236,
  apply: (state, { key }) => integer(streamOf(state, key).length),
});

interface RangeFields {
  readonly isReversed: boolean;
  /** How many entries are returned at most; -1: all. */
  readonly countMax: Int64;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly key: Uint8Array;
}

const parseEntryRange =
  (isReversed: boolean): Parse<{ readonly kind: 'xrange' } & RangeFields> =>
  (args, limits) => {
    const [, key, first, second] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const [start, end] = isReversed ? [second, first] : [first, second];
    const range = parseRange(start, end);
    if ('kind' in range) return range;
    let countMax: Int64 = -1;
    for (let i = 4; i < args.length; i += 2) {
      const operand = args[i + 1];
      if (!isWord(args[i]!, 'count') || operand === undefined) return syntaxError;
      const count = parseInt64(byteString(operand));
      if (count === null) return notAnInteger;
      countMax = Math.max(0, safe(count));
    }
    return keyError(key, limits) ?? { kind: 'xrange', isReversed, countMax, start, end, key };
  };

export const xrange = defineCommand({
  ...streamCommand,
  name: 'xrange',
  syntax: 'XRANGE key start end [COUNT count]',
  summary: 'Returns the entries of a stream with IDs in a range. - and + are its ends.',
  examples: ['xrange events - +', 'xrange events 1700000000000 + COUNT 10'],
  flags: ['readonly'],
  access: READ,
  complexity: 'O(log N + M) for M returned entries of a stream of N.',
  opcode: 237,
  encoding: fields({
    isReversed: 'flag',
    countMax: 'i64',
    start: 'bytes',
    end: 'bytes',
    key: 'rest',
  }),
  parse: parseEntryRange(false),
  apply(state, { key, isReversed, countMax, start, end }) {
    const ids = parseRange(start, end);
    if ('kind' in ids) return ids;
    if (countMax === 0 && state.keyspace.has(key)) return NULL_ARRAY;
    const stream = streamOf(state, key);
    const { from, to } = stream.range(ids.start, ids.end);
    const count = countMax < 0 ? to - from : Math.min(to - from, safe(countMax));
    state.spend(READ_UNITS * count);
    const entries = isReversed
      ? stream.records.reversed(to - count, to)
      : stream.records.elements(from, from + count);
    return entriesReply(state, entries);
  },
});

export const xrevrange = defineAlias(xrange, {
  name: 'xrevrange',
  syntax: 'XREVRANGE key end start [COUNT count]',
  summary: 'Returns the entries of a stream with IDs in a range, the last one first.',
  examples: ['xrevrange events + - COUNT 1'],
  parse: parseEntryRange(true),
});

export const xdel = defineCommand({
  ...writing,
  name: 'xdel',
  syntax: 'XDEL key id [id ...]',
  summary: 'Removes entries of a stream. Returns how many there were.',
  examples: ['xdel events 1700000000000-0'],
  needsMemory: false,
  complexity: 'O(N log M) for N IDs in a stream of M entries.',
  opcode: 238,
  encoding: fields({ key: 'bytes', ids: 'keys' }),
  events: { set: 'xdel', del: 'del' },
  parse(args, limits) {
    const [key, ids] = [args[1]!, args.slice(2)];
    if (parseIds(ids) === null) return invalidId;
    return elementsError(args, limits) ?? { kind: 'xdel', key, ids };
  },
  apply(state, { key, ids: texts }) {
    const ids = parseIds(texts);
    if (ids === null) return invalidId;
    if (!state.keyspace.has(key)) return integer(0);
    state.spend(WRITE_UNITS * ids.length);
    const stream = openStream(state, key);
    const deleted = ids.filter((id) => stream.delete(id)).length;
    if (deleted > 0) storeStream(state, key, stream);
    return integer(deleted);
  },
});

export const xtrim = defineCommand({
  ...writing,
  name: 'xtrim',
  syntax: 'XTRIM key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]',
  summary: 'Removes the first entries of a stream: all but MAXLEN, or those before MINID.',
  examples: ['xtrim events MAXLEN 1000', 'xtrim events MINID 1700000000000'],
  flags: ['write'],
  needsMemory: false,
  complexity: 'O(log N), and O(1) for each entry that is removed.',
  remark:
    'With ~, trimming is still exact, but one call removes at most LIMIT entries (default: ' +
    '10000). With ~ and ACKED, LIMIT counts the entries examined.',
  opcode: 239,
  encoding: fields({ ...trimmingFields, key: 'rest' }),
  events: { set: 'xtrim', del: 'del' },
  parse(args, limits) {
    const options = parseTrimming(args, () => false);
    if ('kind' in options) return options;
    const { trimming, end } = options;
    if (end < args.length) return syntaxError;
    if (trimming.lengthMax < 0 && trimming.idMin.length === 0) return noStrategy;
    return keyError(args[1]!, limits) ?? { kind: 'xtrim', ...trimming, key: args[1]! };
  },
  apply(state, command) {
    const { key } = command;
    if (!state.keyspace.has(key)) return integer(0);
    const stream = openStream(state, key);
    const removed = trim(state, stream, command);
    if (removed > 0) storeStream(state, key, stream);
    return integer(removed);
  },
});

export const xsetid = defineCommand({
  ...writing,
  name: 'xsetid',
  syntax: 'XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]',
  summary: 'Sets the highest ID that a stream has had. Later entries get higher ones.',
  examples: ['xsetid events 1700000000000-0'],
  opcode: 240,
  encoding: fields({ entriesAdded: 'i64', maxDeletedId: 'bytes', lastId: 'bytes', key: 'rest' }),
  events: { set: 'xsetid', del: 'del' },
  parse(args, limits) {
    const [key, lastId] = [args[1]!, args[2]!];
    const last = parseId(lastId);
    if (last === null) return invalidId;
    let entriesAdded: Int64 = -1;
    let maxDeletedId: Uint8Array = EMPTY_BYTES;
    for (let i = 3; i < args.length; i += 2) {
      const [option, operand] = args.slice(i, i + 2) as [Uint8Array, Uint8Array?];
      if (operand === undefined) return syntaxError;
      if (isWord(option, 'entriesadded')) {
        const added = parseInt64(byteString(operand));
        if (added === null) return notAnInteger;
        if (added < 0) return negativeAdded;
        entriesAdded = added;
      } else if (isWord(option, 'maxdeletedid')) {
        const deleted = parseId(operand);
        if (deleted === null) return invalidId;
        if (last < deleted) return belowGivenDeleted;
        maxDeletedId = operand;
      } else return syntaxError;
    }
    const wrong = keyError(key, limits);
    return wrong ?? { kind: 'xsetid', entriesAdded, maxDeletedId, lastId, key };
  },
  apply(state, { key, lastId, entriesAdded, maxDeletedId }): Reply {
    const last = parseId(lastId);
    if (last === null) return invalidId;
    if (!state.keyspace.has(key)) return noSuchKey;
    const stream = openStream(state, key);
    if (last < stream.maxDeletedId) return belowDeleted;
    if (last < stream.topId) return belowTop;
    const { length } = stream;
    if (length > 0 && entriesAdded >= 0 && length > entriesAdded) return fewerThanLength;
    stream.lastId = last;
    if (entriesAdded >= 0) stream.entriesAdded = safe(entriesAdded);
    const deleted = parseId(maxDeletedId) ?? 0n;
    if (deleted > 0n) stream.maxDeletedId = deleted;
    storeStream(state, key, stream);
    return OK;
  },
});
