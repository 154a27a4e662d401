import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { array, bulk, error, integer, map, NULL, type Reply } from '../../../base/replies/reply.ts';
import { READ } from '../../access/user.ts';
import type { Group } from '../../collections/streams/group.ts';
import { lagOf } from '../../collections/streams/progress.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import { formatId, type StreamId } from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields, onlyKey } from '../encoding.ts';
import { noSuchKey, notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { entryReply, safe, streamCommand, streamOf } from './arguments.ts';

/** The subcommands of XINFO, which describe a stream, its groups and their consumers. */

/** Without COUNT, XINFO STREAM FULL returns at most this many entries, and as many pending ones in each
 *  list. */
const FULL_COUNT = 10;
// The cost of one item (kv/work.ts).
const ITEM_UNITS = 1;

const informing = {
  ...streamCommand,
  flags: ['readonly'],
  access: READ,
  keys: { first: 2, last: 2, step: 1 },
} as const;

const named = (fields: Readonly<Record<string, Reply>>): Reply =>
  map(Object.entries(fields).map(([name, value]) => [bulk(name), value]));

const listFor = <T>(
  state: CommandContext,
  elements: Iterable<T>,
  show: (element: T) => Reply,
): Reply => new ReplyList(state, 'array').addAll(elements, show).finish();

const idReply = (id: StreamId): Reply => bulk(formatId(id));
const countReply = (count: number | null): Reply => (count === null ? NULL : integer(count));

/** The fields with which the reply of XINFO STREAM begins, with or without FULL. */
function factsOf(stream: Stream): Readonly<Record<string, Reply>> {
  return {
    length: integer(stream.length),
    'radix-tree-keys': integer(stream.length === 0 ? 0 : 1),
    'radix-tree-nodes': integer(stream.length === 0 ? 1 : 2),
    'last-generated-id': idReply(stream.lastId),
    'max-deleted-entry-id': idReply(stream.maxDeletedId),
    'entries-added': integer(stream.entriesAdded),
    'recorded-first-entry-id': idReply(stream.firstId),
  };
}

function groupFacts(stream: Stream, group: Group): Readonly<Record<string, Reply>> {
  return {
    'last-delivered-id': idReply(group.lastId),
    'entries-read': countReply(group.entriesRead),
    lag: countReply(lagOf(stream, group)),
  };
}

/**
 * Describes a group for XINFO STREAM FULL.
 * @param countMax the most pending entries in each list; 0: all
 */
function wholeGroup(state: CommandContext, stream: Stream, group: Group, countMax: number): Reply {
  function* found(consumer?: number): Iterable<Reply> {
    let left = countMax;
    for (const pending of group.pendingFrom(0n, consumer)) {
      state.spend(ITEM_UNITS);
      const { id, deliveredMs, deliveries } = pending;
      const holder = consumer === undefined ? [bulk(group.nameOf(pending.consumer))] : [];
      yield array([idReply(id), ...holder, integer(deliveredMs), integer(deliveries)]);
      if (--left === 0) break;
    }
  }
  const pendingOf = (consumer?: number) => listFor(state, found(consumer), (item) => item);
  const consumers = listFor(state, group.consumers(), ({ name, number, seenMs, activeMs }) =>
    named({
      name: bulk(name),
      'seen-time': integer(seenMs),
      'active-time': integer(activeMs ?? -1),
      'pel-count': integer(group.pendingCount(number)),
      pending: pendingOf(number),
    }),
  );
  return named({
    name: bulk(byteString(group.name)),
    ...groupFacts(stream, group),
    'pel-count': integer(group.pendingCount()),
    pending: pendingOf(),
    consumers,
  });
}

export const xinfoStream = defineCommand({
  ...informing,
  name: 'xinfo|stream',
  syntax: 'XINFO STREAM key [FULL [COUNT count]]',
  summary: 'Describes a stream. FULL adds its first entries, and its groups with their consumers.',
  examples: ['xinfo stream events', 'xinfo stream events FULL COUNT 5'],
  argumentsMax: 6,
  complexity: 'O(log N), with FULL O(M) for M returned items.',
  remark: 'The figures of the radix tree, which DKVS does not have, are always the same.',
  opcode: 252,
  encoding: fields({ isFull: 'flag', countMax: 'u64', key: 'rest' }),
  parse(args, limits) {
    const [full, word, countText] = args.slice(3) as [Uint8Array?, Uint8Array?, Uint8Array?];
    const isFull = full !== undefined;
    const hasCount = word !== undefined && isWord(word, 'count') && countText !== undefined;
    if (isFull && (!isWord(full, 'full') || (word !== undefined && !hasCount))) return syntaxError;
    const count = hasCount ? parseInt64(byteString(countText)) : FULL_COUNT;
    if (count === null) return notAnInteger;
    const countMax = count < 0 ? FULL_COUNT : safe(count);
    const key = args[2]!;
    return keyError(key, limits) ?? { kind: 'xinfo|stream', isFull, countMax, key };
  },
  apply(state, { key, isFull, countMax }) {
    if (!state.keyspace.has(key)) return noSuchKey;
    const stream = streamOf(state, key);
    const { from, to } = stream.range(0n);
    if (!isFull) {
      const entryAt = (rank: number) => (from < to ? entryReply(stream.records.at(rank)) : NULL);
      return named({
        ...factsOf(stream),
        groups: integer(stream.groupCount),
        'first-entry': entryAt(from),
        'last-entry': entryAt(to - 1),
      });
    }
    const end = countMax === 0 ? to : Math.min(to, from + countMax);
    state.spend(ITEM_UNITS * (end - from));
    return named({
      ...factsOf(stream),
      entries: listFor(state, stream.records.elements(from, end), entryReply),
      groups: listFor(state, stream.groups(), (group) =>
        wholeGroup(state, stream, group, countMax),
      ),
    });
  },
});

export const xinfoGroups = defineCommand({
  ...informing,
  name: 'xinfo|groups',
  syntax: 'XINFO GROUPS key',
  summary: 'Lists the groups of a stream, and how far they have read.',
  examples: ['xinfo groups events'],
  complexity: 'O(N) where N is the number of groups.',
  opcode: 253,
  encoding: onlyKey,
  parse: ([, , key], limits) => keyError(key!, limits) ?? { kind: 'xinfo|groups', key: key! },
  apply(state, { key }) {
    if (!state.keyspace.has(key)) return noSuchKey;
    const stream = streamOf(state, key);
    const groups = new ReplyList(state, 'array').addAll(stream.groups(), (group) =>
      named({
        name: bulk(byteString(group.name)),
        consumers: integer(group.consumerCount),
        pending: integer(group.pendingCount()),
        ...groupFacts(stream, group),
      }),
    );
    state.spend(ITEM_UNITS * groups.length);
    return groups.finish();
  },
});

export const xinfoConsumers = defineCommand({
  ...informing,
  name: 'xinfo|consumers',
  syntax: 'XINFO CONSUMERS key group',
  summary: 'Lists the consumers of a group, and for how many ms they have been idle.',
  examples: ['xinfo consumers events workers'],
  complexity: 'O(N) where N is the number of consumers.',
  opcode: 254,
  encoding: fields({ key: 'bytes', group: 'rest' }),
  parse([, , key, group], limits) {
    const wrong = elementsError([key!, key!, group!], limits);
    return wrong ?? { kind: 'xinfo|consumers', key: key!, group: group! };
  },
  apply(state, { key, group: name }) {
    if (!state.keyspace.has(key)) return noSuchKey;
    const group = streamOf(state, key).group(name);
    if (group === undefined) {
      const [groupText, keyText] = [byteString(name), byteString(key)];
      return error(`NOGROUP No such consumer group '${groupText}' for key name '${keyText}'`);
    }
    const { timeMs: now } = state;
    const since = (ms: number) => integer(Math.max(0, now - ms));
    const consumers = new ReplyList(state, 'array');
    consumers.addAll(group.consumers(), ({ name, number, seenMs, activeMs }) =>
      named({
        name: bulk(name),
        pending: integer(group.pendingCount(number)),
        idle: since(seenMs),
        inactive: activeMs === null ? integer(-1) : since(activeMs),
      }),
    );
    state.spend(ITEM_UNITS * consumers.length);
    return consumers.finish();
  },
});
