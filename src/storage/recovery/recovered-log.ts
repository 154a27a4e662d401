import { timeOf } from '../../base/log/command-time.ts';
import { decodeEntry, ENTRY_HEADER_BYTES, Entry, EntryType } from '../../base/log/entry.ts';
import { LevelHistory, type LevelRise } from '../../base/log/feature-level.ts';
import { INDEX_ZERO, type Index, index, indexPlus } from '../../base/log/ids.ts';
import type { ConfigurationPoint, LogPoint } from '../../base/log/snapshot.ts';
import type { TermRun } from '../../base/log/term-runs.ts';
import { type BatchHeader, batchExtent } from '../log/batch.ts';
import { LogIndex } from '../log/log-index.ts';
import type { LogOutline } from '../log/log-outline.ts';
import type { SegmentHeader } from '../log/segment.ts';
import { SegmentTable } from '../log/segment-table.ts';
import type { Snapshot } from '../snapshot/snapshot-file.ts';
import type { Corruption } from './corruption.ts';
import type { KeptSnapshots } from './found-snapshots.ts';
import type { LogVisitor, ScannedSegment } from './log-scanner.ts';

/** The result of a recovery, for the replica and for the operator's log. */
export interface Recovered {
  /** The last entry before the log. Entries up to here are in the snapshot only. */
  readonly base: LogPoint;
  readonly lastIndex: Index;
  readonly termRuns: readonly TermRun[];
  /** The entries at which the cluster's feature level rose. */
  readonly levelRises: readonly LevelRise[];
  /** The configurations in the log. */
  readonly configurations: readonly ConfigurationPoint[];
  /** The latest time in any command that was ever in this log, in ms since 1970; 0 if none has one. */
  readonly latestTimeMs: number;
  /** The newest intact snapshot, or null. The log has its last entry, or begins after it. */
  readonly snapshot: Snapshot | null;
  /** The names of the copies that were kept of corrupt snapshots. */
  readonly corruptSnapshots: readonly string[];
  /** Whether recovery has put snapshots aside because a majority of the members had other data. */
  readonly hadWrongState: boolean;
  /** Entries up to this index are known to be committed. Later ones may be committed too. */
  readonly commitIndex: Index;
  /** Entry 1, the first configuration. Null if the log begins later: then the snapshot has it. */
  readonly firstEntry: Entry | null;
  readonly segments: number;
  readonly batches: number;
  /** The length of the half-written tail that was truncated; 0 if there was none. */
  readonly tornBytes: number;
  /** A crash had interrupted the installation of `snapshot`, and recovery finished it. */
  readonly finishedInstall: boolean;
  /** The corruption that recovery removed from the log, which made the node a suspect; or null. */
  readonly corruption: RemovedCorruption | null;
}

/** Corruption that recovery removed from the log. */
export interface RemovedCorruption extends Corruption {
  /** The files that keep the removed data. */
  readonly kept: readonly string[];
}

/** Collects during a scan what the storage needs to append to the log and to read from it. */
export class FoundLog implements LogVisitor {
  readonly index: LogIndex;
  readonly segments = new SegmentTable();
  lastBatch: BatchHeader | null = null;
  private batches = 0;
  private commitIndex: Index = INDEX_ZERO;
  private firstEntry: Entry | null = null;
  private readonly levels = new LevelHistory();
  private configurations: ConfigurationPoint[] = [];
  private latestTimeMs = 0;
  private nextIndex: Index = index(1);
  private readonly log: LogOutline;

  /** @param log the part that has been scanned. */
  constructor(log: LogOutline, rowEveryBytes: number) {
    this.log = log;
    this.index = new LogIndex(rowEveryBytes);
  }

  segment(_file: string, header: SegmentHeader): void {
    const { lastIndex, lastTerm, segmentBytes, segmentId } = header;
    this.segments.enter(segmentId, { index: lastIndex, term: lastTerm }, segmentBytes);
    this.nextIndex = indexPlus(lastIndex, 1);
  }

  batch(_file: string, header: BatchHeader): void {
    this.batches++;
    this.lastBatch = header;
    if (header.commitIndex > this.commitIndex) this.commitIndex = header.commitIndex;
    this.index.batch(header, header.sequence, this.nextIndex);
    this.index.grew(batchExtent(header.bodyBytes));
  }

  entry(bytes: Uint8Array, at: number, length: number, entryIndex: Index): void {
    this.nextIndex = indexPlus(entryIndex, 1);
    if (bytes[at + 8] === EntryType.Command) {
      const timeMs = timeOf(bytes, at + ENTRY_HEADER_BYTES);
      if (timeMs > this.latestTimeMs) this.latestTimeMs = timeMs;
    } else if (bytes[at + 8] === EntryType.FeatureLevel) {
      this.levels.append(entryIndex, bytes.subarray(at + ENTRY_HEADER_BYTES, at + length));
    } else if (bytes[at + 8] === EntryType.Configuration) {
      const payload = bytes.slice(at + ENTRY_HEADER_BYTES, at + length);
      this.configurations.push({ from: entryIndex, payload });
    }
    if (entryIndex !== 1) return;
    const entry = decodeEntry(bytes.slice(at, at + length), 0, length, length);
    this.firstEntry = entry instanceof Entry ? entry : null;
  }

  truncation(_at: number, from: Index): void {
    const batch = this.lastBatch!;
    this.index.truncate(batch, batch.sequence, from);
    this.segments.truncate(from);
    this.levels.truncate(from);
    this.configurations = this.configurations.filter((point) => point.from < from);
    this.nextIndex = from;
    if (from === 1) this.firstEntry = null;
  }

  /** Entries up to here are in the log, and were known to be committed. */
  get committed(): Index {
    return index(Math.min(this.commitIndex, this.log.lastIndex));
  }

  summary(last: ScannedSegment, snapshots: KeptSnapshots): Recovered {
    const { end } = last;
    const { log, committed } = this;
    const snapshot = snapshots.good.at(-1)?.snapshot ?? null;
    return {
      base: log.base,
      snapshot,
      corruptSnapshots: snapshots.kept,
      hadWrongState: false,
      lastIndex: log.lastIndex,
      termRuns: log.termRuns,
      levelRises: this.levels.copy(),
      configurations: this.configurations,
      latestTimeMs: this.latestTimeMs,
      // S8: a snapshot contains committed entries only.
      commitIndex: snapshot !== null && snapshot.index > committed ? snapshot.index : committed,
      firstEntry: this.firstEntry,
      segments: this.segments.count,
      batches: this.batches,
      tornBytes: end.kind === 'torn' ? end.endOffset - end.offset : 0,
      finishedInstall: false,
      corruption: null,
    };
  }
}
