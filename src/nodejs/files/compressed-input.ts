import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { byteString, type Chunks, concatBytes } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode } from '../exit.ts';
import { shellWord } from '../quoting.ts';

/** The programs that compress files, by the first bytes of their output. */
const COMPRESSORS = [
  ['\x1f\x8b', 'gzip'],
  ['\x28\xb5\x2f\xfd', 'zstd'],
  ['\xfd7zXZ\x00', 'xz'],
  ['BZh', 'bzip2'],
  ['\x04\x22\x4d\x18', 'lz4'],
] as const;
const MAGIC_BYTES = 6;

/** The input begins like a file of gzip, but is corrupt or truncated. */
export class CorruptGzip extends CliError {
  readonly reason: string;

  constructor(name: string, reason: string) {
    super(ExitCode.Other, `can't decompress ${name}: ${reason}`);
    this.reason = reason;
  }
}

/** The program that has compressed a file with this start; null if it isn't compressed. */
export function compressorOf(start: Uint8Array): string | null {
  const text = byteString(start.subarray(0, MAGIC_BYTES));
  return COMPRESSORS.find(([magic]) => text.startsWith(magic))?.[1] ?? null;
}

/**
 * Yields the bytes of an input, decompressed if it is in gzip format.
 * @param name the name of the input, for errors
 * @param command the command that reads standard input, such as `dkvs import -`, for the hint
 * @throws CorruptGzip; CliError if another program has compressed the input
 */
export async function* decompressed(
  chunks: Chunks,
  name: string,
  command: string,
): AsyncGenerator<Uint8Array, void> {
  const { start, all } = await peek(chunks, MAGIC_BYTES);
  const program = compressorOf(start);
  if (program === null) yield* all;
  else if (program === 'gzip') yield* decompressed(unzipped(all, name), name, command);
  else {
    throw new CliError(
      ExitCode.Other,
      `${name} is compressed with ${program}`,
      `decompress it first, or in a pipe: ${program} -dc ${shellWord(name)} | ${command}`,
    );
  }
}

async function* unzipped(chunks: Chunks, name: string): AsyncGenerator<Uint8Array, void> {
  const source = Readable.from(chunks);
  const output = createGunzip();
  source.on('error', (error) => output.destroy(error)).pipe(output);
  try {
    for await (const chunk of output) yield chunk as Uint8Array;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code?.startsWith('Z_') !== true) throw error;
    throw new CorruptGzip(name, message);
  } finally {
    source.destroy();
  }
}

/**
 * Looks at the start of an input without consuming it.
 * @returns the first bytes, fewer if the input is shorter, and the whole input
 */
export async function peek(
  chunks: Chunks,
  length: number,
): Promise<{ readonly start: Uint8Array; readonly all: Chunks }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < length) {
    const { done, value } = await iterator.next();
    if (done === true) break;
    start = concatBytes([start, value]);
  }
  async function* all() {
    yield start;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { start: start.subarray(0, length), all: all() };
}
