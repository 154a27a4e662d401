import { bytesEqual } from '../../base/bytes/bytes.ts';
import { type Index, indexPlus } from '../../base/log/ids.ts';
import type { Line } from '../../client/nodes/line.ts';
import type { LogExtent } from '../../protocol/log-extent.ts';
import { BackupError } from '../error.ts';
import { clusterTag, markName } from './file-names.ts';
import type { ArchiveFolder } from './folder.ts';
import { decodeEntries, type LogBlock } from './log-blocks.ts';
import { logBlocks } from './node-log.ts';

/** A deposed leader counts as current for a second, and may lack committed entries for so long. */
const SHORT_LOG_MS = 3000;

const REMEDY =
  'check --connect; a cluster that was set back needs a new id and a new folder: ' +
  'restore a backup of it with a new --token (docs/operating/recovery.md)';

/**
 * Keeps a second history out of an archive. Two clusters have one id if they come from one backup, or
 * from copies of data directories. Compaction soon removes the evidence, so a finding is recorded in the
 * folder. From then on, a node has to prove that it continues the archive.
 */
export class HistoryGuard {
  private readonly folder: ArchiveFolder;
  /** Since when a current leader has had less than the archive; null if none has. */
  private shortSinceMs: number | null = null;

  constructor(folder: ArchiveFolder) {
    this.folder = folder;
  }

  /** Compares the archive's last entry with the node's, if it still has that entry. @throws BackupError */
  async compare(session: Line, extent: LogExtent, lastBlock: LogBlock | null): Promise<void> {
    const { folder } = this;
    let sameUntil = 0;
    if (lastBlock !== null && lastBlock.last > extent.base) {
      const { index, record } = decodeEntries(lastBlock).at(-1)!;
      const range = { after: indexPlus(index, -1), last: index };
      for await (const { records } of logBlocks(session, extent, range)) {
        const finding = `entry ${index} of ${extent.node} differs from that in ${folder.path}`;
        if (!bytesEqual(records, record)) this.refuse(extent, index, finding);
      }
      sameUntil = index;
    }
    const mark = folder.marks('forked').find(({ last }) => last > sameUntil);
    if (mark === undefined) return;
    throw new BackupError(
      `${folder.path} has met a second history of its cluster at entry ${mark.last}, ` +
        `and the log of ${extent.node} can't show that it is the first`,
      `${REMEDY}. If you know that it is the first, delete ${markName(mark)}`,
    );
  }

  /** Refuses a working cluster whose logs all stay shorter than the archive. @throws BackupError */
  checkLengths(extents: readonly LogExtent[], archived: Index, nowMs: number): void {
    const leader = extents.find(({ isCurrent, isLeader }) => isCurrent && isLeader);
    if (leader === undefined || extents.some(({ last }) => last >= archived)) {
      this.shortSinceMs = null;
      return;
    }
    this.shortSinceMs ??= nowMs;
    if (nowMs - this.shortSinceMs < SHORT_LOG_MS) return;
    const finding = `the log of the leader ${leader.node} ends before entry ${archived}`;
    this.refuse(leader, archived, `${finding}, which ${this.folder.path} has`);
  }

  private refuse({ clusterId }: LogExtent, last: Index, finding: string): never {
    const cluster = clusterTag(clusterId);
    this.folder.mark({ kind: 'forked', cluster, after: indexPlus(last, -1), last });
    throw new BackupError(finding, REMEDY);
  }
}
