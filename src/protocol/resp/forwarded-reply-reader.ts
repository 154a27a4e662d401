import { ByteReader, ByteWriter, byteString, bytesOf, equalBytes } from '../../base/bytes/bytes.ts';
import { loopStep } from '../../base/long-loops.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import {
  ReplyCursor,
  readReply,
  unpack,
  writeBulk,
  writeHead,
  writeReply,
} from '../../base/replies/packed-reply.ts';
import {
  asResult,
  boolean,
  double,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  OK,
  type Reply,
  simple,
  verbatim,
} from '../../base/replies/reply.ts';
import { RESULT_MARK } from '../cluster-error.ts';
import type { ProtocolError } from '../errors.ts';
import { InputBuffer, LENGTH_MORE, LENGTH_NEGATIVE } from './input-buffer.ts';
import { parseDouble, Type } from './reply-reader.ts';

const CR = 0x0d;
const LF = 0x0a;
/** In a reply longer than this, nested lists stay packed as bytes instead of becoming objects. */
const OBJECT_BYTES_MAX = 64 * 1024;
/** The outer list stays packed, too, if it has more items than this. No transaction has more commands. */
const OBJECT_ITEMS_MAX = 65_536;
/** The length of the format prefix of a verbatim string, `txt:`. */
const FORMAT_BYTES = 4;
const OK_LINE = bytesOf('+OK\r\n');

/** A list whose elements are still arriving. */
interface Frame {
  /** The shape of the list. In `pairs`, each element is an array of two. In `by-key`, the only element is
   *  a map. */
  readonly kind: 'plain' | 'pairs' | 'by-key';
  left: number;
}

/** The result of reading one element: it was read, more bytes are needed, or it is malformed. */
type Step = 'read' | 'more' | 'malformed';

/**
 * Reads what a leader sends to a forwarding follower (`RespWriter.keepsPairs`), and returns the
 * very reply that the leader has written. Unlike `RespReader`, it decodes no text, has no limits,
 * and makes no object for each element of a long reply, so a follower can pass on whatever its
 * leader can answer.
 */
export class ForwardedReplyReader {
  private readonly input = new InputBuffer();
  /** The reply so far, in the form of base/replies/packed-reply.ts. */
  private packed = new ByteWriter();
  /** The lists that are still incomplete, outermost first. */
  private readonly frames: Frame[] = [];
  /** Whether `RESULT_MARK` (protocol/cluster-error.ts) came before this reply. */
  private isResult = false;

  /** Takes the next chunk of input. The caller must not change the chunk until it has called `keep`. */
  feed(chunk: Uint8Array): void {
    this.input.feed(chunk);
  }

  keep(): void {
    this.input.keep();
  }

  /** The next reply, or 'more' if bytes are missing. No call may follow a protocol error. */
  next(): Reply | 'more' | ProtocolError {
    if (this.skipOk()) return OK;
    do {
      loopStep();
      const step = this.readElement();
      if (step === 'malformed') return { protocolError: 'ERR Protocol error: an unexpected reply' };
      if (step === 'more') {
        this.input.release();
        return 'more';
      }
    } while (this.frames.length > 0 || this.packed.length === 0);
    return this.take();
  }

  /** Skips the next reply if it is OK. That is the most common one, and needs no decoding. */
  private skipOk(): boolean {
    const { input } = this;
    const { length } = OK_LINE;
    if (this.frames.length > 0 || this.isResult || input.unread < length) return false;
    if (equalBytes(input.bytes, input.at, OK_LINE, 0, length) < length) return false;
    input.at += length;
    return true;
  }

  private take(): Reply {
    const { isResult, packed } = this;
    const bytes = packed.view();
    const isLong = bytes.length > OBJECT_BYTES_MAX;
    if (isLong) this.packed = new ByteWriter();
    else packed.clear();
    this.isResult = false;
    const reply = isLong ? longReply(bytes) : readReply(new ByteReader(bytes));
    return isResult ? asResult(reply) : reply;
  }

  private readElement(): Step {
    const { input } = this;
    if (input.unread === 0) return 'more';
    const type = input.bytes[input.at]!;
    const outer = this.frames.at(-1)?.kind ?? 'plain';
    if (outer !== 'plain' && type !== (outer === 'pairs' ? Type.Array : Type.Map))
      return 'malformed';
    if (type === Type.Bulk || type === Type.Verbatim) return this.readBulk(type);
    if (type === Type.Array || type === Type.Set || type === Type.Map)
      return this.readHead(type, outer);
    return type === Type.Attribute ? this.readMark() : this.readLine(type);
  }

