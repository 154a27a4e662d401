import { EMPTY_BYTES } from '../base/bytes/bytes.ts';
import type { StateLimits } from '../base/limits.ts';
import type { Revision } from '../base/log/ids.ts';
import type { EventPublisher } from './changes/event-publisher.ts';
import { DEL, EXPIRE, FLUSHALL, FLUSHDB } from './changes/history.ts';
import type { TypedValue } from './changes/key-change.ts';
import { groupOf } from './changes/key-events.ts';
import type { KeyWriter } from './changes/key-writer.ts';
import { borrowedBlock } from './collections/block.ts';
import { type Stored, SUMMARY_BYTES, summaryOf } from './collections/stored.ts';
import type { TreeContext } from './collections/tree-context.ts';
import { typeName, ValueType } from './collections/value-type.ts';
import type { CommandEntry, EntryScope } from './entry-scope.ts';
import { NO_EXPIRY } from './memory/cells.ts';
import type { Keyspace } from './memory/keyspace.ts';
import type { KeptItem } from './memory/keyspace-parts.ts';
import type { ValueEdit } from './memory/value-edit.ts';
import type { ClusterState, ReplicatedState } from './replicated-state.ts';
import type { Rules } from './rules.ts';
import type { ScriptEngine } from './scripts/script-call.ts';
import type { Work } from './work.ts';

/** What commands may do with the keyspace directly. Changes go through `CommandContext`. */
export type KeyspaceReader = Pick<
  Keyspace,
  | 'index'
  | 'size'
  | 'storedSize'
  | 'storedItem'
  | 'keysCreated'
  | 'has'
  | 'get'
  | 'value'
  | 'typeOf'
  | 'hasDueField'
  | 'hasCollections'
  | 'isDue'
  | 'keysFrom'
  | 'itemsWithPrefix'
  | 'createdBefore'
  | 'itemAt'
>;

/** A collection that a command has changed, and now stores. */
interface Collection {
  readonly count: number;
  readonly stored: Stored;
}

export interface ElementCount {
  readonly type: ValueType;
  readonly count: number;
}

/**
 * All that a command gets. It reads `keyspace` and writes with the methods below; few commands also need
 * `events`, `entry` or `cluster`. The context has no state of its own, and no field can be assigned.
 *
 * From its expiry time on, a key doesn't exist for any command. It is removed soon after (remove-due.ts),
 * or by the next write to it.
 */
export class CommandContext {
  readonly events: Omit<EventPublisher, 'notifyChange'>;
  readonly entry: CommandEntry;
  readonly cluster: ClusterState;
  readonly work: Work;
  readonly limits: StateLimits;
  // The whole of `cluster` and `entry`.
  private readonly state: ReplicatedState;
  private readonly scope: EntryScope;
  private readonly writer: KeyWriter;
  private readonly newScriptEngine: (state: CommandContext) => ScriptEngine;
  /** The engine that runs Lua scripts; null until the first script needs it. */
  private engine: ScriptEngine | null = null;

  constructor(
    state: ReplicatedState,
    entry: EntryScope,
    writer: KeyWriter,
    newScriptEngine: (state: CommandContext) => ScriptEngine,
  ) {
    this.events = writer.events;
    this.entry = entry;
    this.cluster = state;
    this.work = state.work;
    this.limits = state.limits;
    this.state = state;
    this.scope = entry;
    this.writer = writer;
    this.newScriptEngine = newScriptEngine;
  }

  /** The rules of the cluster's feature level. */
  get rules(): Rules {
    return this.state.rules;
  }

  /** The log's clock, in ms since 1970. It decides which keys have expired. */
  get clockMs(): number {
    return this.state.clockMs;
  }

  /** Like `clockMs`, but for a read that bypasses the log, its own time if that is later. */
  get timeMs(): number {
    return this.scope.timeMs;
  }

  /** Runs scripts on this state. */
  get scriptEngine(): ScriptEngine {
    this.engine ??= this.newScriptEngine(this);
    return this.engine;
  }

  // Costs.

  /** Adds an estimate to the current command's cost (work.ts). The estimate must be the same on all
   *  nodes. */
  spend(units: number): void {
    this.work.estimate(units);
  }

  /** Adds the cost of reading or writing this many bytes to the current command's cost. */
  spendOnBytes(bytes: number): void {
    this.spend(bytes / this.rules.costs.bytesPerUnit);
  }

