import { ByteWriter, EMPTY_BYTES, readU32 } from '../../base/bytes/bytes.ts';
import { DATABASES } from '../../base/limits.ts';
import { FIRST_FEATURE_LEVEL, LEVEL_WITH } from '../../base/log/feature-level.ts';
import { bytesIn, SUMMARY_BYTES } from '../collections/stored.ts';
import { LARGE } from '../memory/cells.ts';
import { wordSum } from '../memory/word-sum.ts';
import { murmur3View } from '../murmur3.ts';
import { itemCode, itemShare, SUMMED_CODE, stateHash, TYPE_CODES } from './state-hash.ts';
import {
  HeaderReader,
  ITEM_BYTES_MAX,
  MalformedState,
  type PartFilter,
  STREAM_TRAILER_BYTES,
  type StateHeader,
} from './state-stream.ts';

/** Maximum length of a varint: numbers have at most 53 bits. */
const VARINT_BYTES_MAX = 8;

/**
 * Reads the items of a state from its stream (state-stream.ts). The chunks of the stream can be cut
 * anywhere: push a chunk, then call `next` until it returns false. The reader keeps only the start
 * of an item whose rest hasn't arrived. It creates no object per item; its fields contain the
 * current one.
 *
 * All methods throw a MalformedState at the first byte that can't be valid, and at the end if the
 * items don't match the hash of the state.
 */
export class StateItemReader {
  // The current item: valid until the next call of any method.
  /** Contains the item: its key is bytes[keyFrom, keyTo), and its value ends at `valueTo`. */
  bytes: Uint8Array = EMPTY_BYTES;
  /** A DataView of the buffer that contains the current item. */
  view = viewOf(EMPTY_BYTES);
  keyFrom = 0;
  keyTo = 0;
  valueTo = 0;
  /** The key's number in the order of creation. */
  serial = 0;
  /** Whether the serial is higher than that of all earlier items of its database that were in order. */
  inOrder = true;
  /** The revision that wrote the value. */
  modRevision = 0;
  /** When the key expires, in ms since 1970; 0 if it doesn't. */
  expiresAtMs = 0;
  /** The type of the item's value (`Cells.type`). */
  type = 0;
  /** Whether the value is a string whose hash is a sum (memory/word-sum.ts). */
  isSummed = false;
  /** The database of the item's key. A chunk doesn't set it. */
  database = 0;
  /** Whether the current item is a chunk of an earlier one, a large collection with this serial. Then
   *  bytes[keyTo, valueTo) has packed elements, and there is no key. */
  isChunk = false;
  /** The item's share in the digest of the keyspace. */
  share = 0;

  private readonly headerReader: HeaderReader;
  private head: StateHeader | null = null;
  private itemsLeft = 0;
  /** The total length of the chunks of large collections that are still to come. */
  private chunkBytesLeft = 0;
  /** How many bytes of the stream haven't been pushed yet; null unless its length is known. A salvage
   *  uses it to find where the chunks of large collections end. */
  private unpushedBytes: number | null;
  private readonly lastInOrder: number[] = new Array(DATABASES).fill(0);
  private sum = 0;
  private isEnded = false;
  /** The unread bytes of earlier chunks. */
  private readonly rest = new ByteWriter(0);
  // The unread bytes are bytes[at, end), and `cursor` is the position of the next field.
  private at = 0;
  private end = 0;
  private cursor = 0;
  private isShort = false;

  /**
   * @param streamBytes null, except to salvage a stream of this length, whose large collections may have
   *   other lengths than their summaries say
   * @param filter chooses the unhashed parts that `header` keeps; by default all
   */
  constructor(streamBytes: number | null = null, filter?: PartFilter) {
    this.headerReader = new HeaderReader(filter);
    this.unpushedBytes = streamBytes;
  }

  /** Null until the header has been read. */
  get header(): StateHeader | null {
    return this.head;
  }

  /** Whether the stream has been read to its last byte and is valid. */
  get ended(): boolean {
    return this.isEnded;
  }

