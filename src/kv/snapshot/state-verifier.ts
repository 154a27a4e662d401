import { byteString, writeU64 } from '../../base/bytes/bytes.ts';
import { borrowedBlock } from '../collections/block.ts';
import { isValueType, ValueType } from '../collections/value-type.ts';
import { LARGE } from '../memory/cells.ts';
import type { HashKey } from '../memory/half-sip-hash.ts';
import { CollectionVerifier } from './collection-verifier.ts';
import { Fingerprints } from './fingerprints.ts';
import { StateItemReader } from './state-item-reader.ts';
import { PartsCheck } from './state-parts.ts';
import { MalformedState, type StateHeader, UnknownState } from './state-stream.ts';

/** An error message shows at most this many bytes of a key. */
const SHOWN_KEY_BYTES = 100;

/**
 * Tells whether the stream of a state would load, without building the state. File checksums can't tell
 * that: after a bug in a command, or with faulty memory, a node writes wrong data with valid checksums.
 * The verifier refuses what `StateRestorer` refuses, and a test compares the two. It needs memory for the
 * header without the history, one item or block of that history, and 11 to 22 bytes per key outside the
 * heap.
 */
export class StateVerifier {
  private readonly parts = new PartsCheck();
  private readonly reader = new StateItemReader(null, this.parts.filter);
  private readonly hashKey: HashKey;
  /** Fingerprints of the keys and serials read so far, to find duplicates. Null until the header has been
   *  read. */
  private seen: { readonly keys: Fingerprints; readonly strays: Fingerprints } | null = null;
  /** The highest serial of the items that came out of order. */
  private lastStray = 0;
  private readonly serial = new Uint8Array(8);
  /** The large collections whose chunks haven't all arrived yet, by their serials. */
  private readonly open = new Map<number, { key: string; elements: CollectionVerifier }>();
  private found: string | null = null;
  private isUnknown = false;

  /** @param hashKey a secret, so that clients can't choose keys that look like duplicates */
  constructor(hashKey: HashKey = { low: 0, high: 0 }) {
    this.hashKey = hashKey;
  }

  /** Adds the next chunk of the stream. */
  add(chunk: Uint8Array): void {
    if (this.found !== null || this.isUnknown) return;
    const { reader } = this;
    try {
      reader.push(chunk);
      while (reader.next()) {
        if (reader.isChunk) this.checkChunk();
        else this.checkItem();
      }
      if (reader.header !== null) this.seen ??= this.checkHeader(reader.header);
      // The duplicate may be any key of the chunk, so the text names none.
      if (this.seen?.keys.hasDuplicate)
        this.found = new MalformedState('a key is in it twice').message;
    } catch (error) {
      if (!(error instanceof MalformedState)) throw error;
      if (error instanceof UnknownState) this.isUnknown = true;
      else this.found = this.withKey(error.message);
    }
  }

  /** See `StateItemReader.dropSpares`. */
  dropSpares(): void {
    this.reader.dropSpares();
  }

  /** Whether a defect has been found already, whatever bytes follow. */
  get hasFailed(): boolean {
    return this.found !== null;
  }

  /** What is wrong with the whole stream; null if it is valid, or if a newer build wrote it. */
  get defect(): string | null {
    if (this.isUnknown || this.reader.ended) return this.found;
    return this.found ?? this.withKey('the state ends early');
  }

  private checkHeader({ count, parts }: StateHeader): NonNullable<StateVerifier['seen']> {
    this.parts.finish(parts);
    const { hashKey } = this;
    return { keys: new Fingerprints(count, hashKey), strays: new Fingerprints(count, hashKey) };
  }

  private checkItem(): void {
    const { bytes, database, header, inOrder, keyFrom, keyTo, serial, type } = this.reader;
    this.seen ??= this.checkHeader(header!);
    const { keys, strays } = this.seen;
    keys.add(bytes, keyFrom, keyTo, database);
    // A serial can only be repeated by an item that was written out of creation order. Such an item comes
    // before the regular items with higher serials, so serials above the highest such item need no check.
    if (!inOrder) this.lastStray = Math.max(this.lastStray, serial);
    if (serial <= this.lastStray) {
      writeU64(this.serial, 0, serial);
      strays.add(this.serial, 0, 8);
      if (strays.hasDuplicate) {
        throw new MalformedState(`two of its keys were created as number ${serial}`);
      }
    }
    if (type !== ValueType.String) this.checkCollection();
  }

  private checkCollection(): void {
    const { bytes, keyTo, serial, type, valueTo } = this.reader;
    const value = bytes.subarray(keyTo, valueTo);
    const elements = type >= LARGE ? CollectionVerifier.of(type - LARGE, value) : null;
    if (elements !== null) this.open.set(serial, { key: this.key, elements });
    else if (!isValueType(type) || borrowedBlock(value) === null) {
      throw new MalformedState(
        `the key ${quotedKey(this.key)} has a malformed value of type ${type}`,
      );
    }
  }

  private checkChunk(): void {
    const { bytes, keyTo, serial, valueTo } = this.reader;
    const elements = this.open.get(serial)?.elements;
    if (elements?.add(bytes.subarray(keyTo, valueTo)) !== true) {
      throw new MalformedState('a collection has other elements than its summary says');
    }
    if (elements.isWhole) this.open.delete(serial);
  }

  private get key(): string {
    const { bytes, keyFrom, keyTo } = this.reader;
    return byteString(bytes, keyFrom, Math.min(keyTo, keyFrom + SHOWN_KEY_BYTES));
  }

  /** Adds the key of the collection being read to an error text. Collections are written one after the
   *  other, so that is the first unfinished one. */
  private withKey(defect: string): string {
    const [first] = this.open.values();
    return first === undefined ? defect : `${defect}, at the key ${quotedKey(first.key)}`;
  }
}

/** Quotes a key so that it can be pasted into the prompt. */
export const quotedKey = (key: string): string =>
  `"${key.replace(/[^ -~]|["\\]/g, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`)}"`;
