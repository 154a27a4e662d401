import { bytesEqual, hex } from '../../base/bytes/bytes.ts';
import type { Loading } from '../../base/loading.ts';
import { clusterIdIn, isKnown } from '../../base/log/cluster-id.ts';
import type { Disk } from '../../platform/disk.ts';
import type { LogOutline } from '../log/log-outline.ts';
import { isSnapshotLeftover, snapshotIndexOf, snapshotName } from '../snapshot/snapshot-file.ts';
import {
  loadSnapshot,
  peekSnapshotSync,
  type ReadSnapshotFile,
} from '../snapshot/snapshot-reader.ts';
import type { OnBlock } from '../snapshot/snapshot-verifier.ts';
import type { DurableState } from '../state/hard-state.ts';
import { CorruptCopies } from './corrupt-copies.ts';
import { FOREIGN_SNAPSHOT_REMEDY, isRefusal, type Refusal, refusal } from './refusal.ts';

/** A corrupt snapshot file. */
export interface CorruptSnapshot {
  readonly file: string;
  readonly what: string;
  /** Set if the snapshot doesn't load although its checksums are right, so the disk is not the cause. */
  readonly hasRightChecksums?: true;
}

/** The snapshots in a data directory. */
export interface FoundSnapshots {
  /** The intact snapshots, oldest first. The newest was verified completely, the others only by header
   *  and footer. */
  readonly good: readonly ReadSnapshotFile[];
  readonly corrupt: readonly CorruptSnapshot[];
}

/**
 * How the log relates to the newest intact snapshot.
 *
 * - `covered`: the log has the snapshot's last entry, or begins right after it. Without a snapshot, the
 *   log has its first entry
 * - `unfinished`: the log ends before the snapshot, or has another entry there. A node names its own
 *   snapshot only after syncing the log up to it, so a crash has interrupted the installation of a
 *   received one, or the end of the log was corrupt and has been removed
 * - `gap`: the log begins after entries that no intact snapshot has
 */
export type SnapshotFit = 'covered' | 'unfinished' | 'gap';

export function compareWithLog(log: LogOutline, { good }: FoundSnapshots): SnapshotFit {
  const newest = good.at(-1)?.snapshot;
  if (newest === undefined) return log.base.index === 0 ? 'covered' : 'gap';
  if (log.has(newest)) return 'covered';
  return newest.index > log.base.index ? 'unfinished' : 'gap';
}

/** The defect that is reported for a distrusted snapshot, whose checksums are right. */
const DISTRUSTED = 'a majority of the members had other data';

/** Gets the contents of the newest intact snapshot while it is verified, so that it is read only
 *  once. */
export interface SnapshotSink {
  /** Called before a snapshot is read from its start. The sink must drop the blocks of any previous
   *  snapshot, which was corrupt. */
  begin(): OnBlock;
  /** Does a step of the work that follows the last block. @returns whether it was the last */
  finishSome?(): boolean;
  /** What is wrong with the contents, although all checksums were right; null: nothing. */
  defect(): string | null;
}

/**
 * Reads all snapshots, and changes nothing. Those that the hard state distrusts count as corrupt.
 * @throws DiskError
 */
export function* findSnapshots(
  disk: Disk,
  { clusterId, distrustedFrom }: DurableState,
  sink: SnapshotSink | null = null,
): Loading<FoundSnapshots | Refusal> {
  const files = disk.list().filter((name) => snapshotIndexOf(name) > 0);
  const good: ReadSnapshotFile[] = [];
  const corrupt: CorruptSnapshot[] = [];
  for (const file of files.reverse()) {
    if (distrustedFrom > 0 && snapshotIndexOf(file) >= distrustedFrom) {
      corrupt.push({ file, what: DISTRUSTED });
      continue;
    }
    const read =
      good.length === 0
        ? yield* loadSnapshot(disk, file, sink?.begin())
        : peekSnapshotSync(disk, file);
    const isWhole = good.length === 0 && typeof read === 'object' && 'snapshot' in read;
    while (isWhole && sink?.finishSome?.() === false) {
      yield { part: 'snapshot', readBytes: read.snapshot.bytes, bytes: read.snapshot.bytes };
    }
    const defect = isWhole ? (sink?.defect() ?? null) : null;
    if (typeof read === 'string') corrupt.push({ file, what: read });
    else if (defect !== null) corrupt.push({ file, what: defect, hasRightChecksums: true });
    else if ('unknownVersion' in read) {
      return refusal('version', file, 0, 'the snapshot has an unknown format version');
    } else if (read.snapshot.index === snapshotIndexOf(file)) good.unshift(read);
    else corrupt.push({ file, what: `it is the snapshot of entry ${read.snapshot.index}` });
  }
  return findForeign(good, clusterId) ?? { good, corrupt };
}

/** Refuses a snapshot that was copied here from another cluster. It would pass for one from the leader,
 *  and replace the log. */
function findForeign(snapshots: readonly ReadSnapshotFile[], own: Uint8Array): Refusal | null {
  if (!isKnown(own)) return null;
  for (const { snapshot } of snapshots) {
    const id = clusterIdIn(snapshot.configuration);
    if (bytesEqual(id, own)) continue;
    const what = `the snapshot belongs to cluster ${hex(id)}, but this directory to cluster ${hex(own)}`;
    const file = snapshotName(snapshot.index);
    return { ...refusal('state', file, 0, what), remedy: FOREIGN_SNAPSHOT_REMEDY };
  }
  return null;
}

/** Syncs the snapshots and their names. DKVS did that when it wrote them, but the operator may have
 *  copied a file here. @throws DiskError */
export function syncSnapshots(disk: Disk, { good }: FoundSnapshots): void {
  for (const { snapshot } of good) {
    const file = disk.open(snapshotName(snapshot.index));
    file.syncSync();
    file.close();
  }
  if (good.length > 0) disk.syncDirectorySync();
}

/** The snapshots that recovery keeps. */
export interface KeptSnapshots {
  /** At most two intact snapshots that match the log, oldest first. */
  readonly good: readonly ReadSnapshotFile[];
  /** The names under which the corrupt snapshots are kept. */
  readonly kept: readonly string[];
}

/**
 * Renames corrupt snapshots, and removes unfinished ones and those that don't match the log.
 * @param incident as for `CorruptCopies`
 * @throws DiskError
 */
export function tidySnapshots(
  disk: Disk,
  found: FoundSnapshots,
  log: LogOutline,
  incident: number,
): KeptSnapshots | Refusal {
  const good = found.good.filter(({ snapshot }) => log.has(snapshot)).slice(-2);
  let kept: readonly string[] = [];
  if (found.corrupt.length > 0) {
    const copies = CorruptCopies.begin(disk, incident);
    if (isRefusal(copies)) return copies;
    for (const { file } of found.corrupt) copies.moveAside(file);
    disk.syncDirectorySync();
    kept = copies.kept;
  }
  const stay = new Set(good.map(({ snapshot }) => snapshotName(snapshot.index)));
  const gone = disk
    .list()
    .filter((name) => isSnapshotLeftover(name) || (snapshotIndexOf(name) > 0 && !stay.has(name)));
  for (const name of gone) disk.remove(name);
  if (gone.length > 0) disk.syncDirectorySync();
  return { good, kept };
}