  /** Counts the cost of copying a key's string, or of hashing it again. Collections cost nothing
   *  here. */
  spendOnCell(key: Uint8Array): void {
    const item = this.scope.keyspace.get(key);
    if (item?.type !== ValueType.String) return;
    this.work.measureBytes(item.valueLength);
    this.spendOnBytes(item.valueLength);
  }

  // Reading keys.

  /** The keys of the selected database. */
  get keyspace(): KeyspaceReader {
    return this.scope.keyspace;
  }

  /** Whether the key exists and has a value of another type. */
  hasOtherType(key: Uint8Array, type: ValueType): boolean {
    const { keyspace } = this.scope;
    if (type === ValueType.String && !keyspace.hasCollections) return false;
    const own = keyspace.typeOf(key);
    return own !== undefined && typeName(own) !== typeName(type);
  }

  /** A key's string, without a copy; undefined for a collection. The caller counts the bytes that it
   *  reads. */
  stringOf(key: Uint8Array): Uint8Array | undefined {
    const item = this.scope.keyspace.get(key);
    return item?.type === ValueType.String ? item.valueBytes : undefined;
  }

  /** When the key expires, in ms since 1970; null if it doesn't exist or has no TTL. */
  expiryOf(key: Uint8Array): number | null {
    const expiresAtMs = this.scope.keyspace.get(key)?.expiresAtMs ?? NO_EXPIRY;
    return expiresAtMs === NO_EXPIRY ? null : expiresAtMs;
  }

  /**
   * The revision at which a key was last written. For a missing key, it is the revision of the last
   * removal in the key's hash slot, or 0 if there was none. So if two calls return the same revision, the
   * key was not changed in between.
   */
  revisionOf(key: Uint8Array): Revision {
    const { keyspace } = this.scope;
    // An expired key is removed first, so that its removal has a revision that WATCH can compare.
    if (keyspace.hasDue && !keyspace.has(key) && this.scope.requireEntry())
      this.writer.removeIfDue(key);
    return (
      keyspace.get(key)?.modRevision ??
      this.state.parts.removals.revisionOf(key, this.scope.database)
    );
  }

  /** The context that the block trees of all collections share. It is needed to open a collection. */
  get treeContext(): TreeContext {
    return this.scope.keyspace.treeContext;
  }

  /** The elements of a key, to be read; none if the key doesn't exist. */
  elements(key: Uint8Array): Stored {
    const { keyspace } = this.scope;
    return keyspace.has(key) ? keyspace.collection(key) : EMPTY_BYTES;
  }

  /** The type of a key's collection, and its number of elements. A missing key or a string has the type
   *  string and the count 0. */
  elementsOf(key: Uint8Array): ElementCount {
    const { keyspace } = this.scope;
    const type = keyspace.typeOf(key);
    if (type === undefined || type === ValueType.String)
      return { type: ValueType.String, count: 0 };
    const stored = keyspace.collection(key);
    const { count } = stored instanceof Uint8Array ? borrowedBlock(stored)! : stored.root;
    return { type, count };
  }

  /** A copy of a key's value and expiry time, for RENAME and COPY. The key must exist. A string isn't
   *  copied, so it is valid until the key changes. */
  copyOf(key: Uint8Array): KeptItem {
    const item = this.scope.keyspace.itemOf(key)!;
    if (item.large !== null) this.treeContext.protect();
    return item.type === ValueType.String ? item : { ...item, value: item.value.slice() };
  }

  // Writing keys.

  /** Sets a key to a string, and removes any TTL that it had. */
  set(key: Uint8Array, value: Uint8Array): void {
    this.writer.setString(key, value, NO_EXPIRY);
  }

  /** Like `set`, for a string that no client has sent. A long one is hashed later. */
  setComputed(key: Uint8Array, value: Uint8Array): void {
    this.writer.setString(key, value, NO_EXPIRY, true);
  }

  /** Sets a key to a string, and keeps the key's TTL. */
  setKeepingTtl(key: Uint8Array, value: Uint8Array): void {
    const expiresAtMs = this.expiryOf(key) ?? NO_EXPIRY;
    this.writer.setString(key, value, expiresAtMs);
  }

  /** Changes a part of a key's string, which is empty if the key is missing. It keeps the TTL. */
  editString(key: Uint8Array, edit: ValueEdit): void {
    this.writer.editString(key, edit, this.expiryOf(key) ?? NO_EXPIRY);
  }

