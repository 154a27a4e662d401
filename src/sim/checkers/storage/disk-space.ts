import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { Limits } from '../../../base/limits.ts';
import type { Index } from '../../../base/log/ids.ts';
import type { SnapshotInfo } from '../../../base/log/snapshot.ts';
import type { Message } from '../../../raft/messages.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { BATCH_HEADER_BYTES } from '../../../storage/log/batch.ts';
import { SECTOR_BYTES } from '../../../storage/log/sectors.ts';
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  SPARE_NAME,
  segmentIdOf,
  segmentName,
} from '../../../storage/log/segment.ts';
import {
  isSnapshotLeftover,
  snapshotIndexOf,
  snapshotName,
} from '../../../storage/snapshot/snapshot-file.ts';
import { type SimNode, Violation } from '../../observer.ts';
import { Checker } from '../checker.ts';

const SAMPLE_MS = 250;
/**
 * Each node draws its own threshold for the next snapshot, up to this multiple of the configured
 * one.
 */
const SPREAD_MAX = 1.25;
/**
 * A snapshot that was last sent to a follower this long ago is certainly no longer kept for it: a
 * leader sends with every heartbeat, and is paused for a few seconds at most.
 */
const PIN_MS = 10_000;
/** After a disk was full, the next snapshot is attempted within this time, even on a slow clock. */
const RETRY_MS = 12_000;
/**
 * How many other disk operations may come before a node removes a file or writes a snapshot. The limit
 * counts operations, not time, so it holds however slow the disk is.
 */
const OPERATIONS_MAX = 400;
/** How many more operations are allowed for each file to remove: each removal is followed by a sync. */
const OPERATIONS_MAX_PER_FILE = 20;
/** How long cleaning up may take once the faults have stopped and the disk has nothing else to do. */
const IDLE_MS = 2000;

/** A state that is allowed only for a limited time, such as an obsolete file that is still there. */
interface Deviation {
  readonly what: string;
  readonly sinceMs: number;
  readonly sinceOperation: number;
}

/** What the checker knows about one node's directory. */
class DirectoryRecord {
  readonly node: SimNode;
  sampledMs = 0;
  /** The entry up to which the log can be compacted; 0 if that is unknown since the node's last start. */
  compactedTo = 0;
  /** The snapshots that were being sent when the newest one was taken. The node keeps them, and the log
   *  after them. */
  pins: readonly number[] = [];
  /** By a snapshot's last entry: when a chunk of it was last sent. */
  readonly sentMs = new Map<number, number>();
  /** The number of backups that have begun and may not have ended. Each may keep one snapshot, but no
   *  log. */
  backups = 0;
  /** How many more snapshots must be taken before the checker knows again which two the node keeps. After
   *  damage, it can't tell which ones the node considers intact. */
  snapshotsInDoubt = 0;
  /** Whether entries were truncated, and the truncation isn't durable yet. */
  isTruncating = false;
  /** Segments from this id on contain no truncated entries. */
  untruncatedFrom = 0;
  fullUntilMs = 0;
  timesFull = 0;
  largestSnapshot = 0;
  /**
   * By segment id: the last entry before the segment. A start that finds corruption drops segments
   * and reuses their ids, so each run begins with an empty map.
   */
  readonly bases = new Map<number, number>();
  /** The first file that the node should have removed. */
  obsolete: Deviation | null = null;
  /** A snapshot that the node should have taken. */
  overdue: Deviation | null = null;

  constructor(node: SimNode) {
    this.node = node;
  }

  /** Forgets what was known about the last process, after a restart. */
  restart(): void {
    this.compactedTo = 0;
    this.pins = [];
    this.sentMs.clear();
    this.backups = 0;
    this.bases.clear();
    this.obsolete = null;
    this.overdue = null;
  }
}

/** A segment of the log. */
interface Segment {
  readonly id: number;
  readonly bytes: number;
  /** The last entry before the segment. */
  readonly base: number;
}

