import { isUtf8 } from 'node:buffer';
import { concatBytes, partOf } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode, usageError } from '../exit.ts';

/** The maximum length of a line. A value of 4 MiB fits, even if every byte is escaped. */
const LINE_BYTES_MAX = 32 * 1024 * 1024;
const LF = 0x0a;
const CR = 0x0d;
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf] as const;

const decoder = new TextDecoder();

/**
 * Decodes UTF-8 strictly, and drops a byte-order mark. Text has no NUL: that is how the ASCII letters of
 * UTF-16 look, which would otherwise pass.
 * @param name the file or line, for the error
 * @throws CliError for any other bytes
 */
export function decodeText(bytes: Uint8Array, name: string, hint = 'save it as UTF-8'): string {
  if (!isUtf8(bytes) || bytes.includes(0)) throw usageError(`${name} is not UTF-8 text`, hint);
  return decoder.decode(bytes);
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
 * Splits text that arrives in chunks into lines, and yields each as soon as it is complete. Lines
 * end with LF or CR LF. An empty last line doesn't count.
 * @throws CliError for a line that is too long.
 */
export async function* textLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number = LINE_BYTES_MAX,
): AsyncGenerator<TextLine> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let number = 1;
  for await (const given of chunks) {
    // One copy for all of its lines, which are parts of it.
    const chunk = new Uint8Array(given);
    let from = 0;
    for (let end = chunk.indexOf(LF); end >= 0; end = chunk.indexOf(LF, from)) {
      yield { number, bytes: lineOf([...parts, chunk.subarray(from, end)]), hasEnd: true };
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
  if (length > 0) yield { number, bytes: lineOf(parts), hasEnd: false };
}

/** Joins the parts of a line, and removes a byte-order mark. Any line can start with one if files were
 *  concatenated. */
function lineOf(parts: readonly Uint8Array[]): Uint8Array {
  const line = parts.length === 1 ? parts[0]! : concatBytes(parts);
  const from = BYTE_ORDER_MARK.every((byte, at) => line[at] === byte) ? BYTE_ORDER_MARK.length : 0;
  return partOf(line, from, line.length - (line[line.length - 1] === CR ? 1 : 0));
}
