import { closeSync, existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { configurationOf, READ_BYTES, readBackup } from '../../backup/snapshot/backup-input.ts';
import {
  CorruptSnapshot,
  type SnapshotListener,
  SnapshotStream,
  type WholeSnapshot,
} from '../../backup/snapshot/snapshot-stream.ts';
import type { StateItemReader } from '../../kv/snapshot/state-item-reader.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { isGzip } from '../../nodejs/files/compressed-input.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import {
  BLOCK_HEADER_BYTES,
  SNAPSHOT_FOOTER_BYTES,
  type Snapshot,
  snapshotIndexOf,
} from '../../storage/snapshot/snapshot-file.ts';
import { peekSnapshotSync } from '../../storage/snapshot/snapshot-reader.ts';
import { backupIn, openFile, readRange, unreadable } from '../sources/backup-file.ts';
import { openToRead } from '../wal/directory.ts';

/**
 * The snapshots at a path: the file itself, or those in a data directory, newest first.
 * @throws CliError
 */
export function snapshotFilesAt(path: string): readonly string[] {
  if (!existsSync(path)) throw usageError(`${path} doesn't exist`);
  if (!statSync(path).isDirectory()) return [path];
  openToRead(path);
  const names = readdirSync(path).filter((name) => snapshotIndexOf(name) > 0);
  if (names.length > 0)
    return names
      .sort()
      .reverse()
      .map((name) => join(path, name));
  throw new CliError(
    ExitCode.Other,
    `${path} has no snapshot yet`,
    'a node writes its first snapshot when its log is large enough; dkvs backup FILE writes one now',
  );
}

/**
 * Reads and verifies the snapshot at a path. It may be compressed with gzip.
 * @throws CorruptSnapshot; CliError if the file can't be read.
 */
export async function readSnapshotFile(
  path: string,
  listener: SnapshotListener = {},
): Promise<WholeSnapshot> {
  const descriptor = await openFile(path);
  return await readBackup(backupIn(descriptor, path), listener).finally(() =>
    closeSync(descriptor),
  );
}

/** What the header and the footer of a snapshot say. The blocks between them aren't verified. */
export interface SnapshotOutline {
  readonly snapshot: Snapshot;
  readonly blocks: number;
  readonly keys: number;
  readonly revision: number;
  readonly featureLevel: number;
  readonly clusterId: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
}

/**
 * Reads only the header, the blocks before the keys and the footer, unless the file is compressed.
 * @throws CorruptSnapshot if one of them is corrupt; CliError if the file can't be read.
 */
export async function outlineOf(path: string): Promise<SnapshotOutline> {
  const descriptor = await openFile(path);
  try {
    if (isGzip(await readRange(descriptor, 0, READ_BYTES))) {
      const { blocks, snapshot, state } = await readSnapshotFile(path);
      const { revision, count: keys, featureLevel } = state;
      return { snapshot, blocks, keys, revision, featureLevel, ...configurationOf(snapshot) };
    }
    const read = peek(path);
    if (typeof read === 'string') throw new CorruptSnapshot(read, 0, null);
    if (!('snapshot' in read)) {
      throw new CorruptSnapshot('a newer version of DKVS wrote it', 0, null);
    }
    const stream = new SnapshotStream();
    while (stream.state === null) {
      const taken = stream.take(await readRange(descriptor, stream.offset, READ_BYTES));
      if (taken === 0) throw new CorruptSnapshot('it is truncated', stream.offset, null);
    }
    const { revision, count: keys, featureLevel } = stream.state;
    const { headerBytes, blockBytes, bytes } = read.shape;
    const blocks = Math.ceil(
      (bytes - headerBytes - SNAPSHOT_FOOTER_BYTES) / (blockBytes + BLOCK_HEADER_BYTES),
    );
    const { snapshot } = read;
    return { snapshot, blocks, keys, revision, featureLevel, ...configurationOf(snapshot) };
  } catch (error) {
    throw unreadable(path, error);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Counts the keys with a TTL. It reads the whole file.
 * @returns null if the file is corrupt.
 */
export async function countExpiring(path: string): Promise<number | null> {
  let count = 0;
  const onItem = ({ expiresAtMs }: StateItemReader) => {
    if (expiresAtMs !== 0) count++;
  };
  try {
    await readSnapshotFile(path, { onItem });
    return count;
  } catch (error) {
    if (error instanceof CorruptSnapshot) return null;
    throw error;
  }
}

function peek(path: string): ReturnType<typeof peekSnapshotSync> {
  const disk = new NodeDisk(dirname(path), 'read');
  try {
    return peekSnapshotSync(disk, basename(path));
  } finally {
    disk.close();
  }
}
