import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type { Line } from '../../client/nodes/line.ts';
import type { Timer } from '../../platform/clock.ts';
import type { LogExtent } from '../../protocol/log-extent.ts';
import { BackupError } from '../error.ts';
import { isNodesFault, NodeFailed } from '../snapshot/node-replies.ts';
import { type ArchiveFile, clusterTag } from './file-names.ts';
import { UnusableFile } from './folder.ts';
import { HistoryGuard } from './history-guard.ts';
import { type ArchiveHealth, ArchiveKeeper, type KeeperOptions } from './keeper.ts';
import type { LogBlock } from './log-blocks.ts';
import {
  askExtent,
  askOffers,
  logBlocks,
  type Member,
  type Offer,
  oldestStart,
} from './node-log.ts';

/** How long to read from a node that doesn't lead, before looking for the leader again. */
const ROUNDS_WITHOUT_LEADER = 30;
const ROUNDS_BEFORE_RETRY = 5;
/** The time for the last round after `stop`. */
const STOP_MS = 2000;

export interface FollowerOptions extends KeeperOptions {
  members(): Promise<readonly Member[]>;
  /** How long a node may take to say what it has. */
  readonly timeoutMs: number;
  /** Called whenever the archive has caught up with a current node. */
  onProgress(progress: Progress): void;
}

export interface Progress extends ArchiveHealth {
  readonly last: Index;
  /** The archive durably has what was committed at this time, by this host's clock. */
  readonly caughtUpMs: number;
}

/**
 * Appends a cluster's committed entries to an archive, one file per round (docs/internals/archive.md).
 * The keeper works beside it, so that a large snapshot or a merge doesn't delay the entries.
 */
export class ArchiveFollower {
  /** The newest file; null while the archive is empty. */
  end: ArchiveFile | null = null;
  private readonly options: FollowerOptions;
  private readonly keeper: ArchiveKeeper;
  private readonly history: HistoryGuard;
  /** How far the log's time is ahead of this host's clock; 0 if it isn't. */
  private aheadMs = 0;
  /** The newest block with entries, for the comparison with a node's log. */
  private lastBlock: LogBlock | null = null;
  private readonly sessions = new Set<Line>();
  /** The members that have failed since the last successful round. */
  private readonly failed = new Set<string>();
  private maintenance: Promise<void> | null = null;
  private maintenanceAtMs = 0;
  private isPruned = false;
  private readonly fatal: unknown[] = [];
  private stopping: Timer | null = null;
  private wake = () => {};
  /** The last thing logged about each subject. */
  private readonly said = new Map<'entries' | 'maintenance', string>();

  constructor(options: FollowerOptions) {
    this.options = options;
    this.keeper = new ArchiveKeeper(options);
    this.history = new HistoryGuard(options.folder);
  }

  /** Runs until `stop`. @throws DiskError, BackupError; ReplyError if the user lacks permission */
  async run(): Promise<void> {
    try {
      await this.recover();
      while (this.stopping === null) await this.followBestNode();
    } catch (error) {
      this.fail(error);
    }
    await this.maintenance;
    this.stopping?.cancel();
    if (this.fatal.length > 0) throw this.fatal[0];
  }

  /** Ends `run` after a last round. */
  stop(): void {
    const { clock } = this.options;
    this.stopping ??= clock.timer(clock.now() + STOP_MS, () => this.abort());
    this.wake();
  }

  private fail(error: unknown): void {
    this.fatal.push(error);
    this.stop();
    this.abort();
  }

  private abort(): void {
    this.keeper.isStopped = true;
    for (const session of this.sessions) session.close('the archive was stopped');
  }

  /** Finds the end of the archive. Corrupt files at the end don't count, so their entries come again. */
  private async recover(): Promise<void> {
    const { folder } = this.options;
    folder.recover();
    for (;;) {
      const run = folder.catalog().runs.at(-1);
      this.end = run?.logs.at(-1) ?? run?.snapshots.at(-1) ?? null;
      this.lastBlock = null;
      try {
        const file = run?.logs.findLast(({ after, last }) => last > after);
        if (file !== undefined)
          for await (const block of folder.blocks(file)) this.lastBlock = block;
        return;
      } catch (error) {
        if (!(error instanceof UnusableFile)) throw error;
      }
    }
  }