  /** The digest of the items read so far. */
  get digest(): number {
    return this.sum;
  }

  /** Adds the next chunk. The caller can reuse it after `next` has returned false. */
  push(chunk: Uint8Array): void {
    if (this.unpushedBytes !== null) this.unpushedBytes -= chunk.length;
    if (this.at < this.end || this.rest.length > 0) {
      this.keepRest();
      this.rest.raw(chunk);
      this.bytes = this.rest.bytes;
      this.end = this.rest.length;
    } else {
      this.bytes = chunk;
      this.end = chunk.length;
    }
    this.view = viewOf(this.bytes);
    this.at = 0;
  }

  /**
   * Reads the next item into the fields.
   * @returns false if the next chunk is needed, or the stream has ended.
   */
  next(): boolean {
    if (this.head === null && !this.readHeader()) return this.wait();
    if (this.itemsLeft > 0 || this.hasChunks) return this.readItem() || this.wait();
    if (!this.isEnded && !this.readTrailer()) return this.wait();
    if (this.at < this.end) throw new MalformedState('there are bytes after its end');
    return this.wait();
  }

  /** Gives up the buffer that an earlier long item has left, unless the next one has begun to fill it. */
  dropSpares(): void {
    const { rest } = this;
    if (this.bytes !== EMPTY_BYTES || 16 * rest.length >= rest.bytes.length) return;
    rest.bytes = rest.bytes.slice(0, rest.length);
    this.view = viewOf(EMPTY_BYTES);
  }

  private get hasChunks(): boolean {
    if (this.unpushedBytes === null) return this.chunkBytesLeft > 0;
    return this.unpushedBytes + this.end - this.at > STREAM_TRAILER_BYTES;
  }

  private wait(): false {
    this.keepRest();
    this.bytes = EMPTY_BYTES;
    return false;
  }

  /** Copies the unread bytes, so that the chunk can be reused. */
  private keepRest(): void {
    const { rest, at, end } = this;
    if (this.bytes === rest.bytes) {
      if (at > 0) rest.bytes.copyWithin(0, at, end);
      rest.length = end - at;
    } else if (at < end) {
      rest.clear();
      rest.raw(this.bytes.subarray(at, end));
    }
    this.at = 0;
    this.end = 0;
  }

  private readHeader(): boolean {
    this.at = this.headerReader.read(this.bytes, this.at, this.end);
    this.head = this.headerReader.header;
    if (this.head === null) return false;
    this.itemsLeft = this.head.count;
    return true;
  }

  private readItem(): boolean {
    this.cursor = this.at;
    this.isShort = false;
    const { featureLevel, hasOtherDatabases } = this.head!;
    const hasCollections = featureLevel >= LEVEL_WITH.collections;
    const step = this.varint();
    const stray = step === 0 ? this.varint() : 0;
    if (step + stray === 0 && hasCollections) return !this.isShort && this.readChunk();
    if (this.itemsLeft === 0) throw new MalformedState('there are more items than keys');
    let modRevision = this.varint();
    let expiresAtMs = 0;
    let code = 0;
    if (modRevision === 0 && featureLevel > FIRST_FEATURE_LEVEL) {
      expiresAtMs = this.varint();
      if (expiresAtMs === 0 && hasCollections) {
        code = this.varint();
        modRevision = this.varint();
        if (modRevision === 0) expiresAtMs = this.varint();
        if (code === 0 && !this.isShort) throw new MalformedState('an item of type 0');
      }
      const isZero = expiresAtMs === 0 && modRevision === 0;
      if (isZero && !this.isShort) throw new MalformedState('an item with expiry time 0');
      if (modRevision === 0) modRevision = this.varint();
    }
    const keyLength = this.varint();
    const valueLength = this.varint();
    if (this.isShort) return false;
    const isSummed =
      code >= SUMMED_CODE && code % TYPE_CODES === 0 && featureLevel >= LEVEL_WITH.summedStrings;
    if (isSummed) code -= SUMMED_CODE;
    if (code >= itemCode(0, hasOtherDatabases ? DATABASES : 1))
      throw new MalformedState(`an item has a malformed value of type ${code}`);
    const type = code % TYPE_CODES;
    const database = (code - type) / TYPE_CODES;
    const serial = step === 0 ? stray : this.lastInOrder[database]! + step;
    this.checkItem(serial, modRevision, keyLength + valueLength);
    const keyTo = this.cursor + keyLength;
    const valueTo = keyTo + valueLength;
    if (valueTo > this.end) return false;
    this.serial = serial;
    this.inOrder = step !== 0;
    this.modRevision = modRevision;
    this.expiresAtMs = expiresAtMs;
    this.type = type;
    this.isSummed = isSummed;
    this.database = database;
    this.isChunk = false;
    this.itemsLeft--;
    if (type >= LARGE) this.chunkBytesLeft += this.summaryBytes(keyTo, valueLength);
    this.keyFrom = this.cursor;
    this.keyTo = keyTo;
    this.valueTo = valueTo;
    const { view, keyFrom } = this;
    const seed = murmur3View(view, keyFrom, keyTo, code);
    const content = isSummed
      ? wordSum(view, keyTo, valueTo, seed)
      : murmur3View(view, keyTo, valueTo, seed);
    this.share = itemShare(content, modRevision, serial, expiresAtMs);
    this.sum = (this.sum + this.share) | 0;
    if (step !== 0) this.lastInOrder[database] = serial;
    this.at = valueTo;
    return true;
  }