/** What kind of file a name stands for. */
interface FileKind {
  /** The id of the log segment; 0 if the file isn't one. */
  readonly segmentId: number;
  /** The last entry that the snapshot covers; 0 if the file isn't one. */
  readonly snapshotIndex: number;
}

/** The files of a data directory whose number could grow without bound. */
interface Contents {
  /** The segments of the log, in ascending order. */
  readonly segments: readonly Segment[];
  /** For each snapshot the last entry that it covers, in ascending order. */
  readonly snapshots: readonly number[];
  /** The size of the newest snapshot. */
  readonly newestBytes: number;
}

/**
 * L8, disk space: a data directory holds what docs/internals/snapshots.md allows and nothing else,
 * which bounds its size however much was ever written.
 *
 * - Two snapshots, those being sent to followers or read for backups, and one being written or received.
 * - The log after the older of the two snapshots, or after one being sent, in whole segments. Once
 *   the log after the newest snapshot reaches 1.25 times the configured threshold, another snapshot
 *   is taken. So the log between the two snapshots has the same bound.
 * - One spare segment.
 *
 * Evidence: the simulated disk's files, sampled four times per simulated second. Cleaning up may
 * take time, which is measured in disk operations, so a hanging disk has all the time it needs.
 * Other delays are known and excused: after a crash between a snapshot and the compaction that
 * follows it, the next snapshot compacts the log; a full disk has no space for a snapshot; truncated
 * entries still take up space; a corrupt snapshot doesn't count as one of the two.
 */
export class DiskSpaceChecker extends Checker {
  /** What is known about each node's directory, by node id. */
  private readonly records: (DirectoryRecord | undefined)[] = [];
  /** A cache of parsed file names, shared by all nodes. */
  private readonly kinds = new Map<string, FileKind>();
  private isHealed = false;

  override started(node: SimNode): void {
    this.of(node).restart();
  }

  override damaged(node: SimNode): void {
    this.of(node).snapshotsInDoubt = 2;
  }

  override healed(core: readonly SimNode[]): void {
    this.isHealed = core.length > 0;
  }

  override sent(node: SimNode, message: Message): void {
    if (message.kind !== 'InstallSnapshot') return;
    this.of(node).sentMs.set(message.snapshot.index, this.runHistory.world.nowMs);
  }

  override backupBegins(host: string): void {
    for (const node of this.nodesAt(host)) this.of(node).backups++;
  }

  override backupEnded(host: string): void {
    for (const record of this.nodesAt(host).map((node) => this.of(node))) {
      record.backups = Math.max(0, record.backups - 1);
    }
  }

  private nodesAt(host: string): readonly SimNode[] {
    return this.runHistory.world.nodes.filter((node) => node.host === host);
  }

  override traced(node: SimNode, event: TraceEvent): void {
    if (event.kind === 'truncate') this.of(node).isTruncating = true;
  }

  override snapshotTaken(node: SimNode, info: SnapshotInfo): void {
    const record = this.of(node);
    const { nowMs } = this.runHistory.world;
    const pins: number[] = [];
    for (const [index, sentMs] of record.sentMs) {
      if (sentMs >= nowMs - PIN_MS) pins.push(index);
      else record.sentMs.delete(index);
    }
    record.pins = pins;
    const { snapshots } = this.contentsOf(record);
    const others = snapshots.filter((index) => index < info.index);
    record.compactedTo = Math.min(others.at(-1) ?? 0, ...pins);
    if (record.snapshotsInDoubt > 0) record.snapshotsInDoubt--;
  }

  /** Notes that the node has replaced its log with an empty one that continues after the snapshot. */
  override snapshotInstalled(node: SimNode): void {
    const record = this.of(node);
    record.compactedTo = 0;
    record.pins = [];
  }

  override stepped(node: SimNode): void {
    const record = this.of(node);
    const { nowMs } = this.runHistory.world;
    if (nowMs < record.sampledMs + SAMPLE_MS) return;
    record.sampledMs = nowMs;
    this.sample(record);
  }

