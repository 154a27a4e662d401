import type { Index } from '../../base/log/ids.ts';
import { type Catalog, type Run, startsOf } from './catalog.ts';
import type { ArchiveFile } from './file-names.ts';
import type { ArchiveFolder } from './folder.ts';
import type { LogBlock } from './log-blocks.ts';

// Which files of an archive are merged, deleted and added. A file is deleted only when the one that
// replaces it is durable, and was just written or verified.

const MIB = 1024 * 1024;

export interface ArchiveLimits {
  /** How often new entries are fetched. */
  readonly roundMs: number;
  /** Fetched entries are written at the latest when they have this length. */
  readonly pendingBytesMax: number;
  /** The log files of a period are merged when it has ended. Shortest first. */
  readonly mergePeriodsMs: readonly number[];
  readonly mergedBytesMax: number;
  /** A newer snapshot is copied after this time, or this much log, to keep replays short. */
  readonly snapshotAgeMs: number;
  readonly snapshotLogBytesMin: number;
}

export const ARCHIVE_LIMITS: ArchiveLimits = {
  roundMs: 1000,
  pendingBytesMax: 8 * MIB,
  mergePeriodsMs: [60_000, 3_600_000],
  mergedBytesMax: 64 * MIB,
  snapshotAgeMs: 86_400_000,
  snapshotLogBytesMin: 256 * MIB,
};

/** A busy cluster's archive has this much log for each byte of snapshots. */
const LOG_PER_SNAPSHOT = 4;

/** Replaying an entry takes at least as long as this much log, however well the entry compresses. */
const ENTRY_BYTES_MIN = 64;

/** Deletes what no state of the last `keepMs` needs: everything before the last snapshot before them. */
export async function prune(folder: ArchiveFolder, keepMs: number, nowMs: number): Promise<void> {
  const files = folder.files();
  const { runs } = folder.catalog(files);
  // The window ends at the earlier of the two times, so that neither one wrong clock nor a stopped
  // archiver makes it delete more.
  const endMs = runs.findLast((run) => startsOf(run).length > 0)?.untilMs ?? 0;
  const fromMs = Math.min(endMs, nowMs) - keepMs;
  const snapshots = runs.flatMap((run) => run.snapshots);
  for (const kept of snapshots.filter(({ timeMs }) => timeMs <= fromMs).reverse()) {
    // A log file that ends at the snapshot stays, because it may cover idle time after it.
    const old = files.filter(({ last }) => last < kept.last);
    if (old.length === 0) return;
    if (await folder.verifyAndSync(kept)) return folder.remove(old);
  }
}

export async function removeSuperseded(
  folder: ArchiveFolder,
  { superseded }: Catalog,
): Promise<void> {
  for (const [larger, files] of superseded) {
    if (!files.some(hasEntries) || (await folder.verifyAndSync(larger))) folder.remove(files);
  }
}

const hasEntries = ({ after, last }: ArchiveFile): boolean => last > after;

/**
 * Yields the groups of adjacent files that should each become one.
 * @param sinceMs the periods that had ended by this time are already merged
 */
export function* mergeGroups(
  folder: ArchiveFolder,
  { runs }: Catalog,
  { mergePeriodsMs, mergedBytesMax }: ArchiveLimits,
  sinceMs: number,
): Generator<readonly ArchiveFile[]> {
  const nowMs = runs.at(-1)?.untilMs ?? 0;
  let group: ArchiveFile[] = [];
  let groupBytes = 0;
  let groupEndMs = 0;
  for (const file of runs.flatMap(({ logs }) => logs.filter(hasEntries))) {
    const ends = mergePeriodsMs.map((ms) => (Math.floor(file.timeMs / ms) + 1) * ms);
    const endMs = ends.findLast((ms) => ms <= nowMs);
    if (endMs === undefined || endMs <= sinceMs) continue;
    const bytes = folder.bytesOf(file);
    const isNext = endMs === groupEndMs && file.after === group.at(-1)?.last;
    if (!isNext || groupBytes + bytes > mergedBytesMax) {
      if (group.length > 1) yield group;
      [group, groupBytes, groupEndMs] = [[], 0, endMs];
    }
    group.push(file);
    groupBytes += bytes;
  }
  if (group.length > 1) yield group;
}

/** @throws UnusableFile */
export async function merge(folder: ArchiveFolder, files: readonly ArchiveFile[]): Promise<void> {
  async function* blocks(): AsyncGenerator<LogBlock> {
    for (const file of files) yield* folder.blocks(file);
  }
  await folder.addLog(blocks());
  folder.remove(files);
}

/** The files that a restore of the run's last state reads. */
export function latestFiles({ logs, snapshots }: Run): readonly ArchiveFile[] {
  const start = snapshots.at(-1)?.last ?? 0;
  return [...snapshots.slice(-1), ...logs.filter(({ last }) => last > start)];
}

/** Whether a node's snapshot at this index should be added to a run that has a start. */
export function isSnapshotDue(
  folder: ArchiveFolder,
  run: Run,
  index: Index,
  limits: ArchiveLimits,
  keepMs: number,
): boolean {
  if (index <= startsOf(run).at(-1)! || index > run.last) return false;
  const files = latestFiles(run);
  if (run.untilMs - files[0]!.timeMs >= Math.min(limits.snapshotAgeMs, keepMs / 2)) return true;
  const bytes = { log: 0, snapshot: 0 };
  for (const file of files)
    bytes[file.kind] += Math.max(folder.bytesOf(file), ENTRY_BYTES_MIN * (file.last - file.after));
  return bytes.log >= Math.max(limits.snapshotLogBytesMin, LOG_PER_SNAPSHOT * bytes.snapshot);
}
