import { concatBytes, partOf } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode, usageError } from '../exit.ts';

/** The maximum length of a line. A value of 4 MiB fits, even if every byte is escaped. */
const LINE_BYTES_MAX = 32 * 1024 * 1024;
const LF = 0x0a;
const CR = 0x0d;
const BACKSLASH = 0x5c;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf] as const;

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/**
 * Decodes a file in UTF-8 or UTF-16, with or without a byte-order mark.
 * @param name the name of the file, for the error.
 * @throws CliError if it isn't valid.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = encodingOf(bytes, true)!;
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw usageError(`${name} isn't valid ${encoding.toUpperCase()}`, 'save the file as UTF-8');
  }
}

/** A line of text without its line end. */
export interface TextLine {
  /** The line number, starting at 1. */
  readonly number: number;
  /** The line's bytes: converted to UTF-8 if the text was UTF-16, and otherwise unchanged. */
  readonly bytes: Uint8Array;
}

/**
 * Splits text that arrives in chunks into lines, and yields each as soon as it is complete. Lines
 * end with LF or CR LF. In a text without any LF, a CR outside of quotes ends a line. An empty last
 * line doesn't count.
 * @throws CliError for a line that is too long, or invalid UTF-16.
 */
export async function* textLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number = LINE_BYTES_MAX,
): AsyncGenerator<TextLine> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let number = 1;
  for await (const given of toUtf8(chunks)) {
    // One copy for all of its lines, which are parts of it.
    const chunk = new Uint8Array(given);
    let from = 0;
    for (let end = chunk.indexOf(LF); end >= 0; end = chunk.indexOf(LF, from)) {
      yield { number, bytes: lineOf([...parts, chunk.subarray(from, end)]) };
      parts = [];
      length = 0;
      number++;
      from = end + 1;
    }
    if (from === chunk.length) continue;
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > bytesMax) {
      throw new CliError(ExitCode.Usage, `line ${number} is longer than ${bytesMax / 2 ** 20} MiB`);
    }
  }
  if (length === 0) return;
  const rest = lineOf(parts);
  for (const bytes of number === 1 ? splitAtReturns(rest) : [rest])
    yield { number: number++, bytes };
}

/** Joins the parts of a line, and removes a byte-order mark. Any line can start with one if files were
 *  concatenated. */
function lineOf(parts: readonly Uint8Array[]): Uint8Array {
  const line = parts.length === 1 ? parts[0]! : concatBytes(parts);
  const from = BYTE_ORDER_MARK.every((byte, at) => line[at] === byte) ? BYTE_ORDER_MARK.length : 0;
  return partOf(line, from, line.length - (line[line.length - 1] === CR ? 1 : 0));
}

function splitAtReturns(text: Uint8Array): readonly Uint8Array[] {
  const lines: Uint8Array[] = [];
  let openQuote = 0;
  let from = 0;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at]!;
    if (openQuote !== 0) {
      if (byte === BACKSLASH && (openQuote === DOUBLE_QUOTE || text[at + 1] === SINGLE_QUOTE)) at++;
      else if (byte === openQuote) openQuote = 0;
    } else if (byte === DOUBLE_QUOTE || byte === SINGLE_QUOTE) {
      openQuote = byte;
    } else if (byte === CR) {
      lines.push(text.subarray(from, at));
      from = at + 1;
    }
  }
  return [...lines, text.subarray(from)];
}

/** Converts UTF-16 to UTF-8, and passes other input through. */
async function* toUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let start: Uint8Array = new Uint8Array(0);
  let encoding: Encoding | null = null;
  let decoder = new TextDecoder();
  const decode = (chunk?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw usageError("the input isn't valid UTF-16", 'save it as UTF-8');
    }
  };
  for await (const chunk of chunks) {
    let next = chunk;
    if (encoding === null) {
      next = concatBytes([start, chunk]);
      encoding = encodingOf(next, false);
      if (encoding === null) {
        start = next;
        continue;
      }
      decoder = new TextDecoder(encoding, { fatal: true });
    }
    yield encoding === 'utf-8' ? next : decode(next);
  }
  if (encoding === null) yield start;
  else if (encoding !== 'utf-8') yield decode();
}

/**
 * Derives the encoding from the first bytes. Only UTF-16 has a NUL next to the first letter.
 * @param isWhole whether these are all bytes.
 * @returns null if more bytes are needed.
 */
function encodingOf(start: Uint8Array, isWhole: boolean): Encoding | null {
  const [a, b, c, d] = start;
  if (a === 0xff && b === 0xfe) return 'utf-16le';
  if (a === 0xfe && b === 0xff) return 'utf-16be';
  if (b !== undefined && a !== 0 && b !== 0) return 'utf-8';
  if (d === undefined) return isWhole ? 'utf-8' : null;
  if (a !== 0 && b === 0 && c !== 0 && d === 0) return 'utf-16le';
  if (a === 0 && b !== 0 && c === 0 && d !== 0) return 'utf-16be';
  return 'utf-8';
}
