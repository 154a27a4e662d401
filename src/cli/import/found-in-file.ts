import { byteString } from '../../base/bytes.ts';
import { usageError } from '../../host/exit.ts';
import { decompressed, peek } from '../arguments/compressed-input.ts';
import { decodeLine, linesOf } from '../backup/json-lines.ts';
import type { Found } from './found.ts';
import { foundInRdb, isRdbFile, MAGIC_BYTES, type RdbOptions } from './redis/rdb-file.ts';

/** A file of commands in the Redis protocol. */
const APPEND_ONLY = /^\*\d+\r\n\$/;

/**
 * Finds the keys in JSON lines or in an RDB file, each of which may be compressed with gzip.
 * @param name of the file, for errors
 * @throws CliError
 */
export async function* foundInFile(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  options: RdbOptions,
): AsyncGenerator<Found, void> {
  const { start, all } = await peek(decompressed(chunks, name, 'dkvs import -'), MAGIC_BYTES);
  const text = byteString(start);
  if (isRdbFile(start)) yield* foundInRdb(all, name, options);
  else if (APPEND_ONLY.test(text)) {
    throw usageError(
      `${name} is an append-only file of Redis`,
      'run SAVE in Redis, and import its RDB file',
    );
  } else yield* foundInLines(all);
}

async function* foundInLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Found, void> {
  for await (const { number, text } of linesOf(chunks)) {
    if (text.trim() === '') continue;
    const place = `line ${number}`;
    const key = decodeLine(text);
    yield typeof key === 'string'
      ? { place, why: key, refusedKey: null }
      : { place, key, bytes: text.length };
  }
}
