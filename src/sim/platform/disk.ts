import { Arena } from '../../base/bytes/arena.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import { type Disk, type DiskDone, DiskError, type DiskFile } from '../../platform/disk.ts';
import type { DurableChange } from '../observer.ts';
import { SimFile } from './file.ts';
import { crashInode, Inode, overwritten, type PendingWrite } from './inode.ts';

export type DiskOperation = 'read' | 'write' | 'sync' | 'create' | 'rename' | 'remove';

/**
 * Thrown by synchronous calls after a simulated power cut. It isn't a DiskError, so the code under
 * test can't handle it and continue.
 */
export class PowerCut extends Error {
  override readonly name = 'PowerCut';
}

/** A listener that is notified when data on the disk becomes durable or is lost. */
export interface DiskWatch {
  durable(change: DurableChange): void;
  /** The durable names have changed. @param names a copy, which the listener may keep. */
  directory(names: ReadonlyMap<string, number>): void;
}

/** Decides which operations fail. */
export interface DiskFaults {
  /** The error code with which this operation fails; null if it succeeds. */
  errorOf(operation: DiskOperation, file: string): string | null;
  /** How many bytes a failed write has written. */
  partOf(length: number): number;
}

/** A write that a power cut may undo. */
export interface UnsyncedWrite {
  readonly path: string;
  readonly offset: number;
  readonly length: number;
}

/** A change of the directory that isn't synced yet. */
type NameChange =
  | { readonly kind: 'create'; readonly name: string; readonly inode: Inode }
  | { readonly kind: 'rename'; readonly from: string; readonly to: string; readonly inode: Inode }
  | { readonly kind: 'remove'; readonly name: string };

interface Fault {
  readonly operation: DiskOperation;
  readonly code: string;
  readonly file: string;
  /** How many matching operations succeed before the one that fails. */
  after: number;
}

/**
 * A data directory in memory, with a page cache. After a crash, any subset of the unsynced sectors
 * survives, and any subset of the unsynced changes of names.
 */
export class SimDisk implements Disk {
  /** A write that would make all files together longer than this fails with ENOSPC. */
  capacityBytes = Number.POSITIVE_INFINITY;
  /** Counts the writes that had no space. */
  timesFull = 0;
  /** Counts the operations that change something. */
  operations = 0;
  /** The power fails before the operation with this number. */
  cutPowerAt = Number.POSITIVE_INFINITY;
  /** Called once, by the first operation that the power cut prevents. */
  onPowerCut: () => void = () => {};
  faults: DiskFaults | null = null;
  /** The directory was moved away: open files still work, but no name leads to a file. */
  isMoved = false;

  private readonly later: (callback: () => void) => void;
  private readonly watch: DiskWatch | null;
  private inodes = 0;
  private names = new Map<string, Inode>();
  private durableNames = new Map<string, Inode>();
  private nameChanges: NameChange[] = [];
  private planned: Fault[] = [];
  private readonly copies = new Arena();
  /** A counter that grows with each crash and kill. Operations that began before one never call back. */
  private epoch = 0;

  /** @param later decides when an operation ends. */
  constructor(later: (callback: () => void) => void, watch: DiskWatch | null = null) {
    this.later = later;
    this.watch = watch;
  }

  list(): readonly string[] {
    this.throwIfCut();
    return [...this.names.keys()].sort();
  }

  open(name: string): DiskFile {
    this.throwIfCut();
    const inode = this.names.get(name);
    if (inode === undefined || this.isMoved) throw new DiskError('ENOENT', 'open', name);
    return new SimFile(this, name, inode);
  }

  create(name: string): DiskFile {
    this.change('create', name);
    if (this.isMoved) throw new DiskError('ENOENT', 'create', name);
    const existing = this.names.get(name);
    if (existing !== undefined) {
      // An existing file is emptied at once and durably, as on some file systems.
      existing.cached = EMPTY_BYTES;
      existing.durable = EMPTY_BYTES;
      existing.pending = [];
      existing.unwritten = [];
      this.tell(existing, 0, EMPTY_BYTES, 'sync');
      return new SimFile(this, name, existing);
    }
    const inode = new Inode(++this.inodes, name);
    this.names.set(name, inode);
    this.nameChanges.push({ kind: 'create', name, inode });
    return new SimFile(this, name, inode);
  }

  rename(from: string, to: string): void {
    this.change('rename', from);
    const inode = this.names.get(from);
    if (inode === undefined || this.isMoved) throw new DiskError('ENOENT', 'rename', from);
    const replaced = this.names.get(to);
    if (replaced !== undefined) replaced.path = '';
    this.names.delete(from);
    this.names.set(to, inode);
    inode.path = to;
    this.nameChanges.push({ kind: 'rename', from, to, inode });
  }

  remove(name: string): void {
    if (!this.removed(name)) throw new DiskError('ENOENT', 'remove', name);
  }