  /** Reads some elements of a large collection. */
  private readChunk(): boolean {
    const serial = this.varint();
    const length = this.varint();
    if (this.isShort) return false;
    if (length === 0 || (length > this.chunkBytesLeft && this.unpushedBytes === null)) {
      throw new MalformedState(`a chunk of ${length} bytes where ${this.chunkBytesLeft} are left`);
    }
    if (this.cursor + length > this.end) return false;
    this.isChunk = true;
    this.serial = serial;
    this.keyFrom = this.cursor;
    this.keyTo = this.cursor;
    this.valueTo = this.cursor + length;
    this.chunkBytesLeft -= length;
    this.at = this.valueTo;
    return true;
  }

  /** The length of the elements of a large collection, whose summary starts at `at`. */
  private summaryBytes(at: number, length: number): number {
    const bytes = length === SUMMARY_BYTES ? bytesIn(this.bytes, at) : 0;
    if (bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
    throw new MalformedState('a large collection without elements');
  }

  private checkItem(serial: number, modRevision: number, length: number): void {
    const { keysCreated, revision } = this.head!;
    if (serial === 0 || serial > keysCreated) {
      throw new MalformedState(`the item numbered ${serial} of ${keysCreated}`);
    }
    if (modRevision === 0 || modRevision > revision) {
      throw new MalformedState(`an item of revision ${modRevision} in a state of ${revision}`);
    }
    if (length > ITEM_BYTES_MAX) throw new MalformedState(`an item of ${length} bytes`);
  }

  private readTrailer(): boolean {
    if (this.end - this.at < STREAM_TRAILER_BYTES) return false;
    const { keysCreated, revision } = this.head!;
    const hash = this.headerReader.trailerHash(stateHash(this.sum, revision, keysCreated));
    if ((readU32(this.bytes, this.at) | 0) !== hash) {
      throw new MalformedState('its items do not have the hash of the state');
    }
    this.at += STREAM_TRAILER_BYTES;
    this.isEnded = true;
    return true;
  }

  /** Reads a number at the cursor. Sets `isShort` if bytes are missing. */
  private varint(): number {
    const { bytes, end } = this;
    let value = 0;
    let unit = 1;
    for (let length = 1; length <= VARINT_BYTES_MAX; length++) {
      if (this.cursor >= end) {
        this.isShort = true;
        return 0;
      }
      const byte = bytes[this.cursor++]!;
      if (byte < 0x80) {
        value += byte * unit;
        if ((byte === 0 && length > 1) || value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      value += (byte & 0x7f) * unit;
      unit *= 128;
    }
    throw new MalformedState('a number that is not written as it should be');
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
