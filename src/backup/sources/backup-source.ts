import { type Chunks, concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { SnapshotMeta } from '../../storage/snapshot/snapshot-file.ts';
import { SnapshotVerifier } from '../../storage/snapshot/snapshot-verifier.ts';
import { clusterTag } from '../archive/file-names.ts';
import { type BackupInput, configurationOf } from '../snapshot/backup-input.ts';
import { CorruptSnapshot } from '../snapshot/snapshot-stream.ts';
import type { HistorySource } from './history-source.ts';

/** A backup as a source: one snapshot, and no entries. @throws CorruptSnapshot */
export async function backupSource(input: BackupInput): Promise<HistorySource> {
  const header = await headerOf(input.chunks());
  return {
    name: `the backup ${input.name}`,
    cluster: clusterTag(configurationOf(header).clusterId),
    spans: [{ starts: [{ index: header.index }], last: header.index, untilMs: 0 }],
    snapshot: () => input.chunks(),
    async *entries() {},
  };
}

/** Reads the start of a snapshot file. @throws CorruptSnapshot */
export async function headerOf(chunks: Chunks): Promise<SnapshotMeta> {
  const file = new SnapshotVerifier();
  let bytes: Uint8Array = EMPTY_BYTES;
  for await (const chunk of chunks) {
    bytes = concatBytes([bytes, chunk]);
    const taken = file.take(bytes, 0, bytes.length, () => {});
    if (file.header !== null) return file.header;
    if (typeof taken === 'string') throw new CorruptSnapshot(taken, 0, null);
  }
  throw new CorruptSnapshot('it is truncated', 0, null);
}