  removeIfThere(name: string): void {
    this.removed(name);
  }

  isGone(name: string): boolean {
    return this.isMoved || !this.names.has(name);
  }

  freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.usedBytes);
  }

  syncDirectorySync(): void {
    this.change('sync', '.');
    this.settleNames(this.nameChanges.length);
  }

  syncDirectory(done: DiskDone): void {
    const fault = this.begin('sync', '.');
    if (fault === 'cut') return;
    const covered = this.nameChanges.length;
    this.soon(() => {
      if (fault === null) this.settleNames(covered);
      done(fault);
    });
  }

  /** Fails the next operation of this kind, on this file or on any file. */
  failNext(operation: DiskOperation, code: string, file = ''): void {
    this.planned.push({ operation, code, file, after: 0 });
  }

  /** Like `failNext`, but only after this many successful operations of the same kind. */
  failLater(operation: DiskOperation, code: string, after: number): void {
    this.planned.push({ operation, code, file: '', after });
  }

  /** Whether a failure from `failNext` or `failLater` is still to come. */
  get hasPlannedFailure(): boolean {
    return this.planned.length > 0;
  }

  /** Whether there are unsynced writes, which a power cut could tear. */
  get hasUnsynced(): boolean {
    for (const { pending } of this.names.values()) if (pending.length > 0) return true;
    return false;
  }

  /** The first unsynced write to a file for which `isWanted` holds; null if there is none. */
  firstUnsynced(isWanted: (name: string) => boolean): UnsyncedWrite | null {
    for (const [path, { pending }] of this.names) {
      if (pending.length === 0 || !isWanted(path)) continue;
      const [{ offset, bytes }] = pending as [PendingWrite];
      return { path, offset, length: bytes.length };
    }
    return null;
  }

  /** The length of the longest unsynced write to a file for which `isWanted` holds; 0 if there is
   *  none. */
  longestUnsynced(isWanted: (name: string) => boolean): number {
    let longest = 0;
    for (const [name, { pending }] of this.names) {
      if (pending.length === 0 || !isWanted(name)) continue;
      for (const { bytes } of pending) longest = Math.max(longest, bytes.length);
    }
    return longest;
  }

  /**
   * A power cut: keeps durable data and a random part of the rest. Open files are closed, and
   * operations in flight never call back.
   */
  crash(prng: Prng): void {
    const survived = this.nameChanges.filter(() => prng.chance(0.5));
    const inodes = new Set([...this.durableNames.values(), ...survived.flatMap(inodeOf)]);
    applyNames(this.durableNames, survived);
    this.nameChanges = [];
    for (const inode of inodes) {
      crashInode(inode, prng, (offset, bytes) => this.tell(inode, offset, bytes, 'crash'));
    }
    this.stop();
    this.names = new Map(this.durableNames);
    for (const [name, inode] of this.names) inode.path = name;
    this.tellNames();
  }

  /** The files that a power cut might leave now. This disk goes on unharmed. */
  imageAfterCrash(prng: Prng): Map<string, Uint8Array> {
    const names = new Map(this.durableNames);
    applyNames(
      names,
      this.nameChanges.filter(() => prng.chance(0.5)),
    );
    const image = new Map<string, Uint8Array>();
    for (const [name, { durable, pending }] of names) {
      const copy = Object.assign(new Inode(0, name), { durable, pending });
      crashInode(copy, prng, () => {});
      image.set(name, copy.cached);
    }
    return image;
  }

  /** Replaces these bytes, both on the disk and in the page cache. */
  damage(name: string, offset: number, bytes: Uint8Array): void {
    const inode = this.names.get(name);
    if (inode === undefined) throw new DiskError('ENOENT', 'write', name);
    inode.durable = overwritten(inode.durable, offset, bytes);
    inode.cached = overwritten(inode.cached, offset, bytes);
    this.tell(inode, offset, bytes, 'damage');
  }

  /** Replaces all files with these, durably. */
  replace(image: ReadonlyMap<string, Uint8Array>): void {
    this.stop();
    this.names = new Map();
    this.durableNames = new Map();
    this.nameChanges = [];
    for (const [name, bytes] of image) {
      const inode = new Inode(++this.inodes, name);
      inode.cached = bytes.slice();
      inode.durable = bytes.slice();
      this.names.set(name, inode);
      this.durableNames.set(name, inode);
      this.tell(inode, 0, inode.durable, 'damage');
    }
    this.tellNames();
  }

  /** What a crash would leave of a file in the worst case; null if the file would be gone. */
  durableFile(name: string): Uint8Array | null {
    return this.durableNames.get(name)?.durable ?? null;
  }

  /** The length of all files together. */
  get usedBytes(): number {
    let bytes = 0;
    for (const inode of this.names.values()) bytes += inode.cached.length;
    return bytes;
  }

  /** The files by name, as reads see them. */
  get files(): ReadonlyMap<string, { readonly size: number }> {
    return this.names;
  }

  /** SIGKILL: the process is gone, but the page cache stays. */
  kill(): void {
    this.stop();
  }

  /** A copy of all files, as reads see them. */
  image(): Map<string, Uint8Array> {
    return new Map([...this.names].map(([name, inode]) => [name, inode.cached.slice()]));
  }

  /** Creates a disk with exactly these files, all durable. */
  static of(
    image: ReadonlyMap<string, Uint8Array>,
    later: (callback: () => void) => void,
  ): SimDisk {
    const disk = new SimDisk(later);
    disk.replace(image);
    return disk;
  }

  /** @internal Counts a synchronous operation, and throws if it is to fail. */
  change(operation: DiskOperation, file: string): void {
    this.count();
    this.throwIfCut();
    const error = this.dueFault(operation, file);
    if (error !== null) throw error;
  }

  /** @internal The error with which a read fails; null if it succeeds. */
  failRead(file: string): DiskError | null {
    return this.dueFault('read', file);
  }

  /** @internal Counts an asynchronous operation. @returns its error, or 'cut' if a power cut ends it. */
  begin(operation: DiskOperation, file: string): DiskError | 'cut' | null {
    this.count();
    return this.isCut ? 'cut' : this.dueFault(operation, file);
  }

  /**
   * @internal Copies written bytes into shared memory blocks, because most copies are small and
   *   short-lived.
   */
  copyOf(bytes: Uint8Array): Uint8Array {
    const copy = this.copies.take(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** @internal */
  soon(callback: () => void): void {
    const { epoch } = this;
    this.later(() => {
      if (this.epoch === epoch && !this.isCut) callback();
    });
  }

  /** @internal */
  throwIfCut(): void {
    if (this.isCut) throw new PowerCut();
  }

  /** @internal How many of these additional bytes fit. */
  roomFor(more: number): number {
    if (more <= 0 || this.capacityBytes === Number.POSITIVE_INFINITY) return more;
    const room = Math.max(0, Math.min(more, this.capacityBytes - this.usedBytes));
    if (room < more) this.timesFull++;
    return room;
  }

  /** @internal */
  tell(inode: Inode, offset: number, bytes: Uint8Array, cause: DurableChange['cause']): void {
    if (this.watch === null) return;
    const { number, path, durable } = inode;
    this.watch.durable({ inode: number, path, offset, bytes, file: durable, cause });
  }

  /**
   * Removes a file. This counts as an operation even if the file is missing.
   * @returns whether it existed.
   */
  private removed(name: string): boolean {
    this.change('remove', name);
    const inode = this.names.get(name);
    if (inode === undefined) return false;
    this.names.delete(name);
    inode.path = '';
    this.nameChanges.push({ kind: 'remove', name });
    return true;
  }

  private settleNames(count: number): void {
    if (count === 0) return;
    applyNames(this.durableNames, this.nameChanges.splice(0, count));
    this.tellNames();
  }

  private tellNames(): void {
    if (this.watch === null) return;
    const names = new Map<string, number>();
    for (const [name, { number }] of this.durableNames) names.set(name, number);
    this.watch.directory(names);
  }

  private count(): void {
    this.operations++;
    if (this.operations === this.cutPowerAt) this.onPowerCut();
  }

  private get isCut(): boolean {
    return this.operations >= this.cutPowerAt;
  }

  private stop(): void {
    this.epoch++;
    this.cutPowerAt = Number.POSITIVE_INFINITY;
    this.planned = [];
  }

  private dueFault(operation: DiskOperation, file: string): DiskError | null {
    const { planned, faults } = this;
    const at = planned.length === 0 ? -1 : plannedFor(planned, operation, file);
    if (at < 0) {
      const code = faults === null ? null : faults.errorOf(operation, file);
      return code === null ? null : new DiskError(code, operation, file, 'injected');
    }
    if (planned[at]!.after-- > 0) return null;
    const [fault] = planned.splice(at, 1);
    return new DiskError(fault!.code, operation, file, 'injected');
  }
}

/** Finds the planned fault for an operation. It is a separate function for speed, so that its closure is
 *  created only if faults are planned. */
function plannedFor(planned: readonly Fault[], operation: DiskOperation, file: string): number {
  return planned.findIndex(
    (fault) => fault.operation === operation && (fault.file === '' || fault.file === file),
  );
}

function inodeOf(change: NameChange): Inode[] {
  return change.kind === 'remove' ? [] : [change.inode];
}

function applyNames(names: Map<string, Inode>, changes: readonly NameChange[]): void {
  for (const change of changes) {
    switch (change.kind) {
      case 'create':
        names.set(change.name, change.inode);
        break;
      case 'rename':
        if (names.get(change.from) === change.inode) names.delete(change.from);
        names.set(change.to, change.inode);
        break;
      case 'remove':
        names.delete(change.name);
        break;
    }
  }
}
