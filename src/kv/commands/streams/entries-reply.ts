import { writeBulk, writeHead, writeText } from '../../../base/packed-reply.ts';
import type { Reply } from '../../../base/reply.ts';
import { Entry } from '../../collections/entry.ts';
import { idTextIn } from '../../collections/streams/stream.ts';
import type { CommandContext } from '../../command-context.ts';
import { ReplyList } from '../reply-list.ts';
import { ITEM_BYTES } from '../reply-size.ts';
import { entryReply } from './arguments.ts';

/** A list of entries of a stream, each as in `entryReply`. A long one is packed without an object or a
 *  string for each field. */
export function entriesReply(state: CommandContext, entries: Iterable<Entry>): Reply {
  const list = new ReplyList(state, 'array');
  if (!list.prepareFor(entries, 4)) return list.addAll(entries, entryReply).finish();
  const field = new Entry();
  for (const entry of entries) {
    const { bytes, valueFrom, to } = entry;
    const id = idTextIn(entry);
    let texts = 0;
    let textBytes = id.length;
    for (let at = valueFrom; at < to; at = field.to, texts += 2) {
      field.read(bytes, at);
      textBytes += field.to - field.keyFrom;
    }
    // Besides its fields and values, an entry counts as three items: itself, its ID and its list of
    // fields.
    const writer = list.addPacked((3 + texts) * ITEM_BYTES + textBytes);
    writeHead(writer, 'array', 2);
    writeText(writer, id);
    writeHead(writer, 'array', texts);
    for (let at = valueFrom; at < to; at = field.to) {
      field.read(bytes, at);
      writeBulk(writer, bytes, field.keyFrom, field.valueFrom);
      writeBulk(writer, bytes, field.valueFrom, field.to);
    }
  }
  return list.finish();
}
