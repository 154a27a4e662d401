import { byteString, bytesOf } from '../base/bytes/bytes.ts';
import { type Element as PackedElement, packedElements } from '../kv/collections/element.ts';
import { PartReader } from '../kv/collections/streams/parts.ts';
import { Kind } from '../kv/collections/streams/record-keys.ts';
import { fieldsIn, idTextIn } from '../kv/collections/streams/stream.ts';
import type { Element } from './collection-chunks.ts';

/** Turns a stream in a snapshot into the commands that recreate it. The entries must be added first, but
 *  a snapshot stores the consumer groups before them, so the groups are held back until the end. */
export class StreamCommands {
  private readonly others: Uint8Array[] = [];
  private hasEntries = false;

  /** @param packed the next records of the stream
   *  @returns the commands that add the entries among them */
  entriesOf(packed: Uint8Array): readonly Element[] {
    const commands: Element[] = [];
    let end = 0;
    for (const entry of packedElements(packed, 0)) {
      if (kindOf(entry) !== Kind.Entry) end = entry.to;
      else commands.push(commandOf(['XADD', idTextIn(entry), ...fieldsIn(entry)]));
    }
    if (end > 0) this.others.push(packed.slice(0, end));
    this.hasEntries ||= commands.length > 0;
    return commands;
  }

  /** The commands that follow the last entry, such as those that create the groups. */
  *rest(): Generator<Element, void> {
    if (!this.hasEntries) yield command('XADD', 'MAXLEN', '0', '0-1', 'no', 'entry');
    /** The records refer to groups and consumers by number. These maps give their names. */
    const groups = new Map<number, string>();
    const consumers = new Map<string, string>();
    let header: Header | undefined;
    for (const packed of this.others) {
      for (const entry of packedElements(packed, 0)) {
        const key = new PartReader(entry.bytes, entry.keyFrom);
        const value = new PartReader(entry.bytes, entry.valueFrom);
        switch (kindOf(entry)) {
          case Kind.Header: {
            header = { lastId: value.idText(), deletedId: value.idText(), added: value.number() };
            yield setId(header);
            break;
          }
          case Kind.Group: {
            const name = byteString(entry.bytes, entry.keyFrom + 1, entry.valueFrom);
            groups.set(value.number(), name);
            yield* createGroup(header!, name, value.idText(), value.number() - 1);
            break;
          }
          case Kind.Name: {
            const group = key.number();
            consumers.set(`${group} ${key.number()}`, entry.value);
            yield command('XGROUP', 'CREATECONSUMER', groups.get(group)!, entry.value);
            break;
          }
          case Kind.Pending: {
            const [group, id] = [key.number(), key.idText()];
            const consumer = consumers.get(`${group} ${value.number()}`)!;
            const delivery = ['TIME', `${value.number()}`, 'RETRYCOUNT', `${value.number()}`];
            const claim = ['XCLAIM', groups.get(group)!, consumer, '0', id, ...delivery];
            yield command(...claim, 'FORCE', 'JUSTID');
            break;
          }
        }
      }
    }
  }
}

interface Header {
  readonly lastId: string;
  readonly deletedId: string;
  readonly added: number;
}

const setId = ({ added, deletedId, lastId }: Header): Element =>
  command('XSETID', lastId, 'ENTRIESADDED', `${added}`, 'MAXDELETEDID', deletedId);

/** A new group can't have read more entries than were added, but XSETID can lower that count later. */
function createGroup(header: Header, name: string, lastId: string, read: number): Element[] {
  const create = command('XGROUP', 'CREATE', name, lastId, 'ENTRIESREAD', `${read}`);
  if (read <= header.added) return [create];
  return [setId({ ...header, added: read }), create, setId(header)];
}

const kindOf = ({ bytes, keyFrom }: PackedElement): number => bytes[keyFrom]! >> 4;

/** Makes the element that holds one command. @param words the command's words, as byte strings */
const commandOf = (words: readonly string[]): Element => ({
  texts: words.map(bytesOf),
  expiresAtMs: 0,
});

/** The same for a few words. Those of an entry could overflow the stack. */
const command = (...words: readonly string[]): Element => commandOf(words);
