import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { type Chunks, concatBytes } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode } from '../exit.ts';

/** The input begins like a file of gzip, but is corrupt or truncated. */
export class CorruptGzip extends CliError {
  readonly reason: string;

  constructor(name: string, reason: string) {
    super(ExitCode.Other, `can't decompress ${name}: ${reason}`);
    this.reason = reason;
  }
}

export const isGzip = (start: Uint8Array): boolean => start[0] === 0x1f && start[1] === 0x8b;

/**
 * Yields the bytes of an input, decompressed if it is in gzip format.
 * @param name the name of the input, for errors
 * @throws CorruptGzip
 */
export async function* decompressed(
  chunks: Chunks,
  name: string,
): AsyncGenerator<Uint8Array, void> {
  const { start, all } = await peek(chunks, 2);
  if (!isGzip(start)) return yield* all;
  try {
    // The last stream reports the errors of the whole pipeline to its reader.
    yield* decompressed(
      pipeline(all, createGunzip(), () => {}),
      name,
    );
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code?.startsWith('Z_') === true ? new CorruptGzip(name, message) : error;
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
