import { byteString, readU32, readU64 } from '../../../base/bytes/bytes.ts';
import { native } from '../../../base/bytes/native.ts';
import type { DurableChange } from '../../observer.ts';
import { DurableFiles } from './durable-files.ts';
import { LogModel } from './log-model.ts';
import { readSnapshotImage, type SnapshotImage, snapshotNames } from './snapshot-image.ts';

/** The contents of one hard-state slot. */
export interface SlotImage {
  readonly term: number;
  readonly votedFor: number;
  readonly sequence: number;
  readonly firstSegment: number;
}

const SLOTS = ['state.0', 'state.1'] as const;
const SECTOR = 512;
const SEGMENT_MAGIC = 'DKVSWAL1';
const SLOT_MAGIC = 'DKVSHARD';
const BATCH_MAGIC = 0x42564b44;
const TRUNCATION = 0x80;

/**
 * What a power cut at this moment would leave of a node's data directory in the worst case: only
 * what was synced.
 *
 * It follows the disk write by write and decodes the bytes itself, from the formats in
 * docs/internals/storage.md and the file headers in `src/storage/`. The storage's own decoder would
 * repeat its own mistakes. The log before a snapshot is taken from the ledger; that the snapshot
 * holds the matching state is checked separately (S21).
 */
export class DurableImage {
  private readonly ledger: LogModel;
  private readonly files = new DurableFiles();
  /** The entries in the log's files. */
  private readonly model = new LogModel();
  /** The log that a start would recover from the files and the newest snapshot. */
  private started = this.model;
  private isSettled = false;
  /** The entry before the first segment, and that segment's id. */
  private baseIndex = 0;
  private firstSegment = 1;
  /** By inode: the decoded snapshot file, or null if it isn't intact. */
  private readonly snapshots = new Map<number, SnapshotImage | null>();
  /** The inodes of the snapshot files, newest first. */
  private snapshotInodes: readonly number[] = [];
  private slots: readonly [SlotImage | null, SlotImage | null] = [null, null];
  private readonly slotInodes: [number, number] = [0, 0];
  // The position up to which the log has been read.
  private segmentId = 1;
  /** Cached file names by segment id. */
  private readonly segmentNames: string[] = [];
  private offset = 0;
  private sequence = 0;
  private headerCrc = 0;
  private salt = 0;
  /** The inodes of the segments read so far, to notice when a name points to another file. */
  private inodes: number[] = [];
  /** Whether bytes that were already decoded have changed, so that the next query must reread the whole
   *  log. */
  private isStale = false;

  /** @param ledger the committed entries. */
  constructor(ledger: LogModel) {
    this.ledger = ledger;
  }

  change(change: DurableChange): void {
    this.files.change(change);
    this.isSettled = false;
    this.snapshots.delete(change.inode);
    if (change.inode === this.slotInodes[0]) this.readSlot(0);
    else if (change.inode === this.slotInodes[1]) this.readSlot(1);
    const segment = this.inodes.indexOf(change.inode) + 1;
    if (segment === 0) this.advance();
    else if (segment < this.segmentId || this.touchesWhatWasRead(change)) this.isStale = true;
    else this.advance();
  }

  /** Whether a change affects bytes that were already decoded. The log only appends, so such a change
   *  means damage or a reused file. */
  private touchesWhatWasRead({ offset, file }: DurableChange): boolean {
    return offset < this.offset || file.length < this.offset;
  }

  directory(names: ReadonlyMap<string, number>): void {
    const { files } = this;
    files.directory(names);
    this.isSettled = false;
    this.snapshotInodes = snapshotNames(files.list()).map((name) => files.inodeOf(name));
    this.nameSlot(0);
    this.nameSlot(1);
    for (let id = this.firstSegment; id <= this.inodes.length; id++) {
      if (files.inodeOf(this.nameOfSegment(id)) !== this.inodes[id - 1]) this.isStale = true;
    }
    this.advance();
  }

