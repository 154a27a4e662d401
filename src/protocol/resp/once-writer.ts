// Wraps a command that is already encoded in `ONCE session sequence ACK sequence`. A follower does that
// for each write that it forwards, so no string or array is made here.

import { type ByteWriter, bytesOf, copyBytes } from '../../base/bytes/bytes.ts';
import { writeDigits } from '../../base/numbers/digits.ts';

const ARRAY = 0x2a;
const BULK = 0x24;
const CR = 0x0d;
const LF = 0x0a;
const ZERO = 0x30;
const CRLF_BYTES = 2;

const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;

const INDB = bytesOf(bulk('INDB'));
const AS = bytesOf(bulk('AS'));
const ACK = bytesOf(bulk('ACK'));
const ONCE_WORDS = 5;

/** The most bytes that `writeOnce` adds: 49 for the prefix, 9 for ACK, 23 for each number, and one more
 *  digit in the count of words. */
export const ONCE_BYTES_MAX = 105;

/** Encodes `ONCE session`, which is the same for all commands of a session. */
export const oncePrefix = (sessionId: string): Uint8Array =>
  bytesOf(bulk('ONCE') + bulk(sessionId));

/**
 * @param command a RESP array from request-writer.ts: `[INDB database] [AS user] [name …]`. ONCE is
 *   inserted before the name.
 * @param prefix from `oncePrefix`
 */
export function writeOnce(
  out: ByteWriter,
  command: Uint8Array,
  prefix: Uint8Array,
  sequence: number,
  acknowledged: number,
): void {
  const wordsAt = endOfLine(command, 0);
  const nameAt = afterWrapper(command, afterWrapper(command, wordsAt, INDB), AS);
  const words = numberAt(command, 0);
  const onceBytes = prefix.length + wordBytesOf(sequence) + ACK.length + wordBytesOf(acknowledged);
  const addedBytes = onceBytes + digitsOf(words + ONCE_WORDS) - digitsOf(words);
  out.reserve(addedBytes + command.length);
  const { bytes, length: from } = out;
  out.length += addedBytes + command.length;
  // Copying only a part would need a new view. So all is copied, and overwritten up to the name.
  bytes.set(command, from + addedBytes);
  bytes[from] = ARRAY;
  let at = writeLine(bytes, from + 1, words + ONCE_WORDS);
  at = copyBytes(command, wordsAt, nameAt, bytes, at);
  bytes.set(prefix, at);
  at = writeNumberWord(bytes, at + prefix.length, sequence);
  at = copyBytes(ACK, 0, ACK.length, bytes, at);
  writeNumberWord(bytes, at, acknowledged);
}

function digitsOf(value: number): number {
  let digits = 1;
  for (let limit = 10; value >= limit; limit *= 10) digits++;
  return digits;
}

/** The length of a number as a bulk string. */
function wordBytesOf(value: number): number {
  const digits = digitsOf(value);
  return 1 + digitsOf(digits) + digits + 2 * CRLF_BYTES;
}

/** Writes a number and a line end. @returns the position after them */
function writeLine(bytes: Uint8Array, from: number, value: number): number {
  const at = writeDigits(bytes, from, value);
  bytes[at] = CR;
  bytes[at + 1] = LF;
  return at + CRLF_BYTES;
}

/** Writes a number as a bulk string. @returns the position after it */
function writeNumberWord(bytes: Uint8Array, from: number, value: number): number {
  bytes[from] = BULK;
  return writeLine(bytes, writeLine(bytes, from + 1, digitsOf(value)), value);
}

function endOfLine(bytes: Uint8Array, from: number): number {
  let at = from;
  while (at < bytes.length && bytes[at] !== LF) at++;
  return at + 1;
}

/** The number in a line such as `*3` or `$12`. */
function numberAt(bytes: Uint8Array, from: number): number {
  const end = endOfLine(bytes, from) - CRLF_BYTES;
  let value = 0;
  for (let at = from + 1; at < end; at++) value = 10 * value + (bytes[at]! - ZERO);
  return value;
}

/** Skips a wrapper's name and its argument, if they begin at `from`. */
function afterWrapper(bytes: Uint8Array, from: number, name: Uint8Array): number {
  for (let i = 0; i < name.length; i++) if (bytes[from + i] !== name[i]) return from;
  const argumentAt = from + name.length;
  return endOfLine(bytes, argumentAt) + numberAt(bytes, argumentAt) + CRLF_BYTES;
}