  /** Sets a key to a string with an expiry time in ms since 1970, or null for none. If the expiry time
   *  has passed, the key is deleted. */
  setExpiring(key: Uint8Array, value: Uint8Array, expiresAtMs: number | null): void {
    if (expiresAtMs === null) this.set(key, value);
    else if (expiresAtMs <= this.clockMs) this.delete(key);
    else {
      this.writer.setString(key, value, expiresAtMs);
      if (this.events.names.set === 'set') this.events.notify('g', 'expire', key);
    }
  }

  /** The elements of a key, to be changed. The changes count only if `saveCollection` follows. */
  openElements(key: Uint8Array): Stored {
    this.scope.copyingUndo.keep(key);
    return this.elements(key);
  }

  /**
   * Stores a collection whose elements have changed, or deletes the key if the collection is empty.
   * @param keepsTtl false if the collection replaces the key's old value, and so removes its
   *   TTL
   */
  saveCollection(
    key: Uint8Array,
    type: ValueType,
    { count, stored }: Collection,
    keepsTtl = true,
  ): void {
    const { dataBytes } = this.state;
    if (count > 0) {
      this.spendOnBytes(stored instanceof Uint8Array ? stored.length : SUMMARY_BYTES);
      const isSmall = stored instanceof Uint8Array;
      const item = isSmall
        ? { type, value: stored, large: null }
        : { type, value: summaryOf(stored), large: stored };
      if (!keepsTtl && this.events.areComplete)
        this.events.notifyOverwritten(key, this.scope.keyspace.typeOf(key), type);
      if (keepsTtl) this.writer.put(key, item, this.expiryOf(key) ?? NO_EXPIRY);
      else this.put(key, item, NO_EXPIRY);
    } else {
      const { set } = this.events.names;
      if (set !== null) this.events.notify(groupOf(type), set, key);
      this.delete(key);
    }
    // Job workers may exceed `maxmemory` a little, and are recognised by shrinking a collection. Streams
    // don't count, because producers trim a stream when they add to it.
    if (type === ValueType.Stream) return;
    const growthBytes = this.state.dataBytes - dataBytes;
    if (growthBytes < 0) this.scope.noteShrunkCollection();
    this.scope.takings.note(key, growthBytes);
  }

  /** Runs an action that changes only one group of a stream, so that other readers aren't woken. */
  changeGroup(group: Uint8Array, action: () => void): void {
    this.writer.changeGroup(group, action);
  }

  /** Gives a key a value of any type. @param expiresAtMs later than the clock, or NO_EXPIRY */
  put(key: Uint8Array, value: TypedValue, expiresAtMs: number): void {
    if (value.type !== ValueType.String) this.scope.keyspace.retireValue(key);
    this.writer.put(key, value, expiresAtMs);
  }

  /** Deletes a key, which must exist. @param put must `put` the item under a different key or database */
  move(key: Uint8Array, put: (item: KeptItem) => void): void {
    this.spendOnCell(key);
    const item = this.copyOf(key);
    this.writer.move(key, () => {
      this.delete(key);
      put(item);
    });
  }

  /** Changes the expiry time of a key, and its revision. If the expiry time has passed, the key is
   *  deleted.
   *  @param expiresAtMs in ms since 1970; null removes it
   *  @returns whether the key existed. */
  setExpiry(key: Uint8Array, expiresAtMs: number | null): boolean {
    if (expiresAtMs !== null && expiresAtMs <= this.clockMs) return this.delete(key);
    if (!this.scope.keyspace.has(key)) return false;
    this.writer.changeKey(EXPIRE, key, expiresAtMs ?? NO_EXPIRY);
    return true;
  }

  /** @returns whether the key existed. */
  delete(key: Uint8Array): boolean {
    const { keyspace } = this.scope;
    const exists = keyspace.has(key);
    if (exists) this.writer.changeKey(DEL, key);
    else if (!keyspace.hasDue && !this.rules.undoWithoutMissingKeys) {
      // Deleting a missing key leaves nothing to undo. But older builds count the work of recording the
      // key, and all nodes must count alike.
      this.scope.copyingUndo.keep(key);
    }
    return exists;
  }

  /** Deletes the keys of all databases, in constant time. */
  clear(): void {
    if (this.state.databases.storedSize > 0) this.writer.changeKey(FLUSHALL, EMPTY_BYTES);
  }

  clearDatabase(): void {
    if (this.keyspace.storedSize > 0) this.writer.changeKey(FLUSHDB, EMPTY_BYTES);
  }
}
