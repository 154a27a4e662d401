import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error, integer, OK, type Reply } from '../../../base/replies/reply.ts';
import { WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import type { Group } from '../../collections/streams/group.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import { ID_MAX, parseId, type StreamId } from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import {
  invalidId,
  isSign,
  openStream,
  parseIds,
  safe,
  storeStream,
  streamCommand,
} from './arguments.ts';
import { createConsumer, storeGroup } from './consumers.ts';

/** The commands XGROUP and XACK, which manage consumer groups and acknowledge their entries. */

const ACK_UNITS = 3;
/** The cost of each pending entry that is removed with its group or consumer. */
const REMOVE_UNITS = 1;

const noKey = error(
  'ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the ' +
    'MKSTREAM option to create an empty stream automatically.',
);
const groupExists = error('BUSYGROUP Consumer Group name already exists');
const negativeRead = error('ERR value for ENTRIESREAD must be positive or -1');

const noGroup = (key: Uint8Array, group: Uint8Array): ErrorReply =>
  error(`NOGROUP No such consumer group '${byteString(group)}' for key name '${byteString(key)}'`);

const managing = {
  ...streamCommand,
  flags: ['write'],
  access: WRITE,
  keys: { first: 2, last: 2, step: 1 },
  events: OWN_EVENTS,
} as const;

/** Parses the arguments of XGROUP CREATE and SETID that follow the name of the group. */
function parsePlace(
  args: readonly Uint8Array[],
  limits: CommandLimits,
  isNew: boolean,
): { readonly mkstream: boolean; readonly entriesRead: Int64 } | ErrorReply {
  let mkstream = false;
  let entriesRead: Int64 = -1;
  for (let i = 5; i < args.length; i++) {
    const operand = args[i + 1];
    if (isNew && isWord(args[i]!, 'mkstream')) mkstream = true;
    else if (isWord(args[i]!, 'entriesread') && operand !== undefined) {
      const read = parseInt64(byteString(operand));
      if (read === null) return notAnInteger;
      if (read < -1) return negativeRead;
      entriesRead = read;
      i++;
    } else return syntaxError;
  }
  const id = args[4]!;
  if (placeIn(0n, id, isNew) === null) return invalidId;
  return elementsError(args.slice(1), limits) ?? { mkstream, entriesRead };
}

/** Parses the position of a group. "$" is the last ID of the stream. SETID takes "-" and "+" as well. */
function placeIn(lastId: StreamId, id: Uint8Array, isNew: boolean): StreamId | null {
  if (isSign(id, '$')) return lastId;
  if (!isNew && isSign(id, '-')) return 0n;
  return !isNew && isSign(id, '+') ? ID_MAX : parseId(id);
}

/** Converts ENTRIESREAD. A group can't have read more entries than were ever added. */
const countOf = ({ entriesAdded }: Stream, entriesRead: Int64): number | null =>
  entriesRead < 0 ? null : Math.min(safe(entriesRead), entriesAdded);

/** Changes a group that must exist. */
function withGroup(
  state: CommandContext,
  key: Uint8Array,
  name: Uint8Array,
  change: (group: Group, stream: Stream) => Reply,
): Reply {
  if (!state.keyspace.has(key)) return noKey;
  const stream = openStream(state, key);
  const group = stream.group(name);
  if (group === undefined) return noGroup(key, name);
  const reply = change(group, stream);
  if (reply.kind !== 'error') storeStream(state, key, stream);
  return reply;
}

export const xgroupCreate = defineCommand({
  ...managing,
  name: 'xgroup|create',
  syntax: 'XGROUP CREATE key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]',
  summary: 'Creates a group of consumers that get the entries after an ID.',
  examples: ["xgroup create events workers '$' MKSTREAM"],
  opcode: 243,
  encoding: fields({
    mkstream: 'flag',
    entriesRead: 'i64',
    key: 'bytes',
    group: 'bytes',
    id: 'rest',
  }),
  parse(args, limits) {
    const place = parsePlace(args, limits, true);
    if ('kind' in place) return place;
    return { kind: 'xgroup|create', ...place, key: args[2]!, group: args[3]!, id: args[4]! };
  },
  apply(state, { key, group, id, mkstream, entriesRead }) {
    if (!mkstream && !state.keyspace.has(key)) return noKey;
    const stream = openStream(state, key);
    const place = placeIn(stream.lastId, id, true);
    if (place === null) return invalidId;
    if (stream.group(group) !== undefined) return groupExists;
    stream.createGroup(group, place, countOf(stream, entriesRead));
    storeStream(state, key, stream);
    state.events.notify('t', 'xgroup-create', key);
    return OK;
  },
});