  private async followBestNode(): Promise<void> {
    const { clock, limits } = this.options;
    let name = '';
    try {
      const offer = await this.choose();
      ({ name } = offer.member);
      await this.withSession(offer.member, (session) => this.follow(session, offer));
    } catch (error) {
      if (!isNodesFault(error)) throw error;
      if (name !== '') this.failed.add(name);
      this.warn(
        'entries',
        `can't follow ${name || 'the cluster'}, and will try again: ${error.message}`,
      );
      await this.pause(clock.now() + limits.roundMs / 2);
    }
  }

  /** Prefers a node that leaves no gap, and then the leader, which knows the time of an idle cluster. */
  private async choose(): Promise<Offer> {
    const { clock, folder, members, timeoutMs } = this.options;
    const { offers, errors } = await askOffers(await members(), timeoutMs);
    const cluster = (this.end ?? folder.files()[0])?.cluster ?? '';
    const own = offers.filter(({ extent }) => extent.clusterId.startsWith(cluster));
    if (own.length === 0 && offers.length > 0) {
      const other = clusterTag(offers[0]!.extent.clusterId);
      throw new BackupError(
        `${folder.path} is the archive of cluster ${cluster}, but the nodes belong to cluster ${other}`,
        'check --connect; a new or restored cluster needs a new folder',
      );
    }
    const last = this.end?.last ?? INDEX_ZERO;
    const extents = own.map(({ extent }) => extent);
    this.history.checkLengths(extents, last, clock.now());
    const usable = own.filter(({ extent }) => this.whyUseless(extent) === null);
    if (usable.length === 0) {
      const reasons = own.map(({ extent }) => `${extent.node}: ${this.whyUseless(extent)}`);
      throw new NodeFailed([...errors, ...reasons].sort().join('; '));
    }
    const rank = ({ member, extent }: Offer) =>
      4 * Number(extent.base <= last) +
      2 * Number(!this.failed.has(member.name)) +
      Number(extent.isLeader);
    return usable.sort((a, b) => rank(b) - rank(a) || b.extent.last - a.extent.last)[0]!;
  }

  /** A node without a leader is still of use until the archive has its last committed entries. */
  private whyUseless({ isCurrent, last }: LogExtent): string | null {
    const archived = this.end?.last ?? 0;
    if (last < archived) return `its log ends before entry ${archived}, which the archive has`;
    return isCurrent || last > archived ? null : 'it has no contact with a leader';
  }

  private async follow(session: Line, { member, extent: offered }: Offer): Promise<void> {
    const { clock, limits, onProgress, timeoutMs } = this.options;
    for (let round = 1; ; round++) {
      const isLast = this.stopping !== null;
      const [startedMs, caughtUpMs] = [clock.now(), clock.wallMs()];
      const extent = await askExtent(session, timeoutMs);
      const why =
        extent.clusterId === offered.clusterId ? this.whyUseless(extent) : 'it was replaced';
      if (why !== null) throw new NodeFailed(why);
      this.aheadMs = Math.max(0, Math.floor(extent.untilMs - clock.wallMs()));
      // A gap is accepted only if the choice has just shown that no node has the entries.
      const mayJump = round === 1 && (this.end === null || offered.base > this.end.last);
      if (round === 1) await this.begin(session, extent);
      await this.append(session, member, extent, mayJump ? this.jump(extent) : this.end!.last);
      this.failed.clear();
      if (extent.isCurrent) onProgress({ ...this.keeper.health, last: extent.last, caughtUpMs });
      // New members must be known before the old ones go.
      const hasNewMembers = extent.members.join() !== offered.members.join();
      const seeksLeader = !extent.isLeader && (offered.isLeader || round >= ROUNDS_WITHOUT_LEADER);
      if (this.stopping === null ? hasNewMembers || seeksLeader : isLast) return;
      await this.pause(startedMs + limits.roundMs);
    }
  }

