import type { Arena } from '../../base/bytes/arena.ts';
import { ByteWriter, copyBytes } from '../../base/bytes/bytes.ts';
import { utf8Encode, writeIfAscii } from '../../base/bytes/utf8.ts';
import { loopStep } from '../../base/long-loops.ts';
import { writeDigits } from '../../base/numbers/digits.ts';

/** A command and its arguments. Strings are sent as UTF-8. */
export type RequestWords = readonly (string | Uint8Array)[];

/** An estimate, usually too high, of the RESP framing bytes of one request. */
const REQUEST_BYTES = 64;
const ARRAY = 0x2a;
const BULK = 0x24;
const CR = 0x0d;
const LF = 0x0a;

/** About how many bytes a request has. */
export const sizeOfWords = (words: RequestWords): number =>
  words.reduce((sum, { length }) => sum + length, REQUEST_BYTES);

/** Encodes one request as a RESP array of bulk strings, in a buffer of its own. */
export function encodeRequest(words: RequestWords): Uint8Array {
  return writeWords(new ByteWriter(sizeOfWords(words)), words).copy();
}

/** How many bytes a request has, if its texts are ASCII. */
export function encodedBytes(words: RequestWords): number {
  let bytes = lengthLineBytes(words.length);
  for (const { length } of words) {
    loopStep();
    bytes += lengthLineBytes(length) + length + 2;
  }
  return bytes;
}

/** Encodes one request as a piece of the arena, which saves two allocations and a copy. */
export function encodeRequestIn(arena: Arena, words: RequestWords): Uint8Array {
  const piece = arena.take(encodedBytes(words));
  const out = writeWords(new ByteWriter(piece), words);
  // The piece fits exactly, unless a text isn't ASCII.
  return out.bytes === piece ? piece : out.view();
}

/** Encodes several requests one after another. Those that are already encoded are copied. */
export function encodeRequests(requests: readonly (RequestWords | Uint8Array)[]): Uint8Array {
  const bytes = requests.reduce((sum, request) => sum + sizeOf(request), 0);
  const out = new ByteWriter(bytes);
  for (const request of requests) {
    if (request instanceof Uint8Array) out.raw(request);
    else writeWords(out, request);
  }
  return out.view();
}

function writeWords(out: ByteWriter, words: RequestWords): ByteWriter {
  writeLength(out, ARRAY, words.length, 0);
  for (const word of words) {
    loopStep();
    if (typeof word !== 'string') writeBulk(out, word);
    else if (!writeAscii(out, word)) writeBulk(out, utf8Encode(word));
  }
  return out;
}

const sizeOf = (request: RequestWords | Uint8Array): number =>
  request instanceof Uint8Array ? request.length : sizeOfWords(request);

function writeBulk(out: ByteWriter, bytes: Uint8Array): void {
  const length = bytes.length | 0;
  writeLength(out, BULK, length, length + 2);
  const at = copyBytes(bytes, 0, length, out.bytes, out.length);
  out.bytes[at] = CR;
  out.bytes[at + 1] = LF;
  out.length = at + 2;
}

/**
 * Writes a text in place, which is several times faster than encoding and copying it.
 * @returns false if it isn't ASCII, and nothing was written
 */
function writeAscii(out: ByteWriter, text: string): boolean {
  const before = out.length;
  writeLength(out, BULK, text.length, text.length + 2);
  const { bytes } = out;
  if (!writeIfAscii(bytes, out.length, text)) {
    out.length = before;
    return false;
  }
  let at = out.length + text.length;
  bytes[at++] = CR;
  bytes[at++] = LF;
  out.length = at;
  return true;
}

function lengthLineBytes(length: number): number {
  let bytes = '$0\r\n'.length;
  for (let limit = 10; length >= limit; limit *= 10) bytes++;
  return bytes;
}

/** Writes a line such as `$12`, and makes room for the bytes after it. */
function writeLength(out: ByteWriter, kind: number, length: number, bytesAfter: number): void {
  out.reserve(lengthLineBytes(length) + bytesAfter);
  const { bytes } = out;
  bytes[out.length] = kind;
  const at = writeDigits(bytes, out.length + 1, length);
  bytes[at] = CR;
  bytes[at + 1] = LF;
  out.length = at + 2;
}
