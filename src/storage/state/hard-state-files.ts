import { assert } from '../../base/assert.ts';
import { bytesEqual } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, incarnation } from '../../base/log/ids.ts';
import { withStart } from '../../base/log/start-history.ts';
import {
  type Disk,
  type DiskDone,
  DiskError,
  type DiskFile,
  openIfThere,
} from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import type { LogPosition } from '../log/segment.ts';
import { type Refusal, refusal, UNFINISHED_RESTORE_REMEDY } from '../recovery/refusal.ts';
import { replaceFile } from '../replace-file.ts';
import {
  decodeSlot,
  encodeSlot,
  type ImageChanges,
  NEXT_SLOT_NAME,
  SLOT_BYTES,
  SLOT_NAMES,
  type SlotDefect,
  type StateImage,
} from './hard-state.ts';
import { RESTORED_MARK } from './restored-mark.ts';

/** The result of reading both slots (copies) of the hard state: the newer intact one. */
export interface SlotsRead {
  readonly image: StateImage;
  /** Which slot holds `image`. */
  readonly winner: 0 | 1;
}

/**
 * Reads both slots and returns the newer intact one. Changes nothing.
 * @throws DiskError
 */
export function readSlots(disk: Disk): SlotsRead | Refusal {
  const [first, second] = SLOT_NAMES.map((name) => readSlot(disk, name));
  if (first === 'version' || second === 'version') {
    const name = SLOT_NAMES[first === 'version' ? 0 : 1];
    return refusal('version', name, 0, 'the hard state has an unknown format version');
  }
  if (typeof first === 'object' && typeof second === 'object') return choose(first, second);
  if (typeof first === 'object') return { image: first, winner: 0 };
  if (typeof second === 'object') return { image: second, winner: 1 };
  if (first === 'missing' && second === 'missing') {
    const missing = refusal('missing', SLOT_NAMES[0], 0, 'the hard state is missing');
    if (disk.list().includes(RESTORED_MARK))
      return { ...missing, remedy: UNFINISHED_RESTORE_REMEDY };
    if (disk.list().some((name) => name.startsWith('wal-'))) return missing;
    const other = disk.list()[0] ?? 'nothing';
    return refusal('not-empty', other, 0, 'this is not a data directory, and it is not empty');
  }
  const what = `both slots of the hard state are corrupt (${first}, ${second}): term and vote are lost`;
  return refusal('state', SLOT_NAMES[0], 0, what);
}

/** The contents of a slot, or why they can't be used. */
export type SlotRead = StateImage | SlotDefect | 'missing' | 'unreadable';

export function readSlot(disk: Disk, name: string): SlotRead {
  const file = openIfThere(disk, name);
  if (file === null) return 'missing';
  try {
    return decodeSlot(file.readSync(0, SLOT_BYTES + 1));
  } catch (error) {
    // An unreadable slot counts as corrupt: the other one is used.
    if (error instanceof DiskError && error.code === 'EIO') return 'unreadable';
    throw error;
  } finally {
    file.close();
  }
}

/** Writes a slot durably. A file of the right size is overwritten, which works on a full disk. */
function writeSlot(disk: Disk, name: string, slot: Uint8Array): void {
  const file = openIfThere(disk, name);
  if (file?.size() === SLOT_BYTES) {
    file.writeSync(0, slot);
    file.syncSync();
    file.close();
    disk.syncDirectorySync();
    return;
  }
  if (file !== null) {
    file.close();
    // Emptying the corrupt file frees the space for the new one.
    disk.create(name).close();
  }
  replaceFile(disk, name, slot, NEXT_SLOT_NAME);
}

function choose(first: StateImage, second: StateImage): SlotsRead | Refusal {
  if (!bytesEqual(first.state.directoryId, second.state.directoryId)) {
    return refusal('state', SLOT_NAMES[1], 0, 'the slots belong to different directories');
  }
  if (first.sequence === second.sequence && !bytesEqual(encodeSlot(first), encodeSlot(second))) {
    return refusal('state', SLOT_NAMES[1], 0, 'the slots have the same sequence but differ');
  }
  const winner = second.sequence > first.sequence ? 1 : 0;
  return { image: winner === 0 ? first : second, winner };
}