  override ended(): void {
    if (!this.isHealed) return;
    for (const record of this.records) {
      if (record?.node.isUp !== true) continue;
      this.sample(record);
      for (const deviation of [record.obsolete, record.overdue]) {
        if (deviation === null) continue;
        const lastedMs = this.runHistory.world.nowMs - deviation.sinceMs;
        if (lastedMs > IDLE_MS) this.report(record, deviation, `${lastedMs.toFixed(0)} ms`);
      }
    }
  }

  private of(node: SimNode): DirectoryRecord {
    let record = this.records[node.id];
    if (record === undefined) {
      record = new DirectoryRecord(node);
      this.records[node.id] = record;
    }
    return record;
  }

  private sample(record: DirectoryRecord): void {
    const { node } = record;
    const { nowMs } = this.runHistory.world;
    if (!node.isUp || node.damage.lost) return;
    const { disk } = node;
    if (disk.faults !== null) record.snapshotsInDoubt = 2;
    // The disk may have been full only between two samples.
    const isFull =
      disk.capacityBytes < Number.POSITIVE_INFINITY || disk.timesFull > record.timesFull;
    if (isFull) record.fullUntilMs = nowMs + RETRY_MS;
    record.timesFull = disk.timesFull;
    const contents = this.contentsOf(record);
    this.noteTruncation(record, contents);
    const obsolete = obsoleteFiles(record, contents);
    // Only the first obsolete file is tracked, because new ones appear all the time.
    const what = obsolete.length === 0 ? null : `has kept the obsolete file ${obsolete[0]}`;
    record.obsolete = this.track(record, record.obsolete, what, obsolete.length);
    const due = this.overdueSnapshot(record, contents);
    record.overdue = this.track(record, record.overdue, due, 0);
  }

  private contentsOf(record: DirectoryRecord): Contents {
    const segments: Segment[] = [];
    const snapshots: number[] = [];
    let [newest, newestBytes] = [0, 0];
    for (const [name, { size }] of record.node.disk.files) {
      const { segmentId, snapshotIndex } = this.kindOf(record, name);
      if (segmentId > 0) {
        const base = baseOf(record, segmentId, name);
        if (base !== null) segments.push({ id: segmentId, bytes: size, base });
      } else if (snapshotIndex > 0) {
        snapshots.push(snapshotIndex);
        if (snapshotIndex > newest) [newest, newestBytes] = [snapshotIndex, size];
      }
    }
    segments.sort((a, b) => a.id - b.id);
    snapshots.sort((a, b) => a - b);
    return { segments, snapshots, newestBytes };
  }

  private kindOf({ node }: DirectoryRecord, name: string): FileKind {
    let kind = this.kinds.get(name);
    if (kind === undefined) {
      if (!isKnown(name)) throw new Violation('L8', `${node.name} has an unknown file, ${name}`);
      kind = { segmentId: segmentIdOf(name), snapshotIndex: snapshotIndexOf(name) };
      this.kinds.set(name, kind);
    }
    return kind;
  }

  /** Notes when a truncation has become durable: the log on disk is then a prefix of the log in
   *  memory. */
  private noteTruncation(record: DirectoryRecord, { segments }: Contents): void {
    if (!record.isTruncating) return;
    const { image, log } = this.runHistory.of(record.node);
    if (!image.log.sharesPrefix(log, image.log.lastIndex)) return;
    record.isTruncating = false;
    record.untruncatedFrom = (segments.at(-1)?.id ?? 0) + 1;
  }

