import { byteString, bytesOf, concatBytes } from '../../base/bytes/bytes.ts';
import { type ErrorReply, error } from '../../base/replies/reply.ts';
import { clusterErrorCode, RESULT_MARK } from '../../protocol/cluster-error.ts';
import { NOT_APPLIED_CODES } from '../../protocol/errors.ts';
import { InputBuffer, LENGTH_INVALID, LENGTH_MORE } from '../../protocol/resp/input-buffer.ts';
import { RespReader, type RespValue, Type } from '../../protocol/resp/reply-reader.ts';

// Replies pass through the gateway as bytes. It finds their ends, and decodes only a few.

export type RawReply = Uint8Array;

const LF = 0x0a;
const MINUS = 0x2d;

export const lineReply = (text: string): RawReply => bytesOf(`${text}\r\n`);

/** No node has counted these. */
const ownErrors = new WeakSet<RawReply>();

/** An error that the gateway itself gives. */
export function errorReply({ text }: ErrorReply): RawReply {
  const reply = lineReply(`-${text}`);
  ownErrors.add(reply);
  return reply;
}

export const isOwnError = (reply: RawReply): boolean => isError(reply) && ownErrors.has(reply);

export const OK: RawReply = lineReply('+OK');
export const QUEUED: RawReply = lineReply('+QUEUED');
/** By the version of RESP. */
export const NULL_ARRAY = { 2: lineReply('*-1'), 3: lineReply('_') } as const;

/** The text of a simple string, an error or an integer. */
export const textOf = (reply: RawReply): string => byteString(reply, 1, reply.length - 2);

/** The code of an error that isn't the result of a command that ran; otherwise empty. */
export const codeOf = (reply: RawReply): string =>
  reply[0] === Type.Error ? clusterErrorCode(error(textOf(reply))) : '';

/** Whether an error with this code says nothing about the command, so that a retry may succeed. */
export const isTemporary = (code: string): boolean =>
  NOT_APPLIED_CODES.has(code) || code === 'UNKNOWN' || code === 'LOADING';

/** The reply as a Redis client gets it. `RESULT_MARK` is the only attribute that a link asks for. */
export const unmarked = (reply: RawReply): RawReply =>
  reply[0] === Type.Attribute ? reply.subarray(RESULT_MARK.length) : reply;

export const isError = (reply: RawReply): boolean => reply[0] === Type.Error;
export const isInteger = (reply: RawReply): boolean => reply[0] === Type.Integer;

export const isNull = (reply: RawReply): boolean =>
  reply[0] === Type.Null ||
  ((reply[0] === Type.Bulk || reply[0] === Type.Array) && reply[1] === MINUS);

/** The number of elements of an array; null for any other reply. */
export const lengthOf = (reply: RawReply): number | null =>
  reply[0] === Type.Array ? Number(textOf(reply.subarray(0, reply.indexOf(LF) + 1))) : null;

/** Replaces the elements of an array. */
export function mapElements(
  reply: RawReply,
  change: (element: RawReply, place: number) => RawReply,
): RawReply {
  const head = reply.subarray(0, reply.indexOf(LF) + 1);
  const splitter = new ReplySplitter();
  splitter.input.feed(reply.subarray(head.length));
  const parts = [head];
  for (let next = splitter.next(); typeof next !== 'string'; next = splitter.next())
    parts.push(change(next, parts.length - 1));
  return concatBytes(parts);
}

export function decode(reply: RawReply): RespValue {
  const reader = new RespReader();
  reader.feed(reply);
  const value = reader.next();
  return typeof value === 'object' && 'kind' in value ? value : { kind: 'null' };
}

/** The strings of a reply, in order, however deeply they are nested. */
export function stringsIn(value: RespValue): readonly string[] {
  if ('bytes' in value) return [byteString(value.bytes)];
  if ('items' in value) return value.items.flatMap(stringsIn);
  return value.kind === 'map' ? value.entries.flat().flatMap(stringsIn) : [];
}

/** Splits a node's output into replies. */
export class ReplySplitter {
  readonly input: InputBuffer = new InputBuffer();
  /** The length of the complete elements of the next reply. */
  private length = 0;
  /** How far an incomplete line was searched for its end. */
  private searched = 0;
  private missingElements = 1;

  next(): RawReply | 'more' | 'malformed' {
    const { input } = this;
    while (this.missingElements > 0) {
      const end = this.endOfElement(input.at + this.length);
      if (end === LENGTH_INVALID) return 'malformed';
      if (end === LENGTH_MORE) {
        input.keep();
        input.release();
        return 'more';
      }
      this.length = end - input.at;
      this.missingElements--;
    }
    const reply = input.slice(input.at, input.at + this.length);
    input.at += this.length;
    this.length = 0;
    this.searched = 0;
    this.missingElements = 1;
    return reply;
  }

  private endOfElement(at: number): number {
    const { input } = this;
    if (at >= input.end) return LENGTH_MORE;
    switch (input.bytes[at]) {
      case Type.Bulk:
      case Type.Verbatim:
      case Type.BulkError:
        return this.endOfString(at);
      case Type.Array:
      case Type.Set:
      case Type.Push:
        return this.endOfHead(at, 1, 0);
      case Type.Map:
        return this.endOfHead(at, 2, 0);
      case Type.Attribute:
        return this.endOfHead(at, 2, 1);
      default:
        return this.endOfLine(at);
    }
  }

  private endOfString(at: number): number {
    const { input } = this;
    const length = input.readLength(at + 1);
    if (length === LENGTH_MORE || length === LENGTH_INVALID) return length;
    const end = length < 0 ? input.lineEnd : input.lineEnd + length + 2;
    return end > input.end ? LENGTH_MORE : end;
  }

  private endOfHead(at: number, elementsPerItem: number, following: number): number {
    const count = this.input.readLength(at + 1);
    if (count === LENGTH_MORE || count === LENGTH_INVALID) return count;
    this.missingElements += Math.max(count, 0) * elementsPerItem + following;
    return this.input.lineEnd;
  }

  private endOfLine(from: number): number {
    const { at: start, bytes, end } = this.input;
    let at = Math.max(from, start + this.searched);
    while (at < end && bytes[at] !== LF) at++;
    this.searched = at - start;
    return at < end ? at + 1 : LENGTH_MORE;
  }
}