/**
 * Writes the hard state to one slot, syncs it, and then does the same with the other. So at least one
 * slot is always intact, and after an update either of them is enough.
 */
export class StateFiles {
  /** The durable contents of both slots. */
  image: StateImage;
  /** How many slots `save` and `saveMark` have synced. */
  syncs = 0;
  private readonly files: readonly [DiskFile, DiskFile];
  /** What is being written: nothing, only a new mark, or changes that others wait for. */
  private writing: 'nothing' | 'mark' | 'changes' = 'nothing';
  /** Starts the `save` that was called while a mark was being written. */
  private next: (() => void) | null = null;

  private constructor(files: readonly [DiskFile, DiskFile], image: StateImage) {
    this.files = files;
    this.image = image;
  }

  /**
   * Writes the newer slot's contents to both slot files, and opens them. The newer slot's file is synced
   * first: it may have been read from the page cache without ever having been synced, and until it is
   * durable, the other slot may be the only intact one. Its name is synced too.
   * @throws DiskError
   */
  static settle(disk: Disk, read: SlotsRead): StateFiles {
    const slot = encodeSlot(read.image);
    const names = read.winner === 0 ? SLOT_NAMES : [SLOT_NAMES[1], SLOT_NAMES[0]];
    for (const name of names) writeSlot(disk, name, slot);
    return new StateFiles([disk.open(SLOT_NAMES[0]), disk.open(SLOT_NAMES[1])], read.image);
  }

  /** Records this start durably, before other members learn of it. @throws DiskError */
  countStart(startId: Uint8Array, mark: LogPosition): void {
    const { image } = this;
    const { incarnation: starts, startHistory } = image.state;
    const history = withStart(startHistory, startId);
    const state = {
      ...image.state,
      incarnation: incarnation(starts + 1),
      startHistory: history,
      // Recovery has already moved the distrusted snapshots aside.
      distrustedFrom: INDEX_ZERO,
    };
    this.saveSync({ mark, state });
  }

  /**
   * Saves the changes durably and synchronously.
   * @throws DiskError
   */
  saveSync(changes: ImageChanges): void {
    const image = this.nextImage(changes);
    const slot = encodeSlot(image);
    for (const file of this.files) {
      file.writeSync(0, slot);
      file.syncSync();
    }
    this.image = image;
  }

  /** Saves the changes durably. It must not be called again before `done`. */
  save(changes: ImageChanges, done: DiskDone): void {
    if (this.writing === 'mark') this.next = () => this.write('changes', changes, done);
    else this.write('changes', changes, done);
  }

  get isWriting(): boolean {
    return this.writing !== 'nothing';
  }

  /** Saves a new mark, while nothing else is being written. It promises nothing, so it gives way to a
   *  `save` as soon as its current sync ends. */
  saveMark(mark: LogPosition, done: DiskDone): void {
    this.write('mark', { mark }, done);
  }

  private write(what: 'mark' | 'changes', changes: ImageChanges, done: DiskDone): void {
    assert(this.writing === 'nothing', () => 'two writes of the hard state at once');
    this.writing = what;
    const image = this.nextImage(changes);
    const slot = encodeSlot(image);
    const writeTo = (file: DiskFile, then: () => void) =>
      step(done, () => {
        this.syncs++;
        file.writeSync(0, slot);
        file.sync((error) => (error === null ? then() : done(error)));
      });
    const saved = () => {
      const { next } = this;
      this.image = image;
      this.writing = 'nothing';
      this.next = null;
      next?.();
      done(null);
    };
    const [first, second] = this.files;
    writeTo(first, () => (this.next === null ? writeTo(second, saved) : saved()));
  }

  close(): void {
    for (const file of this.files) file.close();
  }

  private nextImage(changes: ImageChanges): StateImage {
    return { ...this.image, ...changes, sequence: this.image.sequence + 1 };
  }
}
