import { byteString } from '../../../base/bytes/bytes.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { array, type ErrorReply, error, integer, type Reply } from '../../../base/replies/reply.ts';
import { WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import type { StreamId } from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';
import {
  invalidId,
  KEEPREF,
  openStream,
  parseIds,
  parseReferences,
  type References,
  referenceFields,
  storeStream,
  streamCommand,
} from './arguments.ts';
import { acknowledgeInAll, groupsChargedForEachId, unneeded } from './references.ts';

/** XDELEX and XACKDEL, which take consumer groups into account when they delete stream entries. */

const ID_UNITS = 2;

// The replies for each ID.
const MISSING = integer(-1);
const DELETED = integer(1);
const STILL_NEEDED = integer(2);

const badCount = error('ERR Number of IDs must be a positive integer');
const otherCount = error('ERR The `numids` parameter must match the number of arguments');

interface Options extends References {
  readonly ids: readonly Uint8Array[];
}

/** Parses "[KEEPREF | DELREF | ACKED] IDS numids id [id ...]", in any order. */
function parseOptions(words: readonly Uint8Array[]): Options | ErrorReply {
  let references: References | null = null;
  let ids: readonly Uint8Array[] | null = null;
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const found = parseReferences(word);
    if (found !== null) {
      if (references !== null) return syntaxError;
      references = found;
      continue;
    }
    const countText = words[i + 1];
    if (!isWord(word, 'ids') || ids !== null || countText === undefined) return syntaxError;
    const count = parseInt64(byteString(countText));
    if (count === null || count < 1) return badCount;
    if (count > words.length - i - 2) return otherCount;
    ids = words.slice(i + 2, i + 2 + Number(count));
    i += 1 + ids.length;
  }
  if (ids === null) return syntaxError;
  if (parseIds(ids) === null) return invalidId;
  return { ...(references ?? KEEPREF), ids };
}

function spendOnIds(state: CommandContext, stream: Stream, ids: readonly StreamId[]): void {
  state.spend(ID_UNITS * ids.length * (1 + groupsChargedForEachId(state, stream.groupCount)));
}

/** Deletes entries if the options allow it. @returns the reply for each ID */
function deleteIf(
  state: CommandContext,
  stream: Stream,
  ids: readonly StreamId[],
  options: References,
): Reply[] {
  if (options.removesPending) acknowledgeInAll(state, stream, ids);
  const removable = options.onlyAcknowledged ? unneeded(state, stream, ids) : null;
  return ids.map((id) => {
    // As in Redis, the reply says that a group still needs the entry even if the entry doesn't exist.
    if (removable?.has(id) === false) return STILL_NEEDED;
    return stream.delete(id) ? DELETED : MISSING;
  });
}

/** Stores the stream, and publishes `xdel` if it has lost entries. */
function storeAfter(
  state: CommandContext,
  key: Uint8Array,
  stream: Stream,
  lengthBefore: number,
): void {
  storeStream(state, key, stream);
  if (stream.length < lengthBefore) state.events.notify('t', 'xdel', key);
}

const deleting = {
  ...streamCommand,
  flags: ['write', 'fast'],
  access: WRITE,
  needsMemory: false,
  complexity:
    'O((N + G + P) log M) for N IDs, G groups, P pending entries among the IDs and M entries.',
  events: OWN_EVENTS,
} as const;

export const xdelex = defineCommand({
  ...deleting,
  name: 'xdelex',
  syntax: 'XDELEX key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]',
  summary: 'Removes entries of a stream, depending on its groups.',
  notes: ['Returns 1 for each entry, -1 if it is missing, or 2 if a group still needs it (ACKED).'],
  examples: ['xdelex events ACKED IDS 1 1700000000000-0'],
  opcode: 233,
  encoding: fields({ ...referenceFields, key: 'bytes', ids: 'keys' }),
  parse(args, limits) {
    const options = parseOptions(args.slice(2));
    if ('kind' in options) return options;
    return elementsError(args, limits) ?? { kind: 'xdelex', ...options, key: args[1]! };
  },
  apply(state, { key, ids: texts, ...options }) {
    const ids = parseIds(texts);
    if (ids === null) return invalidId;
    if (!state.keyspace.has(key)) return array(ids.map(() => MISSING));
    const stream = openStream(state, key);
    const { length } = stream;
    spendOnIds(state, stream, ids);
    const replies = deleteIf(state, stream, ids, options);
    storeAfter(state, key, stream, length);
    return array(replies);
  },
});

export const xackdel = defineCommand({
  ...deleting,
  name: 'xackdel',
  syntax: 'XACKDEL key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]',
  summary: 'Acknowledges entries of a stream and removes them, as XDELEX does.',
  notes: ['Returns -1 for entries that were not pending.'],
  examples: ['xackdel events workers ACKED IDS 1 1700000000000-0'],
  opcode: 234,
  encoding: fields({ ...referenceFields, key: 'bytes', group: 'bytes', ids: 'keys' }),
  parse(args, limits) {
    const options = parseOptions(args.slice(3));
    if ('kind' in options) return options;
    const [key, group] = [args[1]!, args[2]!];
    return elementsError(args, limits) ?? { kind: 'xackdel', ...options, key, group };
  },
  apply(state, { key, group: name, ids: texts, ...options }) {
    const ids = parseIds(texts);
    if (ids === null) return invalidId;
    const stream = openStream(state, key);
    const group = stream.group(name);
    if (group === undefined) return array(ids.map(() => MISSING));
    const { length } = stream;
    spendOnIds(state, stream, ids);
    const werePending = ids.map((id) => group.acknowledge(id));
    const outcomes = deleteIf(
      state,
      stream,
      ids.filter((_, i) => werePending[i]),
      options,
    ).values();
    const replies = werePending.map((wasPending) => {
      if (!wasPending) return MISSING;
      // An entry that is gone counts as deleted.
      return outcomes.next().value === STILL_NEEDED ? STILL_NEEDED : DELETED;
    });
    storeAfter(state, key, stream, length);
    return array(replies);
  },
});