  /**
   * The log that a start would recover: what the newest snapshot covers, and every complete batch
   * after it.
   */
  get log(): LogModel {
    if (this.isStale) this.reread();
    if (!this.isSettled) {
      this.isSettled = true;
      this.started = this.settle();
    }
    return this.started;
  }

  /** The newest intact snapshot, or null. */
  get snapshot(): SnapshotImage | null {
    for (const inode of this.snapshotInodes) {
      let snapshot = this.snapshots.get(inode);
      if (snapshot === undefined) {
        snapshot = readSnapshotImage(this.files.bytesOf(inode));
        this.snapshots.set(inode, snapshot);
      }
      if (snapshot !== null) return snapshot;
    }
    return null;
  }

  /**
   * Combines the log's files with the newest snapshot, as a start would. A log that starts after entry n
   * needs a snapshot that covers n. If the log lacks the snapshot's last entry, a crash interrupted the
   * installation of that snapshot, and a start completes it.
   */
  private settle(): LogModel {
    const { snapshot, model, baseIndex } = this;
    if (snapshot === null || snapshot.index < baseIndex) {
      return baseIndex === 0 ? model : new LogModel();
    }
    if (model.termAt(snapshot.index) === snapshot.term) return model;
    const reset = new LogModel();
    reset.becomeCopyOf(this.ledger, snapshot.index);
    return reset;
  }

  /**
   * Both hard-state slots; null for a damaged one. After a crash either may be the only one left.
   */
  get hardStates(): readonly (SlotImage | null)[] {
    return this.slots;
  }

  /** Looks up a slot's file again, because its name may now point to another file. */
  private nameSlot(i: 0 | 1): void {
    const inode = this.files.inodeOf(SLOTS[i]);
    if (inode === this.slotInodes[i]) return;
    this.slotInodes[i] = inode;
    this.readSlot(i);
  }

  private readSlot(i: 0 | 1): void {
    const bytes = this.files.read(SLOTS[i]);
    const [first, second] = this.slots;
    const slot = bytes === null ? null : decodeSlot(bytes);
    this.slots = i === 0 ? [slot, second] : [first, slot];
    this.followManifest();
  }

  /** Follows a change of the manifest: the log was compacted, or restarts in a later segment. */
  private followManifest(): void {
    const [first, second] = this.slots;
    const newer = (first?.sequence ?? 0) > (second?.sequence ?? 0) ? first : second;
    const firstSegment = newer?.firstSegment ?? 1;
    if (firstSegment === this.firstSegment) return;
    this.firstSegment = firstSegment;
    const bytes = this.files.read(this.nameOfSegment(firstSegment));
    if (firstSegment > this.segmentId || bytes === null || !isSegment(bytes)) this.isStale = true;
    else this.baseIndex = readU64(bytes, 48);
  }

  private reread(): void {
    this.isStale = false;
    this.isSettled = false;
    this.model.truncate(1);
    this.baseIndex = 0;
    this.enter(this.firstSegment);
    this.sequence = 0;
    this.headerCrc = 0;
    this.inodes = [];
    this.advance();
  }

  /** Reads whatever was added after the last known batch. */
  private advance(): void {
    if (this.isStale) return;
    for (;;) {
      const bytes = this.files.read(this.nameOfSegment(this.segmentId));
      if (bytes === null) return;
      if (this.offset === 0) {
        if (!this.enterSegment(bytes)) return;
      } else if (!this.readBatch(bytes)) {
        // The log continues in the next segment, if that exists and follows this batch.
        const next = this.files.read(this.nameOfSegment(this.segmentId + 1));
        if (next === null || !this.continuesIn(next)) return;
        this.enter(this.segmentId + 1);
      }
    }
  }

  private nameOfSegment(id: number): string {
    let name = this.segmentNames[id];
    if (name === undefined) {
      name = `wal-${String(id).padStart(10, '0')}`;
      this.segmentNames[id] = name;
    }
    return name;
  }

  private enter(segmentId: number): void {
    this.segmentId = segmentId;
    this.offset = 0;
  }

