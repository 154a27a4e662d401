import { type Chunks, concatBytes, hex } from '../../base/bytes/bytes.ts';
import { formatAddress } from '../../client/address.ts';
import { decodeConfiguration, type Member } from '../../raft/configuration.ts';
import type { Snapshot } from '../../storage/snapshot/snapshot-file.ts';
import { type SnapshotListener, SnapshotStream, type WholeSnapshot } from './snapshot-stream.ts';

/** The size of one read from a backup file. No part of a snapshot is larger. */
export const READ_BYTES = 1024 * 1024;

/** A backup that can be read several times: once to verify it, and again to use it. */
export interface BackupInput {
  readonly name: string;
  chunks(): Chunks;
}

/**
 * Reads and verifies a whole backup, in order.
 * @param pause awaited after each read, so that the listener can catch up.
 * @throws CorruptSnapshot
 */
export async function readBackup(
  input: BackupInput,
  listener: SnapshotListener = {},
  pause: () => Promise<void> = async () => {},
): Promise<WholeSnapshot> {
  const stream = new SnapshotStream(listener);
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  const take = async () => {
    const bytes = concatBytes(pending);
    const rest = bytes.subarray(stream.take(bytes));
    pending = [rest];
    pendingBytes = 0;
    await pause();
  };
  for await (const chunk of input.chunks()) {
    pending.push(chunk);
    pendingBytes += chunk.length;
    if (pendingBytes >= READ_BYTES) await take();
  }
  await take();
  return stream.end();
}

export function configurationOf({ configuration }: Pick<Snapshot, 'configuration'>): {
  readonly clusterId: string;
  readonly members: readonly { readonly name: string; readonly address: string }[];
} {
  const decoded = decodeConfiguration(configuration);
  const members = decoded?.members ?? [];
  return {
    clusterId: decoded === null ? '' : hex(decoded.clusterId),
    members: members.map((member: Member) => ({
      name: member.name,
      address: formatAddress(member),
    })),
  };
}
