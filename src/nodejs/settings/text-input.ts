import { isUtf8 } from 'node:buffer';
import { concatBytes, partOf } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { CliError, ExitCode, usageError } from '../exit.ts';

/** The maximum length of a line. A value of 4 MiB fits, even if every byte is escaped. */
const LINE_BYTES_MAX = 32 * 1024 * 1024;
const LF = 0x0a;
const CR = 0x0d;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf] as const;

/**
 * Decodes UTF-8 strictly, and drops a byte-order mark. Text has no NUL: that is how the ASCII letters of
 * UTF-16 look, which would otherwise pass.
 * @param name the file or line, for the error
 * @throws CliError for any other bytes
 */
export function decodeText(bytes: Uint8Array, name: string, hint = 'save it as UTF-8'): string {
  const text = utf8Decode(bytes);
  if (text.includes('\0') || (text.includes('\ufffd') && !isUtf8(bytes)))
    throw usageError(`${name} is not UTF-8 text`, hint);
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}

/** A line of text without its line end. */
export interface TextLine {
  /** The line number, starting at 1. */
  readonly number: number;
  readonly bytes: Uint8Array;
  /** False for a last line without a line end. */
  readonly hasEnd: boolean;
}

/**
 * Splits text that arrives in chunks into lines, and yields those that each chunk completes. Lines
 * end with LF or CR LF. An empty last line doesn't count.
 * @throws CliError for a line that is too long.
 */
export async function* textLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number = LINE_BYTES_MAX,
): AsyncGenerator<readonly TextLine[]> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let number = 1;
  for await (const given of chunks) {
    // One copy for all of its lines, which are parts of it.
    const chunk = new Uint8Array(given);
    const lines: TextLine[] = [];
    let from = 0;
    for (let end = given.indexOf(LF); end >= 0; end = given.indexOf(LF, from)) {
      parts.push(chunk.subarray(from, end));
      lines.push({ number, bytes: lineOf(parts), hasEnd: true });
      parts = [];
      length = 0;
      number++;
      from = end + 1;
    }
    if (lines.length > 0) yield lines;
    if (from === chunk.length) continue;
    parts.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > bytesMax) {
      throw new CliError(ExitCode.Usage, `line ${number} is longer than ${bytesMax / 2 ** 20} MiB`);
    }
  }
  if (length > 0) yield [{ number, bytes: lineOf(parts), hasEnd: false }];
}

/** Joins the parts of a line, and removes a byte-order mark. Any line can start with one if files were
 *  concatenated. */
function lineOf(parts: readonly Uint8Array[]): Uint8Array {
  const line = parts.length === 1 ? parts[0]! : concatBytes(parts);
  const from = BYTE_ORDER_MARK.every((byte, at) => line[at] === byte) ? BYTE_ORDER_MARK.length : 0;
  return partOf(line, from, line.length - (line[line.length - 1] === CR ? 1 : 0));
}