  /** Describes the log after the newest snapshot if it is so long that another snapshot is due. */
  private overdueSnapshot(
    record: DirectoryRecord,
    { segments, snapshots, newestBytes }: Contents,
  ): string | null {
    const { node, snapshotsInDoubt, isTruncating, untruncatedFrom, fullUntilMs } = record;
    const { limits, nowMs } = this.runHistory.world;
    const newest = snapshots.at(-1) ?? 0;
    if (newestBytes > record.largestSnapshot) record.largestSnapshot = newestBytes;
    if (snapshotsInDoubt > 0 || isTruncating || nowMs < fullUntilMs) return null;
    // A snapshot covers only applied entries.
    const lastApplied = node.machine?.lastApplied ?? 0;
    const newer = segments.filter(({ id, base }, at) => {
      const end = segments[at + 1]?.base ?? Number.POSITIVE_INFINITY;
      return id >= untruncatedFrom && base >= newest && end <= lastApplied;
    });
    const least = newer.reduce((sum, segment) => sum + batchBytesMin(segment, limits), 0);
    const { snapshotLogBytesMin, snapshotLogFactor } = limits;
    const most =
      SPREAD_MAX * Math.max(snapshotLogBytesMin, snapshotLogFactor * record.largestSnapshot);
    if (least <= most) return null;
    return `has been due to take a snapshot (over ${most} bytes of log after entry ${newest})`;
  }

  /**
   * Tracks how long a deviation, such as an obsolete file, has lasted.
   * @param what describes the current deviation; another text starts a new one, and null means none.
   */
  private track(
    record: DirectoryRecord,
    deviation: Deviation | null,
    what: string | null,
    files: number,
  ): Deviation | null {
    if (what === null) return null;
    const { operations } = record.node.disk;
    if (deviation?.what !== what) {
      const { nowMs } = this.runHistory.world;
      return { what, sinceMs: nowMs, sinceOperation: operations };
    }
    const passed = operations - deviation.sinceOperation;
    if (passed > OPERATIONS_MAX + OPERATIONS_MAX_PER_FILE * files) {
      this.report(record, deviation, `${passed} disk operations`);
    }
    return deviation;
  }

  private report({ node }: DirectoryRecord, { what }: Deviation, howLong: string): never {
    const bytes = node.disk.usedBytes;
    throw new Violation('L8', `${node.name} ${what} for ${howLong}; its files take ${bytes} bytes`);
  }
}

/** Files that the node should have removed. */
function obsoleteFiles(
  { backups, pins, snapshotsInDoubt, compactedTo, isTruncating, untruncatedFrom }: DirectoryRecord,
  { segments, snapshots }: Contents,
): readonly string[] {
  if (snapshotsInDoubt > 0) return [];
  const obsolete = snapshots.slice(0, -2).filter((index) => !pins.includes(index));
  const names = obsolete.slice(backups).map((index) => snapshotName(index as Index));
  if (compactedTo === 0 || isTruncating) return names;
  // The first segment to keep is the last one that starts at or before the compaction point, among those
  // without truncated entries. A segment that starts at the same entry as the next one is empty.
  const first = segments.findLast(({ id, base }) => id >= untruncatedFrom && base <= compactedTo);
  const before = segments.filter(({ base }) => first !== undefined && base < first.base);
  return [...names, ...before.map(({ id }) => segmentName(id))];
}

/**
 * At least this many bytes of a full segment are batches: the log moves to the next segment only when
 * a record no longer fits.
 */
function batchBytesMin({ bytes }: Segment, { entryBytesMax }: Limits): number {
  const unused = entryBytesMax + BATCH_HEADER_BYTES + SECTOR_BYTES;
  return Math.max(0, bytes - SEGMENT_HEADER_BYTES - unused);
}

/** The last entry before a segment; null if its name isn't durable yet or its header is corrupt. */
function baseOf({ node, bases }: DirectoryRecord, segmentId: number, name: string): number | null {
  const known = bases.get(segmentId);
  if (known !== undefined) return known;
  const header = decodeSegmentHeader(node.disk.durableFile(name) ?? EMPTY_BYTES);
  if (typeof header === 'string') return null;
  bases.set(segmentId, header.lastIndex);
  return header.lastIndex;
}

function isKnown(name: string): boolean {
  return (
    segmentIdOf(name) > 0 ||
    snapshotIndexOf(name) > 0 ||
    isSnapshotLeftover(name) ||
    name === SPARE_NAME ||
    /^state\.(0|1|next)$/.test(name) ||
    name.startsWith('rot-')
  );
}
