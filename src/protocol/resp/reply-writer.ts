import { unreachable } from '../../base/assert.ts';
import { copyBytes, EMPTY_BYTES, readU32, WordCopier } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { loopStep } from '../../base/long-loops.ts';
import { writeDigits } from '../../base/numbers/digits.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import {
  ARRAY,
  BULK,
  HEAD_BYTES,
  type ListKind,
  ReplyCursor,
} from '../../base/replies/packed-reply.ts';
import type { ErrorReply, Reply } from '../../base/replies/reply.ts';

const CR = 0x0d;
const LF = 0x0a;
const SPACE = 0x20;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const COLON = 0x3a;
const HASH = 0x23;
const DOLLAR = 0x24;
const ASTERISK = 0x2a;
const PERCENT = 0x25;
const TILDE = 0x7e;
const UNDERSCORE = 0x5f;
const EQUALS = 0x3d;
const GREATER = 0x3e;
const BAR = 0x7c;

/** The version of RESP that a client asked for with HELLO. */
export type ProtocolVersion = 2 | 3;

/** The initial size of an output block. A connection that writes much gets larger blocks. */
const BLOCK_MIN = 1024;
const BLOCK_MAX = 16 * 1024;
/** An output block with less room than this isn't used for further replies. Neither is a block that was
 *  enlarged for a long reply. */
const REST_MIN = 64;
/** A packed reply is sent in parts of this length, instead of being copied to ever larger blocks. */
const PART_BYTES = 256 * 1024;
/** The longest line with a number: type, sign, 19 digits, CR LF. */
const NUMBER_LINE_MAX = 24;

/**
 * Writes replies as RESP2 or RESP3 into blocks, so that all replies of a turn to one client leave
 * in a single write. Bytes that `take` has returned are never changed: later replies use the rest
 * of the block, and a full block is left to the socket.
 */
export class RespWriter {
  /** The RESP version in which the next replies are written. */
  protocol: ProtocolVersion = 2;
  /** The client wants the details of errors. */
  hasDetails = false;
  /**
   * Whether RESP3 output keeps the shape of a reply for a forwarding follower: pairs become a set of
   * pairs, and results by key a set that holds a map. The follower must tell these from other arrays and
   * maps, and the two kinds of null from each other, because its own client may speak RESP2.
   */
  keepsPairs = false;
  private block: Uint8Array = EMPTY_BYTES;
  /** The bytes that `take` hasn't returned yet are block[start, end). */
  private start = 0;
  private end = 0;
  /** The pending output before the current block: blobs, which aren't copied, and the replies between
   *  them. */
  private parts: Uint8Array[] = [];
  private partsBytes = 0;

  /** Number of bytes that `take` will return in total. */
  get length(): number {
    return this.partsBytes + this.end - this.start;
  }

  /**
   * Returns bytes written since the last call: all of them, or those up to the next blob. Call it
   * until the result is empty.
   */
  take(): Uint8Array {
    const part = this.parts.shift();
    if (part === undefined) return this.takeBlock();
    this.partsBytes -= part.length;
    return part;
  }

  private takeBlock(): Uint8Array {
    const { block, start, end } = this;
    if (start === end) return EMPTY_BYTES;
    if (block.length - end < REST_MIN || block.length > BLOCK_MAX) {
      this.block = EMPTY_BYTES;
      this.start = 0;
      this.end = 0;
    } else this.start = end;
    return block.subarray(start, end);
  }

