import { loadAtOnce } from '../../base/loading.ts';
import { decodeEntry, Entry, type EntryDefect } from '../../base/log/entry.ts';
import type { Index, Term } from '../../base/log/ids.ts';
import type { Disk } from '../../platform/disk.ts';
import type { BatchHeader } from '../log/batch.ts';
import { LogOutline } from '../log/log-outline.ts';
import { type SegmentHeader, segmentName } from '../log/segment.ts';
import { type Snapshot, snapshotIndexOf, snapshotName } from '../snapshot/snapshot-file.ts';
import { readSnapshotSync } from '../snapshot/snapshot-reader.ts';
import { SLOT_NAMES, type StateImage } from '../state/hard-state.ts';
import { readSlot, readSlots, type SlotRead } from '../state/hard-state-files.ts';
import { type Corruption, isCorruption } from './corruption.ts';
import {
  compareWithLog,
  type FoundSnapshots,
  findSnapshots,
  type SnapshotSink,
} from './found-snapshots.ts';
import { LogScanner, type LogVisitor, manifestOf } from './log-scanner.ts';
import { classifyGap, findUnfit } from './recovery.ts';
import { isRefusal, type Refusal } from './refusal.ts';

/** One finding of `inspect` about a data directory. */
export type InspectItem =
  | { readonly kind: 'slot'; readonly file: string; readonly slot: SlotRead }
  | { readonly kind: 'snapshot'; readonly file: string; readonly snapshot: Snapshot }
  /** A corrupt snapshot. A start renames it, and uses the previous snapshot and the log, or the data of
   *  other members. */
  | { readonly kind: 'bad-snapshot'; readonly file: string; readonly what: string }
  | { readonly kind: 'segment'; readonly file: string; readonly header: SegmentHeader }
  | { readonly kind: 'batch'; readonly file: string; readonly header: BatchHeader }
  | { readonly kind: 'entry'; readonly file: string; readonly offset: number; entry: Entry }
  | { readonly kind: 'bad-entry'; readonly file: string; readonly offset: number; why: EntryDefect }
  | { readonly kind: 'truncation'; readonly file: string; readonly offset: number; from: Index }
  /** A half-written tail of the log. A start would truncate [offset, offset + bytes). */
  | {
      readonly kind: 'torn';
      readonly file: string;
      readonly offset: number;
      bytes: number;
      what: string;
    }
  /** A crash interrupted the installation of a snapshot. A start would finish it, and the log would
   *  continue after this entry. */
  | { readonly kind: 'install'; readonly file: string; readonly index: Index; readonly term: Term }
  /** Corruption in the log. A start would keep a copy, truncate the log here, and make the node a
   *  suspect. */
  | { readonly kind: 'corrupt'; readonly corruption: Corruption }
  /** A reason why a node would refuse to start with this directory. */
  | { readonly kind: 'refusal'; readonly refusal: Refusal }
  | { readonly kind: 'end'; readonly file: string; readonly offset: number; lastIndex: Index };

/**
 * Reads a data directory in the order of recovery, with the same checks, and changes nothing. The last
 * item is `end`, `corrupt` or `refusal`.
 * @param sink checks the contents of snapshots; null: only their checksums count
 * @throws DiskError
 */
export function* inspect(disk: Disk, sink: SnapshotSink | null = null): Generator<InspectItem> {
  for (const file of SLOT_NAMES) yield { kind: 'slot', file, slot: readSlot(disk, file) };
  const slots = readSlots(disk);
  if (isRefusal(slots)) return yield { kind: 'refusal', refusal: slots };
  const { image } = slots;
  const unfit = findUnfit(disk, image);
  const snapshots = loadAtOnce(findSnapshots(disk, image.state, sink));
  if (isRefusal(snapshots)) return yield { kind: 'refusal', refusal: unfit ?? snapshots };
  yield* snapshotItems(disk, snapshots, sink);
  const found = new Items();
  const log = new LogOutline();
  const scanner = new LogScanner(disk, manifestOf(image), log, found);
  for (let id = image.firstSegment; id <= image.lastSegment; id++) {
    const segment = scanner.scan(id);
    yield* found.take();
    if (isRefusal(segment)) return yield { kind: 'refusal', refusal: segment };
    if (isCorruption(segment)) {
      if (unfit === null || unfit.kind === 'contradicted')
        yield { kind: 'corrupt', corruption: segment };
      if (unfit !== null) yield { kind: 'refusal', refusal: unfit };
      return;
    }
    const { end } = segment;
    const file = segmentName(id);
    if (end.kind === 'torn') {
      const bytes = end.endOffset - end.offset;
      yield { kind: 'torn', file, offset: end.offset, bytes, what: end.what };
    }
    if (id === image.lastSegment) {
      if (unfit !== null) return yield { kind: 'refusal', refusal: unfit };
      yield* conclusion(image, log, snapshots, file, end.offset);
    }
  }
}

/** Reads all snapshots completely; a start does that only with the newest. */
function* snapshotItems(
  disk: Disk,
  snapshots: FoundSnapshots,
  sink: SnapshotSink | null,
): Generator<InspectItem> {
  for (const file of disk.list()) {
    if (snapshotIndexOf(file) === 0) continue;
    const bad = snapshots.corrupt.find((corrupt) => corrupt.file === file);
    const read = bad?.what ?? readSnapshotSync(disk, file, sink?.begin());
    const what = typeof read === 'string' ? read : 'snapshot' in read ? sink?.defect() : null;
    if (typeof what === 'string') yield { kind: 'bad-snapshot', file, what };
    else if (typeof read === 'object' && 'snapshot' in read)
      yield { kind: 'snapshot', file, snapshot: read.snapshot };
  }
}

/** Compares the log with the snapshots, as `recover` does. */
function* conclusion(
  image: StateImage,
  log: LogOutline,
  snapshots: FoundSnapshots,
  file: string,
  offset: number,
): Generator<InspectItem> {
  const fit = compareWithLog(log, snapshots);
  if (fit === 'gap') {
    const verdict = classifyGap(image, log, snapshots);
    if (isRefusal(verdict)) yield { kind: 'refusal', refusal: verdict };
    else yield { kind: 'corrupt', corruption: verdict };
    return;
  }
  let { lastIndex } = log;
  if (fit === 'unfinished') {
    const { index, term } = snapshots.good.at(-1)!.snapshot;
    yield { kind: 'install', file: snapshotName(index), index, term };
    lastIndex = index;
  }
  yield { kind: 'end', file, offset, lastIndex };
}

/** Collects the items of one segment. */
class Items implements LogVisitor {
  private items: InspectItem[] = [];
  private file = '';

  take(): InspectItem[] {
    const { items } = this;
    this.items = [];
    return items;
  }

  segment(file: string, header: SegmentHeader): void {
    this.file = file;
    this.items.push({ kind: 'segment', file, header });
  }

  batch(file: string, header: BatchHeader): void {
    this.items.push({ kind: 'batch', file, header });
  }

  entry(bytes: Uint8Array, at: number, length: number): void {
    const { file } = this;
    const entry = decodeEntry(bytes.slice(at, at + length), 0, length, length);
    if (entry instanceof Entry) this.items.push({ kind: 'entry', file, offset: at, entry });
    else this.items.push({ kind: 'bad-entry', file, offset: at, why: entry });
  }

  truncation(at: number, from: Index): void {
    this.items.push({ kind: 'truncation', file: this.file, offset: at, from });
  }
}
