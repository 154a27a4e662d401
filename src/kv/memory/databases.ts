import type { Savepoint } from '../savepoint.ts';
import type { CellUndo, UndoStart } from './cell-undo.ts';
import { Commons } from './commons.ts';
import type { HashKey } from './half-sip-hash.ts';
import { Keyspace } from './keyspace.ts';
import { PENDING_BYTES_MAX } from './pending-hashes.ts';

/**
 * The keyspaces of all databases. A keyspace is created when it is first used, and joins a savepoint when
 * it is first used within it. So unused databases cost nothing.
 *
 * Even a read creates a keyspace, so nodes differ in which empty ones they have. No result may depend on
 * that.
 */
export class Databases {
  readonly commons = new Commons();
  /** The existing keyspaces, in the order of their databases. A new one replaces the array. */
  all: readonly Keyspace[] = [];
  /** The innermost open savepoint. */
  innermost: DatabasesUndo | null = null;
  private readonly hashKey: HashKey;
  private readonly byNumber: (Keyspace | undefined)[] = [];
  private isOrderPostponed = false;

  constructor(hashKey: HashKey) {
    this.hashKey = hashKey;
  }

  /** The keyspace of a database. All open savepoints cover it from now on. */
  open(database: number): Keyspace {
    const keyspace = this.byNumber[database] ?? this.create(database);
    this.innermost?.cover(keyspace);
    return keyspace;
  }

  /** The value of the key with this serial, even if it has expired. It counts no work. */
  readonly lender = (database: number, serial: number): Uint8Array | null => {
    const [item] = this.byNumber[database]?.createdBefore(serial + 1) ?? [];
    return item?.serial === serial ? item.valueBytes : null;
  };

  private create(database: number): Keyspace {
    const keyspace = new Keyspace(this.hashKey, this.commons, database);
    if (this.isOrderPostponed) keyspace.postponeOrder();
    this.byNumber[database] = keyspace;
    this.all = this.byNumber.filter((one) => one !== undefined);
    return keyspace;
  }

  // These are the stats of `Keyspace`, for all databases together.

  get size(): number {
    return this.all.reduce((sum, { size }) => sum + size, 0);
  }

  get storedSize(): number {
    return this.all.reduce((sum, { storedSize }) => sum + storedSize, 0);
  }

  get digest(): number {
    return this.all.reduce((sum, { digest }) => (sum + digest) | 0, 0);
  }

  get dataBytes(): number {
    const { all } = this;
    let bytes = 0;
    for (let i = 0; i < all.length; i++) bytes += all[i]!.dataBytes;
    return bytes;
  }

  get memoryBytes(): number {
    return this.all.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  get gapBytes(): number {
    return this.all.reduce((sum, { gapBytes }) => sum + gapBytes, 0);
  }

  /** The keyspace with the earliest expiry time of a key or field; among equal ones, the first. */
  get nextToExpire(): Keyspace {
    const { all } = this;
    let next = all[0]!;
    for (let i = 1; i < all.length; i++)
      if (all[i]!.earliestExpiryMs < next.earliestExpiryMs) next = all[i]!;
    return next;
  }

  /** Opens a savepoint. It covers `current`, and every keyspace that is opened before it ends. */
  savepoint(current: Keyspace, start: UndoStart): Required<Savepoint> {
    this.innermost = new DatabasesUndo(this, current, start);
    return this.innermost;
  }

  /** `CellUndo.bytes` of the innermost savepoint. */
  get undoBytes(): number {
    return this.innermost?.undos.reduce((sum, { bytes }) => sum + bytes, 0) ?? 0;
  }

  /** `CellUndo.heapBytes` of all savepoints. */
  get undoHeapBytes(): number {
    const { all } = this;
    let bytes = 0;
    for (let i = 0; i < all.length; i++) bytes += all[i]!.undo?.heapBytes ?? 0;
    return bytes;
  }

  /** Deletes the keys of all other databases. */
  clearExcept(kept: Keyspace): void {
    for (const { database, storedSize } of this.all)
      if (database !== kept.database && storedSize > 0) this.open(database).clear();
  }

  postponeOrder(): void {
    this.isOrderPostponed = true;
    for (const keyspace of this.all) keyspace.postponeOrder();
  }

  arrange(workMax: number): boolean {
    this.isOrderPostponed = false;
    return this.all.some((keyspace) => keyspace.arrange(workMax));
  }

  get hasPendingHashes(): boolean {
    return this.all.some(({ pending }) => pending.count > 0);
  }

  /** Computes the oldest pending hashes, until one is left or `PENDING_BYTES_MAX` holds. */
  limitPendingHashes(): void {
    const { all } = this;
    let bytes = 0;
    for (let i = 0; i < all.length; i++) bytes += all[i]!.pending.bytes;
    if (bytes <= PENDING_BYTES_MAX) return;
    const { work } = this.commons.treeContext;
    for (const keyspace of all) {
      const { pending } = keyspace;
      while (bytes > PENDING_BYTES_MAX && pending.count > (pending.bytes < bytes ? 0 : 1)) {
        const before = pending.bytes;
        keyspace.hashOldest();
        bytes -= before - pending.bytes;
        work.keepAlive((before - pending.bytes) / work.costs.bytesPerUnit);
      }
    }
  }

  keepPace(): void {
    const { all } = this;
    for (let i = 0; i < all.length; i++) all[i]!.keepPace();
  }
}

/** One savepoint, with a `CellUndo` for each keyspace that was used within it. */
class DatabasesUndo implements Savepoint {
  readonly undos: CellUndo[];
  private readonly start: UndoStart;
  /** The databases of `undos`: one bit for each. */
  private covered: number;
  private readonly databases: Databases;
  private readonly outer: DatabasesUndo | null;
  private readonly retiredBytes: number;

  constructor(databases: Databases, current: Keyspace, start: UndoStart) {
    this.start = start;
    this.undos = [current.savepoint(start)];
    this.covered = 1 << current.database;
    this.databases = databases;
    this.outer = databases.innermost;
    this.retiredBytes = databases.commons.treeContext.retiredBytes;
  }

  /** Adds a keyspace, also to the outer savepoints. It hasn't changed since those that lack it began. */
  cover(keyspace: Keyspace): void {
    const bit = 1 << keyspace.database;
    if ((this.covered & bit) !== 0) return;
    this.outer?.cover(keyspace);
    this.covered |= bit;
    this.undos.push(keyspace.savepoint(this.start));
  }

  commit(): void {
    this.databases.innermost = this.outer;
    for (const undo of this.undos) undo.commit();
  }

  rollBack(): void {
    this.databases.innermost = this.outer;
    for (const undo of this.undos) undo.rollBack();
    // The state again uses everything that the changes and their rollback have counted as removed.
    this.databases.commons.treeContext.retiredBytes = this.retiredBytes;
  }
}