  private async begin(session: Line, extent: LogExtent): Promise<void> {
    await this.history.compare(session, extent, this.lastBlock);
    // Before the first write, so that a shorter `--keep` makes space on a full disk.
    if (!this.isPruned) await this.keeper.prune();
    this.isPruned = true;
    const message = `following ${extent.node} into ${this.options.folder.path}`;
    if (!this.isChange('entries', message)) return;
    const fields = { source: extent.node, archived: this.end?.last ?? 0, committed: extent.last };
    this.options.log({ level: 'info', event: 'archive-following', message, fields });
  }

  /** Where a new archive begins, or one that has fallen behind the log goes on. */
  private jump(extent: LogExtent): Index {
    const start = oldestStart(extent);
    if (start === undefined) throw new NodeFailed('it has no intact snapshot');
    if (this.end === null) return start;
    const after = this.end.last;
    const message = `no node has entry ${after + 1} any more; going on from the snapshot at entry ${start}`;
    this.options.log({
      level: 'error',
      event: 'archive-behind',
      message,
      fields: { after, last: start },
    });
    return start;
  }

  private async append(
    session: Line,
    member: Member,
    extent: LogExtent,
    after: Index,
  ): Promise<void> {
    const { clusterId, last, untilMs } = extent;
    const sinceMs = this.end?.timeMs ?? 0;
    if (after === last && (untilMs > sinceMs || last !== this.end?.last)) {
      await this.write([{ clusterId, after, last, untilMs, records: EMPTY_BYTES }]);
    }
    const pending: LogBlock[] = [];
    let bytes = 0;
    try {
      for await (const block of logBlocks(session, extent, { after, last }, sinceMs)) {
        pending.push(block);
        bytes += block.records.length;
        if (bytes < this.options.limits.pendingBytesMax) continue;
        bytes = 0;
        await this.write(pending.splice(0));
        this.startMaintenance(member);
      }
    } finally {
      // Also if the node has failed, because it may have been the last one.
      if (pending.length > 0) await this.write(pending);
    }
    this.startMaintenance(member);
  }

  private async write(blocks: readonly LogBlock[]): Promise<void> {
    const isContinued = blocks[0]!.after === this.end?.last;
    const { aheadMs } = this;
    this.end = await this.options.folder.addLog(blocks.map((block) => ({ ...block, aheadMs })));
    this.lastBlock = blocks.findLast(({ records }) => records.length > 0) ?? this.lastBlock;
    if (!isContinued) this.maintenanceAtMs = 0;
    if (this.maintenanceAtMs === 0) this.keeper.assess();
  }

  private startMaintenance(member: Member): void {
    const { clock, keepMs, limits } = this.options;
    if (this.maintenance !== null || clock.now() < this.maintenanceAtMs) return;
    this.maintenanceAtMs = clock.now() + Math.min(limits.mergePeriodsMs[0]!, keepMs / 2);
    const failed = (error: unknown) => {
      if (!isNodesFault(error) && !(error instanceof UnusableFile)) return this.fail(error);
      this.maintenanceAtMs = Math.min(
        this.maintenanceAtMs,
        clock.now() + ROUNDS_BEFORE_RETRY * limits.roundMs,
      );
      this.warn(
        'maintenance',
        `snapshots and merges are postponed (reading ${member.name}): ${error.message}`,
      );
    };
    this.maintenance = this.withSession(member, (session) => this.keeper.run(session))
      .then(() => void this.said.delete('maintenance'), failed)
      .finally(() => {
        this.maintenance = null;
      });
  }

  private async withSession(member: Member, use: (session: Line) => Promise<void>): Promise<void> {
    if (this.keeper.isStopped) return;
    const session = member.connect();
    this.sessions.add(session);
    try {
      await use(session);
    } finally {
      this.sessions.delete(session);
      session.close();
    }
  }

  private async pause(untilMs: number): Promise<void> {
    if (this.stopping !== null) return;
    await new Promise<void>((resolve) => {
      const timer = this.options.clock.timer(untilMs, resolve);
      this.wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  private warn(subject: 'entries' | 'maintenance', message: string): void {
    if (this.keeper.isStopped || !this.isChange(subject, message)) return;
    this.options.log({ level: 'warn', event: 'archive-waiting', message, fields: {} });
  }

  private isChange(subject: 'entries' | 'maintenance', message: string): boolean {
    const isNew = this.said.get(subject) !== message;
    this.said.set(subject, message);
    return isNew;
  }
}
