import { randomBytes } from 'node:crypto';
import { closeSync, fstatSync, open, openSync, read, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type BackupInput, READ_BYTES } from '../../backup/snapshot/backup-input.ts';
import { CorruptSnapshot } from '../../backup/snapshot/snapshot-stream.ts';
import type { Chunks } from '../../base/bytes/bytes.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { CorruptGzip, decompressed } from '../../nodejs/files/compressed-input.ts';
import { systemText } from '../../nodejs/system-error.ts';
import type { Io } from '../output/io.ts';

/** The name that messages use for the input `-`. */
export const STANDARD_INPUT = 'standard input';

// Opening and reading are asynchronous, so that signals are handled while a pipe is silent.
const openAsync = promisify(open);
const readAsync = promisify(read);

/**
 * Calls `use` with the backup in a file, in a pipe, or on standard input (`-`). A pipe can be read only
 * once, so its bytes are copied into a temporary file. That file has no name: no other user can open it,
 * and it disappears however this process ends.
 * @throws CliError
 */
export async function withBackup<T>(
  path: string,
  io: Io,
  use: (backup: BackupInput) => Promise<T>,
): Promise<T> {
  const name = path === '-' ? STANDARD_INPUT : path;
  const opened: number[] = [];
  try {
    if (path !== '-') opened.push(await openFile(path));
    const [given] = opened;
    if (given === undefined || !fstatSync(given).isFile()) {
      const chunks = given === undefined ? io.input.chunks() : chunksOf(given, name);
      opened.push(await temporaryCopy(chunks, name));
    }
    return await use(backupIn(opened.at(-1)!, name));
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}

/** The backup in an open file, which may be compressed with gzip. */
export const backupIn = (descriptor: number, name: string): BackupInput => ({
  name,
  async *chunks() {
    let offset = 0;
    try {
      for await (const chunk of decompressed(chunksOf(descriptor, name), name)) {
        offset += chunk.length;
        yield chunk;
      }
    } catch (error) {
      if (!(error instanceof CorruptGzip)) throw error;
      throw new CorruptSnapshot(`it can't be decompressed: ${error.reason}`, offset, null);
    }
  },
});

/** Copies an input into a temporary file. @returns the file descriptor of the copy */
export async function temporaryCopy(chunks: Chunks, name: string): Promise<number> {
  const path = join(tmpdir(), `dkvs-${randomBytes(12).toString('hex')}`);
  let descriptor: number | null = null;
  try {
    descriptor = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
    for await (const chunk of chunks) writeFileSync(descriptor, chunk);
    return descriptor;
  } catch (error) {
    if (descriptor !== null) closeSync(descriptor);
    const failure = error as NodeJS.ErrnoException;
    if (failure.errno === undefined) throw error;
    throw new CliError(
      ExitCode.Other,
      `can't copy ${name} into ${tmpdir()}: ${systemText(failure)}`,
      'name a directory with room for the backup in the variable TMPDIR',
    );
  }
}

/** Yields the bytes of a file from its start, or the remaining bytes of a pipe. @throws CliError */
export async function* chunksOf(descriptor: number, name: string): AsyncGenerator<Uint8Array> {
  try {
    const isFile = fstatSync(descriptor).isFile();
    for (let offset = 0; ;) {
      const bytes = await readRange(descriptor, isFile ? offset : null, READ_BYTES);
      if (bytes.length === 0) return;
      offset += bytes.length;
      yield bytes;
    }
  } catch (error) {
    throw unreadable(name, error);
  }
}

/** Reads up to `length` bytes into a new buffer. @param offset null for a pipe */
export async function readRange(
  descriptor: number,
  offset: number | null,
  length: number,
): Promise<Uint8Array> {
  const buffer = Buffer.allocUnsafe(length);
  const { bytesRead } = await readAsync(descriptor, buffer, 0, length, offset);
  return new Uint8Array(buffer.buffer, buffer.byteOffset, bytesRead);
}

/** Opens a file for reading, and returns its descriptor. @throws CliError */
export async function openFile(path: string): Promise<number> {
  try {
    return await openAsync(path, 'r');
  } catch (error) {
    throw unreadable(path, error);
  }
}

/** Turns an error of the operating system into a CliError; returns any other as it is. */
export function unreadable(path: string, error: unknown): unknown {
  const failure = error as NodeJS.ErrnoException;
  if (failure.errno === undefined) return error;
  return new CliError(ExitCode.Other, `can't read ${path}: ${systemText(failure)}`);
}