  private readMark(): Step {
    const { input } = this;
    if (input.unread < RESULT_MARK.length) return 'more';
    this.isResult = RESULT_MARK.every((byte, i) => input.bytes[input.at + i] === byte);
    input.at += RESULT_MARK.length;
    return this.isResult ? 'read' : 'malformed';
  }

  private readLine(type: number): Step {
    const { input } = this;
    const lineFeed = input.findLineFeed();
    if (lineFeed < 0) return 'more';
    const isLine = lineFeed > input.at + 1 && input.bytes[lineFeed - 1] === CR;
    const reply = isLine
      ? lineReply(type, byteString(input.bytes, input.at + 1, lineFeed - 1))
      : null;
    if (reply === null) return 'malformed';
    writeReply(this.packed, reply);
    return this.completed(lineFeed + 1);
  }

  private readBulk(type: number): Step {
    const { input, packed } = this;
    const length = input.readLength(input.at + 1);
    if (length === LENGTH_MORE) return 'more';
    const { bytes, lineEnd: from } = input;
    if (length === LENGTH_NEGATIVE) {
      writeReply(packed, NULL);
      return this.completed(from);
    }
    if (length < 0) return 'malformed';
    const to = from + length;
    if (to + 2 > input.end) return 'more';
    if (bytes[to] !== CR || bytes[to + 1] !== LF) return 'malformed';
    if (type === Type.Bulk) writeBulk(packed, bytes, from, to);
    else if (length < FORMAT_BYTES) return 'malformed';
    else writeReply(packed, verbatim(byteString(bytes, from + FORMAT_BYTES, to)));
    return this.completed(to + 2);
  }

  private readHead(type: number, outer: Frame['kind']): Step {
    const { input, packed } = this;
    const count = input.readLength(input.at + 1);
    if (count === LENGTH_MORE) return 'more';
    const end = input.lineEnd;
    if (outer === 'pairs' && count !== 2) return 'malformed';
    if (count === LENGTH_NEGATIVE && type === Type.Array) {
      writeReply(packed, NULL_ARRAY);
      return this.completed(end);
    }
    if (count < 0) return 'malformed';
    let kind: Frame['kind'] = 'plain';
    if (type === Type.Set && count > 0) {
      // A real set never contains a list, so the first element tells whether this set encodes another
      // type.
      if (end === input.end) return 'more';
      if (input.bytes[end] === Type.Array) kind = 'pairs';
      if (input.bytes[end] === Type.Map && count === 1) kind = 'by-key';
    }
    if (type === Type.Map) writeHead(packed, outer === 'by-key' ? 'by-key' : 'map', count);
    else if (type === Type.Array && outer !== 'pairs') writeHead(packed, 'array', count);
    else if (type === Type.Set && kind !== 'by-key')
      writeHead(packed, kind === 'pairs' ? kind : 'set', count);
    if (count === 0) return this.completed(end);
    this.frames.push({ kind, left: type === Type.Map ? 2 * count : count });
    input.at = end;
    return 'read';
  }

  /** Completes the element that ends before `end`, and every list of which it is the last element. */
  private completed(end: number): Step {
    const { frames } = this;
    this.input.at = end;
    while (frames.length > 0 && --frames.at(-1)!.left === 0) frames.pop();
    return 'read';
  }
}

function longReply(bytes: Uint8Array): Reply {
  const head = new ReplyCursor(new ByteReader(bytes));
  head.next();
  const packed: Reply = { kind: 'packed', bytes };
  return head.itemCount > OBJECT_ITEMS_MAX ? packed : unpack(packed);
}

/** Parses a reply that consists of one line; null if the text isn't valid for its type. */
function lineReply(type: number, text: string): Reply | null {
  if (type === Type.Simple) return simple(text);
  if (type === Type.Error) return error(text);
  if (type === Type.Null) return NULL;
  if (type === Type.Boolean) return text === 't' || text === 'f' ? boolean(text === 't') : null;
  const value =
    type === Type.Integer ? parseInt64(text) : type === Type.Double ? parseDouble(text) : null;
  if (value === null) return null;
  return type === Type.Integer ? integer(value) : double(Number(value));
}