  write(reply: Reply): void {
    switch (reply.kind) {
      case 'simple':
        this.writeLine(PLUS, reply.text);
        return;
      case 'error':
        if (this.hasDetails) this.writeDetails(reply);
        this.writeLine(MINUS, reply.text);
        return;
      case 'integer':
        if (reply.isBoolean && this.protocol === 3) this.writeLine(HASH, reply.value ? 't' : 'f');
        else if (typeof reply.value === 'number') this.writeNumber(COLON, reply.value);
        else this.writeLine(COLON, String(reply.value));
        return;
      case 'double':
        if (this.protocol === 2) this.writeBulk(DOLLAR, formatDouble(reply.value));
        else this.writeLine(COMMA, formatDouble(reply.value));
        return;
      case 'bulk':
        this.writeBulk(DOLLAR, reply.bytes);
        return;
      case 'blob':
        this.writeBlob(reply.bytes);
        return;
      case 'null':
        if (this.protocol === 2) this.writeLine(DOLLAR, '-1');
        else this.writeLine(UNDERSCORE, '');
        return;
      case 'null-array':
        if (this.protocol === 2 || this.keepsPairs) this.writeLine(ASTERISK, '-1');
        else this.writeLine(UNDERSCORE, '');
        return;
      case 'array':
      case 'set':
        this.writeHead(reply.kind, reply.items.length);
        this.writeAll(reply.items);
        return;
      case 'map':
      case 'pairs':
      case 'by-key': {
        const arePairsArrays = this.writeHead(reply.kind, reply.entries.length);
        for (const [name, value] of reply.entries) {
          if (arePairsArrays) this.writeNumber(ASTERISK, 2);
          this.write(name);
          this.write(value);
        }
        return;
      }
      case 'packed':
        // Reserve room in advance, because growing the block would copy it. RESP is a little longer than
        // the packed form.
        this.reserve(Math.min(PART_BYTES, reply.bytes.length + (reply.bytes.length >> 2)));
        this.writeNext(ReplyCursor.of(reply), new WordCopier());
        return;
      case 'verbatim':
        if (this.protocol === 2) this.writeBulk(DOLLAR, reply.bytes);
        else this.writeBulk(EQUALS, `txt:${reply.bytes}`);
        return;
      case 'push':
        for (const items of reply.messages) {
          this.writeNumber(this.protocol === 2 ? ASTERISK : GREATER, items.length);
          this.writeAll(items);
        }
        return;
      default:
        unreachable(reply);
    }
  }

  private writeAll(items: readonly Reply[]): void {
    for (const item of items) {
      loopStep();
      this.write(item);
    }
  }

  /** Writes the details of an error as a RESP3 attribute. */
  private writeDetails({ details }: ErrorReply): void {
    if (details === undefined) return;
    this.writeNumber(BAR, 1);
    this.writeBulk(DOLLAR, 'details');
    this.writeBlob(utf8Encode(JSON.stringify(details)));
  }

  /** Starts a list. @returns whether each of its pairs has to be written as an array of two */
  private writeHead(kind: ListKind, count: number): boolean {
    if (this.protocol === 2) {
      this.writeNumber(ASTERISK, kind === 'map' || kind === 'pairs' ? 2 * count : count);
      return kind === 'by-key';
    }
    if (kind === 'by-key' && this.keepsPairs) this.writeNumber(TILDE, 1);
    const isSet = kind === 'set' || (kind === 'pairs' && this.keepsPairs && count > 0);
    const isMap = kind === 'map' || kind === 'by-key';
    this.writeNumber(isSet ? TILDE : isMap ? PERCENT : ASTERISK, count);
    return kind === 'pairs';
  }

  /** Writes the next value of a packed reply, without creating an object for it. */
  private writeNext(cursor: ReplyCursor, copier: WordCopier): void {
    if (this.end - this.start >= PART_BYTES) this.startPart();
    cursor.next();
    if (cursor.isBulk) this.writeBytes(cursor.bytes, cursor.from, cursor.to);
    else if (cursor.list === null) this.write(cursor.leaf);
    else this.writeItems(cursor, copier, cursor.list);
  }

  private writeItems(cursor: ReplyCursor, copier: WordCopier, list: ListKind): void {
    let left = cursor.itemCount;
    const arePairsArrays = this.writeHead(list, cursor.count);
    for (; left > 0; left--) {
      loopStep();
      if (!arePairsArrays) left = this.writePlain(cursor, copier, left);
      else if (left % 2 === 0) this.writeNumber(ASTERISK, 2);
      if (left > 0) this.writeNext(cursor, copier);
    }
  }

