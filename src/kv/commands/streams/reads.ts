import { byteString } from '../../../base/bytes/bytes.ts';
import { bulk, NULL_ARRAY } from '../../../base/replies/reply.ts';
import type { Element } from '../../collections/element.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import { ID_MAX, parseId, type StreamId } from '../../collections/streams/stream-id.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { wrongType } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { ReplyList } from '../reply-list.ts';
import { entryReply, invalidId, isSign, streamOf } from './arguments.ts';
import { READ_UNITS } from './entries.ts';
import { parseRead, reading, streamKeys } from './read-options.ts';

/** XREAD returns the entries after an ID, and can wait for new ones. */

/**
 * Parses the ID after which XREAD starts, which may be "$" or "+".
 * @returns null if the text isn't an ID
 */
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
  flags: ['readonly', 'blocking'],
  keys: streamKeys(1),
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
    const found = new ReplyList(state, 'by-key');
    let bytes = 0;
    for (const { key, value } of streams) {
      if (state.entry.isPageFull(bytes)) break; // The next call returns the remaining streams.
      const stream = streamOf(state, key);
      const id = placeOf(stream, value);
      if (id === null) return invalidId;
      if (id >= stream.topId) continue;
      const entries = ReplyList.ofStreamEntries(state);
      for (const entry of entriesAfter(state, stream, id, countMax)) {
        if (state.entry.isPageFull(bytes + entries.bytes)) break;
        entries.add(entryReply(entry));
      }
      bytes += entries.bytes;
      found.add(bulk(byteString(key)));
      found.add(entries.finish());
    }
    return found.length === 0 ? NULL_ARRAY : found.finish();
  },
});

/** The entries after an ID. @param countMax the most to return; 0: all */
export function entriesAfter(
  state: CommandContext,
  stream: Stream,
  id: StreamId,
  countMax: number,
): Iterable<Element> {
  const { from, to } = stream.range(id + 1n);
  const end = countMax === 0 ? to : Math.min(to, from + countMax);
  state.spend(READ_UNITS * (end - from));
  return stream.records.elements(from, end);
}
