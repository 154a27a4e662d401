import type { Index } from '../../base/log/ids.ts';
import type { Line } from '../../client/nodes/line.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import type { LogExtent } from '../../protocol/log-extent.ts';
import { READ_MS } from '../snapshot/chunk-requests.ts';
import { NodeFailed } from '../snapshot/node-replies.ts';
import { SnapshotStream } from '../snapshot/snapshot-stream.ts';
import { type Catalog, describeGap, type Gap, sortGaps, startsOf } from './catalog.ts';
import { clusterTag } from './file-names.ts';
import type { ArchiveFolder } from './folder.ts';
import {
  type ArchiveLimits,
  isSnapshotDue,
  latestFiles,
  merge,
  mergeGroups,
  prune,
  removeSuperseded,
} from './maintenance.ts';
import { askExtent, existingSnapshot, logBlocks, oldestStart } from './node-log.ts';

export interface KeeperOptions {
  readonly folder: ArchiveFolder;
  readonly clock: Clock;
  readonly log: Log;
  readonly limits: ArchiveLimits;
  /** How far back states are kept; Infinity: for ever. */
  readonly keepMs: number;
}

export interface ArchiveHealth {
  /** Whether the archive has everything that a restore of its last entry needs. */
  readonly isRestorable: boolean;
  /** Without those that the operator has accepted. */
  readonly gaps: number;
  readonly corruptFiles: number;
}

/**
 * Does everything for an archive but append to it: adds snapshots, fills holes, merges and deletes. Each
 * step follows from the files that are there, so the first start, a crash, a lost file and a gap need no
 * code of their own.
 */
export class ArchiveKeeper {
  health: ArchiveHealth = { isRestorable: false, gaps: 0, corruptFiles: 0 };
  /** Ends a pass after its current step. */
  isStopped = false;
  private readonly options: KeeperOptions;
  private isVerified = false;
  private mergedUntilMs = 0;
  private reported: ReadonlySet<string> = new Set();

  constructor(options: KeeperOptions) {
    this.options = options;
  }

  /** One pass over the archive. @throws UnusableFile or a node's fault; then another pass is needed */
  async run(session: Line): Promise<void> {
    try {
      await this.verifyOnce();
      while (await this.fetchMissing(session));
      await this.prune();
      await this.merge();
    } finally {
      this.report();
    }
  }

  async prune(): Promise<void> {
    const { clock, folder, keepMs } = this.options;
    await prune(folder, keepMs, clock.wallMs());
  }

  /** Updates `health` from the folder. */
  assess(catalog = this.options.folder.catalog()): void {
    const run = catalog.runs.at(-1);
    this.health = {
      isRestorable: run !== undefined && startsOf(run).length > 0,
      gaps: this.newGaps(catalog).length,
      corruptFiles: this.options.folder.corrupt.size,
    };
  }

  private newGaps(catalog: Catalog): readonly Gap[] {
    return sortGaps(catalog, this.options.folder.marks('accepted')).gaps;
  }

  /** New entries are useless if the files before them are corrupt, so those are read after a start. */
  private async verifyOnce(): Promise<void> {
    const { folder } = this.options;
    while (!this.isVerified) {
      const run = folder.catalog().runs.at(-1);
      this.isVerified = true;
      for (const file of run === undefined ? [] : latestFiles(run)) {
        if (this.isStopped) return;
        if (!(await folder.verify(file))) this.isVerified = false;
      }
    }
  }

  /** Fetches one thing that the newest run needs. @returns false if it needs nothing */
  private async fetchMissing(session: Line): Promise<boolean> {
    const { folder, keepMs, limits, log } = this.options;
    const extent = await askExtent(session, READ_MS);
    const catalog = folder.catalog();
    this.assess(catalog);
    const [before, run] = [catalog.runs.at(-2), catalog.runs.at(-1)];
    if (run === undefined) return false;
    if (clusterTag(extent.clusterId) !== (run.logs[0] ?? run.snapshots[0])!.cluster) {
      throw new NodeFailed('it belongs to another cluster');
    }
    const canJoin = before !== undefined && before.last >= extent.base;
    if (!canJoin && this.health.isRestorable) {
      const newest = extent.snapshots.findLast((index) => index <= run.last);
      if (newest === undefined || !isSnapshotDue(folder, run, newest, limits, keepMs)) return false;
      await this.copySnapshot(session, extent, newest);
      return true;
    }
    const after = canJoin ? before.last : oldestStart(extent);
    if (after === undefined || after > run.last) throw new NodeFailed('it has no fitting snapshot');
    if (after >= run.after) await this.copySnapshot(session, extent, after);
    else {
      const range = { after, last: run.after };
      await folder.addLog(logBlocks(session, extent, range, before?.untilMs));
      const message = `entries ${after + 1} to ${range.last} were missing, and have been fetched again`;
      log({ level: 'warn', event: 'archive-repaired', message, fields: range });
    }
    return true;
  }

  private async copySnapshot(session: Line, extent: LogExtent, index: Index): Promise<void> {
    const { folder, log } = this.options;
    const stream = new SnapshotStream();
    await folder.add(async (write) => {
      for await (const bytes of existingSnapshot(session, index, stream)) write(bytes);
      // A state of the first feature level has no time.
      const timeMs = stream.state!.clockMs || extent.untilMs;
      return {
        kind: 'snapshot',
        cluster: clusterTag(extent.clusterId),
        after: index,
        last: index,
        timeMs,
      };
    });
    const message = `copied the snapshot at entry ${index} from ${extent.node}`;
    log({
      level: 'info',
      event: 'archive-snapshot',
      message,
      fields: { index, bytes: stream.offset },
    });
  }

  private async merge(): Promise<void> {
    const { folder, limits } = this.options;
    await removeSuperseded(folder, folder.catalog());
    const catalog = folder.catalog();
    for (const files of mergeGroups(folder, catalog, limits, this.mergedUntilMs)) {
      if (this.isStopped) return;
      await merge(folder, files);
    }
    this.mergedUntilMs = catalog.runs.at(-1)?.untilMs ?? 0;
  }

  /** Logs each gap and corrupt file once. */
  private report(): void {
    const { folder, log } = this.options;
    const catalog = folder.catalog();
    this.assess(catalog);
    const current = new Set<string>();
    const report = (key: string, event: string, what: string) => {
      current.add(key);
      const message = `${what}; see "dkvs snapshot verify ${folder.path}"`;
      if (!this.reported.has(key)) log({ level: 'error', event, message, fields: {} });
    };
    for (const [name, what] of folder.corrupt)
      report(name, 'archive-corrupt', `${name} is corrupt: ${what}`);
    for (const gap of this.newGaps(catalog))
      report(`${gap.lacks} ${gap.after}`, 'archive-gap', describeGap(gap));
    this.reported = current;
  }
}