  private enterSegment(bytes: Uint8Array): boolean {
    const isFirst = this.segmentId === this.firstSegment;
    if (!isFirst && !this.continuesIn(bytes)) return false;
    if (isFirst && !this.beginsWith(bytes)) return false;
    const name = this.nameOfSegment(this.segmentId);
    this.inodes[this.segmentId - 1] = this.files.inodeOf(name);
    this.salt = native.crc32(bytes, 24, 40, 0);
    this.offset = SECTOR;
    return true;
  }

  /** Checks the header of the first segment, which names the entry before that segment. */
  private beginsWith(bytes: Uint8Array): boolean {
    if (!isSegment(bytes)) return false;
    const [index, term] = [readU64(bytes, 48), readU64(bytes, 56)];
    this.headerCrc = readU32(bytes, 12);
    this.sequence = readU64(bytes, 40) - 1;
    this.baseIndex = index;
    if (this.ledger.termAt(index) !== term) return false;
    this.model.becomeCopyOf(this.ledger, index);
    return true;
  }

  private continuesIn(bytes: Uint8Array): boolean {
    return (
      isSegment(bytes) &&
      readU32(bytes, 12) === this.headerCrc &&
      readU64(bytes, 40) === this.sequence + 1 &&
      readU64(bytes, 48) === this.model.lastIndex &&
      readU64(bytes, 56) === this.model.lastTerm
    );
  }

  private readBatch(bytes: Uint8Array): boolean {
    const at = this.offset;
    if (at + 64 > bytes.length || readU32(bytes, at) !== BATCH_MAGIC) return false;
    const bodyBytes = readU32(bytes, at + 40);
    const end = at + Math.ceil((64 + bodyBytes) / SECTOR) * SECTOR;
    const isWhole =
      end <= bytes.length &&
      readU64(bytes, at + 8) === this.segmentId &&
      readU64(bytes, at + 16) === at &&
      readU64(bytes, at + 24) === this.sequence + 1 &&
      readU32(bytes, at + 52) === this.headerCrc &&
      readU32(bytes, at + 60) === native.crc32(bytes, at, at + 60, this.salt) &&
      readU32(bytes, at + 56) === native.crc32(bytes, at + 64, end, 0);
    if (!isWhole) return false;
    this.readRecords(bytes, at + 64, readU32(bytes, at + 44));
    this.sequence++;
    this.headerCrc = readU32(bytes, at + 60);
    this.offset = end;
    return true;
  }

  private readRecords(bytes: Uint8Array, from: number, count: number): void {
    let at = from;
    for (let left = count; left > 0; left--) {
      const [term, index] = [readU64(bytes, at + 12), readU64(bytes, at + 20)];
      if (bytes[at + 8] === TRUNCATION) this.model.truncate(index);
      else if (index === this.model.lastIndex + 1) this.model.append(term, readU32(bytes, at));
      else
        throw new Error(`the durable log has entry ${index} after entry ${this.model.lastIndex}`);
      at += readU32(bytes, at + 4);
    }
  }
}

function isSegment(bytes: Uint8Array): boolean {
  return (
    bytes.length >= SECTOR &&
    byteString(bytes, 0, 8) === SEGMENT_MAGIC &&
    readU32(bytes, SECTOR - 4) === native.crc32(bytes, 0, SECTOR - 4, 0)
  );
}

function decodeSlot(bytes: Uint8Array): SlotImage | null {
  const isWhole =
    bytes.length === 4096 &&
    readU32(bytes, 0) === native.crc32(bytes, 4, bytes.length, 0) &&
    byteString(bytes, 4, 12) === SLOT_MAGIC;
  if (!isWhole) return null;
  // A hard-state slot has fixed fields, the length of the node's name, the name, and then term and vote.
  const nameBytes = bytes[96]! + 256 * bytes[97]!;
  const at = 98 + nameBytes;
  const [sequence, firstSegment] = [readU64(bytes, 16), readU64(bytes, 24)];
  return { term: readU64(bytes, at), votedFor: readU64(bytes, at + 8), sequence, firstSegment };
}