export const xgroupSetid = defineCommand({
  ...managing,
  name: 'xgroup|setid',
  syntax: 'XGROUP SETID key group <id | $> [ENTRIESREAD entries-read]',
  summary: 'Sets the ID after which a group gets entries.',
  examples: ['xgroup setid events workers 0'],
  needsMemory: false,
  opcode: 244,
  encoding: fields({ entriesRead: 'i64', key: 'bytes', group: 'bytes', id: 'rest' }),
  parse(args, limits) {
    const place = parsePlace(args, limits, false);
    if ('kind' in place) return place;
    const { entriesRead } = place;
    return { kind: 'xgroup|setid', entriesRead, key: args[2]!, group: args[3]!, id: args[4]! };
  },
  apply(state, { key, group: name, id, entriesRead }) {
    return withGroup(state, key, name, (group, stream) => {
      const place = placeIn(stream.lastId, id, false);
      if (place === null) return invalidId;
      group.lastId = place;
      group.entriesRead = countOf(stream, entriesRead);
      group.save();
      state.events.notify('t', 'xgroup-setid', key);
      return OK;
    });
  },
});

export const xgroupDestroy = defineCommand({
  ...managing,
  name: 'xgroup|destroy',
  syntax: 'XGROUP DESTROY key group',
  summary: 'Removes a group with its consumers and pending entries. Returns 1, or 0 without it.',
  examples: ['xgroup destroy events workers'],
  needsMemory: false,
  complexity: 'O(N) where N is the number of pending entries.',
  opcode: 245,
  encoding: fields({ key: 'bytes', group: 'rest' }),
  parse: (args, limits) =>
    elementsError(args.slice(1), limits) ?? {
      kind: 'xgroup|destroy',
      key: args[2]!,
      group: args[3]!,
    },
  apply(state, { key, group: name }) {
    if (!state.keyspace.has(key)) return noKey;
    const stream = openStream(state, key);
    const group = stream.group(name);
    if (group === undefined) return integer(0);
    state.work.surcharge(REMOVE_UNITS * group.pendingCount());
    group.destroy();
    storeStream(state, key, stream);
    state.events.notify('t', 'xgroup-destroy', key);
    return integer(1);
  },
});

/** The properties that XGROUP CREATECONSUMER and DELCONSUMER share. */
const ofConsumer = <const K extends string>(kind: K) => ({
  ...managing,
  name: kind,
  encoding: fields({ key: 'bytes', group: 'bytes', consumer: 'rest' }),
  parse(args: readonly Uint8Array[], limits: CommandLimits) {
    const [key, group, consumer] = args.slice(2) as [Uint8Array, Uint8Array, Uint8Array];
    return elementsError(args.slice(1), limits) ?? { kind, key, group, consumer };
  },
});

export const xgroupCreateconsumer = defineCommand({
  ...ofConsumer('xgroup|createconsumer'),
  syntax: 'XGROUP CREATECONSUMER key group consumer',
  summary: 'Creates a consumer. Returns 1, or 0 if it exists. XREADGROUP creates it, too.',
  examples: ['xgroup createconsumer events workers w1'],
  opcode: 246,
  apply: (state, { key, group: name, consumer }) =>
    withGroup(state, key, name, (group) => {
      if (group.consumer(consumer) !== undefined) return integer(0);
      createConsumer(state, key, group, consumer);
      return integer(1);
    }),
});

export const xgroupDelconsumer = defineCommand({
  ...ofConsumer('xgroup|delconsumer'),
  syntax: 'XGROUP DELCONSUMER key group consumer',
  summary: 'Removes a consumer. Returns how many entries it had not acknowledged: they are lost.',
  examples: ['xgroup delconsumer events workers w1'],
  needsMemory: false,
  complexity: 'O(N) where N is the number of its pending entries.',
  opcode: 247,
  apply: (state, { key, group: name, consumer: consumerName }) =>
    withGroup(state, key, name, (group) => {
      const consumer = group.consumer(consumerName);
      if (consumer === undefined) return integer(0);
      state.work.surcharge(REMOVE_UNITS * group.pendingCount(consumer.number));
      const pending = group.deleteConsumer(consumer);
      state.events.notify('t', 'xgroup-delconsumer', key);
      return integer(pending);
    }),
});

export const xack = defineCommand({
  ...streamCommand,
  name: 'xack',
  syntax: 'XACK key group id [id ...]',
  summary: 'Notes that a group has processed these entries. Returns how many were pending.',
  examples: ['xack events workers 1700000000000-0'],
  flags: ['write', 'fast'],
  access: WRITE,
  needsMemory: false,
  complexity: 'O(N log M) for N IDs and M pending entries.',
  opcode: 248,
  encoding: fields({ key: 'bytes', group: 'bytes', ids: 'keys' }),
  events: OWN_EVENTS,
  parse(args, limits) {
    const [, key, group, ...ids] = args as [Uint8Array, Uint8Array, Uint8Array, ...Uint8Array[]];
    if (parseIds(ids) === null) return invalidId;
    return elementsError(args, limits) ?? { kind: 'xack', key, group, ids };
  },
  apply(state, { key, group: name, ids: texts }) {
    const ids = parseIds(texts);
    if (ids === null) return invalidId;
    const stream = openStream(state, key);
    const group = stream.group(name);
    if (group === undefined) return integer(0);
    state.spend(ACK_UNITS * ids.length);
    const acknowledged = ids.filter((id) => group.acknowledge(id)).length;
    if (acknowledged > 0) storeGroup(state, key, stream, group);
    return integer(acknowledged);
  },
});
