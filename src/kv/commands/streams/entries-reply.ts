import { writeBulk, writeHead } from '../../../base/replies/packed-reply.ts';
import type { Reply } from '../../../base/replies/reply.ts';
import { Element } from '../../collections/element.ts';
import { writeIdText } from '../../collections/streams/stream.ts';
import type { CommandContext } from '../../command-context.ts';
import { ReplyList } from '../reply-list.ts';
import { entryReply } from './arguments.ts';

/** Has room for the longest ID: two numbers of 20 digits, and a hyphen. */
const idText = new Uint8Array(41);

/** A list of entries of a stream, each as in `entryReply`. A long one is packed without an object or a
 *  string for each field. */
export function entriesReply(state: CommandContext, entries: Iterable<Element>): Reply {
  const list = new ReplyList(state, 'array');
  if (!list.prepareFor(entries, 4)) return list.addAll(entries, entryReply).finish();
  const field = new Element();
  for (const entry of entries) addPackedEntry(list, entry, field);
  return list.finish();
}

/** Adds an entry as in `entryReply`, but packed. @param field a cursor that it may move */
export function addPackedEntry(list: ReplyList, entry: Element, field: Element): void {
  const { measure } = list;
  const { bytes, valueFrom, to } = entry;
  const idLength = writeIdText(entry, idText);
  let texts = 0;
  let elementBytes = measure.array(2) + measure.bulk(idLength);
  for (let at = valueFrom; at < to; at = field.to, texts += 2) {
    field.read(bytes, at);
    elementBytes +=
      measure.bulk(field.valueFrom - field.keyFrom) + measure.bulk(field.to - field.valueFrom);
  }
  const writer = list.addPacked(elementBytes + measure.array(texts));
  writeHead(writer, 'array', 2);
  writeBulk(writer, idText, 0, idLength);
  writeHead(writer, 'array', texts);
  for (let at = valueFrom; at < to; at = field.to) {
    field.read(bytes, at);
    writeBulk(writer, bytes, field.keyFrom, field.valueFrom, list.copier);
    writeBulk(writer, bytes, field.valueFrom, field.to, list.copier);
  }
}