  /**
   * Writes bulks and the heads of arrays, while they fit into the block. Long replies have little else,
   * and this loop takes half the time of `writeNext`.
   * @param count how many values are to be written. The items of an array add to them.
   * @returns how many are left
   */
  private writePlain({ bytes, reader }: ReplyCursor, copier: WordCopier, count: number): number {
    const { block } = this;
    const endMax = block.length - NUMBER_LINE_MAX;
    let { end } = this;
    let { at } = reader;
    let left = count;
    for (; left > 0; left--) {
      const code = bytes[at];
      if (code !== BULK && code !== ARRAY) break;
      const size = readU32(bytes, at + 1);
      if (code === BULK ? size > BLOCK_MAX || end + size > endMax : end > endMax) break;
      block[end] = code === BULK ? DOLLAR : ASTERISK;
      end = endLine(block, writeDigits(block, end + 1, size));
      at += HEAD_BYTES;
      if (code === ARRAY) left += size;
      else {
        end = endLine(block, copier.copy(bytes, at, at + size, block, end));
        at += size;
      }
    }
    this.end = end;
    reader.at = at;
    return left;
  }

  /** Writes bytes[from, to) as a bulk. */
  private writeBytes(bytes: Uint8Array, from: number, to: number): void {
    if (to - from > BLOCK_MAX) {
      this.writeBlob(bytes.subarray(from, to));
      return;
    }
    this.reserve(NUMBER_LINE_MAX + to - from + 2);
    const { block } = this;
    block[this.end] = DOLLAR;
    const at = endLine(block, writeDigits(block, this.end + 1, to - from));
    this.end = endLine(block, copyBytes(bytes, from, to, block, at));
  }

  private startPart(): void {
    this.pass(EMPTY_BYTES);
    this.block = new Uint8Array(PART_BYTES + BLOCK_MAX);
    this.start = 0;
    this.end = 0;
  }

  private writeBulk(type: number, bytes: string): void {
    this.writeNumber(type, bytes.length);
    // A longer block would begin with a copy of the earlier output, and be twice as long.
    if (bytes.length > BLOCK_MAX && this.end - this.start >= PART_BYTES) this.pass(EMPTY_BYTES);
    this.reserve(bytes.length + 2);
    this.end += native.writeByteString(this.block, this.end, bytes);
    this.writeLineEnd();
  }

  private writeBlob(bytes: Uint8Array): void {
    this.writeNumber(DOLLAR, bytes.length);
    this.pass(bytes);
    this.reserve(2);
    this.writeLineEnd();
  }

  /** Writes replies that another writer has encoded. The bytes must not change. */
  writeEncoded(bytes: Uint8Array): void {
    if (bytes.length > BLOCK_MAX) {
      this.pass(bytes);
      return;
    }
    this.reserve(bytes.length);
    this.block.set(bytes, this.end);
    this.end += bytes.length;
  }

  /** Adds bytes to the output without copying them. */
  private pass(bytes: Uint8Array): void {
    for (const part of [this.takeBlock(), bytes]) {
      if (part.length > 0) this.parts.push(part);
      this.partsBytes += part.length;
    }
  }

  /** Writes a reply that consists of one line. Line ends within the text become spaces, because they
   *  would forge another reply. */
  private writeLine(type: number, text: string): void {
    this.reserve(text.length + 3);
    const { block } = this;
    let at = this.end;
    block[at++] = type;
    for (let i = 0; i < text.length; i++) {
      const char = text.charCodeAt(i);
      block[at++] = char === CR || char === LF ? SPACE : char;
    }
    this.end = at;
    this.writeLineEnd();
  }

  /**
   * Writes a line with a type byte and a number.
   * @param value a safe integer
   */
  private writeNumber(type: number, value: number): void {
    this.reserve(NUMBER_LINE_MAX);
    const { block } = this;
    block[this.end++] = type;
    if (value < 0) block[this.end++] = MINUS;
    this.end = endLine(block, writeDigits(block, this.end, Math.abs(value)));
  }

  private writeLineEnd(): void {
    this.end = endLine(this.block, this.end);
  }

  /** Makes room for more bytes. If the block is too small, the pending bytes move to a new one. */
  private reserve(more: number): void {
    if (this.end + more <= this.block.length) return;
    const written = this.end - this.start;
    const doubled = Math.min(BLOCK_MAX, 2 * this.block.length);
    const block = new Uint8Array(Math.max(BLOCK_MIN, doubled, 2 * written, written + more));
    block.set(this.block.subarray(this.start, this.end));
    this.block = block;
    this.start = 0;
    this.end = written;
  }
}

/**
 * Writes CR LF.
 * @returns where the next line starts
 */
function endLine(block: Uint8Array, at: number): number {
  block[at] = CR;
  block[at + 1] = LF;
  return at + 2;
}
