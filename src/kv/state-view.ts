import { bytesOf } from '../base/bytes/bytes.ts';
import type { FeatureLevel } from '../base/log/feature-level.ts';
import type { Index, Revision } from '../base/log/ids.ts';
import type { Reply } from '../base/replies/reply.ts';
import type { Users } from './access/users.ts';
import type { AwaitedKeys } from './changes/awaited-keys.ts';
import type { Changes, KeyFilter, KeyVisitor, Visit } from './changes/history.ts';
import type { Publications } from './changes/publications.ts';
import type { ValueType } from './collections/value-type.ts';
import type { CommandContext } from './command-context.ts';
import { KeySupply } from './commands/blocking/supply.ts';
import { idleTimeoutMsOf } from './idle-timeout.ts';
import type { Lookups } from './lookups.ts';
import type { Item } from './memory/item.ts';
import { KEY_OVERHEAD_BYTES } from './memory/key-overhead.ts';
import type { Keyspace } from './memory/keyspace.ts';
import type { Reread, RereadFindings } from './memory/reread.ts';
import type { CommandListener, Observers } from './observers.ts';
import { type ChangedSettings, shownSettings } from './redis-settings.ts';
import type { ReplicatedState } from './replicated-state.ts';
import type { ScriptErrors } from './script-errors.ts';
import { SCRIPT_STEPS_SETTING } from './script-steps.ts';
import { stateHash } from './snapshot/state-hash.ts';
import { partsDigest } from './snapshot/state-parts.ts';
import type { StateSnapshot } from './snapshot/state-snapshot.ts';

/** The most that a snapshot stores for a key besides the bytes of the key and of its value. */
const ITEM_HEAD_BYTES = 24;

export type DatabaseStats = Pick<
  Keyspace,
  'database' | 'size' | 'expiringSize' | 'averageExpiryMs'
>;

export interface ExpiryStats {
  /** The number of keys with a TTL. */
  readonly keys: number;
  /** How many keys have expired since the start of this node. */
  readonly expiredKeys: number;
}

/**
 * What the rest of a node may know about its state machine, between entries. Code that doesn't apply
 * entries or restore snapshots gets only this view.
 */
export abstract class StateView {
  protected abstract readonly state: ReplicatedState;
  protected abstract readonly observers: Observers;
  protected abstract readonly context: CommandContext;

  /** The hash that the state had before `StateMachine.dropKeys`; null while it has its keys. */
  protected hashBeforeDrop: number | null = null;

  /** Whether the keys were dropped to make room for a snapshot that is being loaded. */
  get hasDroppedKeys(): boolean {
    return this.hashBeforeDrop !== null;
  }

  // Progress and time.

  /** The store's revision. It grows by one with every entry that changes a key, or the keys that a
   *  user may read. */
  get revision(): Revision {
    return this.state.revision;
  }

  /** Figure 2: the index of the last entry applied. */
  get lastApplied(): Index {
    return this.state.lastApplied;
  }

  /** The cluster's feature level: set by entries of that type and by snapshots. It never falls. */
  get featureLevel(): FeatureLevel {
    return this.state.featureLevel;
  }

  /** The latest time in any entry applied, in ms since 1970; 0 before the first. */
  get clockMs(): number {
    return this.state.clockMs;
  }

  /** Whether the log's time is settled, according to the entries (commands/cluster/clock.ts). */
  get isTimeSettled(): boolean {
    return this.state.parts.unsettledSince === null;
  }

  /** When the next key expires, in ms since 1970. The leader appends an entry at that time. */
  get earliestExpiryMs(): number {
    return this.state.earliestExpiryMs;
  }

  // Sizes.

  /** The number of keys in all databases. */
  get size(): number {
    return this.state.databases.size;
  }

  /** The databases that have keys. */
  get databases(): readonly DatabaseStats[] {
    return this.state.databases.all.filter(({ size }) => size > 0);
  }

  get expiry(): ExpiryStats {
    const keys = this.databases.reduce((sum, { expiringSize }) => sum + expiringSize, 0);
    return { keys, expiredKeys: this.observers.expiredKeys };
  }

  /** The size of the data: the lengths of all keys and values, and a fixed overhead for each key. */
  get dataBytes(): number {
    return this.state.dataBytes;
  }

  /** About how much memory the data takes, or would after a restart. */
  get memoryBytes(): number {
    return this.state.databases.memoryBytes;
  }

  get scriptSourceBytes(): number {
    return this.state.parts.scripts.bytes;
  }

  /** The replies that sessions keep until their clients acknowledge them. */
  get storedReplyBytes(): number {
    const { bytes, longBytes } = this.state.parts.sessions;
    return bytes + longBytes;
  }

  /** The memory between the keys, which compaction can free. */
  get gapBytes(): number {
    return this.state.databases.gapBytes;
  }

  /** See `TreeContext.retiredBytes`. */
  get retiredBytes(): number {
    return this.state.databases.commons.treeContext.retiredBytes;
  }

  /** About how long a snapshot of this state is. */
  get snapshotBytes(): number {
    const { dataBytes, storedSize } = this.state.databases;
    const { history, scripts } = this.state.parts;
    const items = dataBytes - storedSize * (KEY_OVERHEAD_BYTES - ITEM_HEAD_BYTES);
    return items + history.bytes + scripts.bytes + this.storedReplyBytes;
  }

  /** The replies that the sessions of gateways store. */
  get gatewayReplyBytes(): number {
    return this.state.parts.sessions.orderedBytes;
  }

  // Settings.

  /** How many databases the cluster has (database-count.ts). */
  get databaseCount(): number {
    return this.state.databaseCount;
  }

  /** The `maxmemory` limit on the size of the data, in bytes; 0 means no limit. */
  get dataBytesMax(): number {
    return this.state.parts.dataBytesMax;
  }

  /** All users with their permissions. Only ACL SETUSER and ACL DELUSER change them. */
  get users(): Readonly<
    Pick<
      Users,
      | 'changes'
      | 'default'
      | 'find'
      | 'all'
      | 'accounts'
      | 'admitAnonymous'
      | 'areUnprotected'
      | 'hasAdministrator'
    >
  > {
    return this.state.parts.users;
  }

  /** Which key events are published: the bits of changes/key-events.ts. */
  get keyEvents(): number {
    return this.state.parts.keyEvents;
  }

  /** The values that `CONFIG GET` shows for `script-steps-max` and for the Redis settings that DKVS
   *  ignores. */
  get shownSettings(): readonly (readonly [string, string])[] {
    const { scriptStepsMax } = this.state;
    const { settings } = this.state.parts;
    return shownSettings(new Map([...settings, [SCRIPT_STEPS_SETTING, String(scriptStepsMax)]]));
  }

  /** The setting `timeout`; 0: idle clients stay. */
  get idleTimeoutMs(): number {
    return idleTimeoutMsOf(this.state.parts.settings);
  }

  /** The settings that clients have changed. Each change makes a new map. */
  get changedSettings(): ChangedSettings {
    return this.state.parts.settings;
  }

  // Keys and their changes.

  /**
   * The reply to a command that only reads, from the state as it is now.
   * @param record as for an entry
   * @param timeMs,expires see `EntryScope.read`
   * @returns null: the command needs an entry
   */
  abstract read(record: Uint8Array, timeMs: number, expires: boolean): Reply | null;

  /** Whether PUBLISH in a script would count any receiver. */
  get hasSubscriberCounts(): boolean {
    return !this.state.parts.subscribers.isEmpty;
  }

  /** Whether a key or field has expired by this time, but not by the log's clock. */
  lagsBehind(timeMs: number): boolean {
    return this.clockMs < timeMs && this.earliestExpiryMs <= timeMs;
  }

  /** Like `read`, but also returns null if the command meets such a key or field. */
  readUnlessLagging(record: Uint8Array, timeMs: number): Reply | null {
    const reply = this.read(record, timeMs, true);
    return this.state.databases.commons.hasAnticipated ? null : reply;
  }

  has(database: number, key: Uint8Array): boolean {
    return this.state.databases.open(database).hasWithoutCost(key);
  }

  /** The revision that wrote a key; null if it doesn't exist. */
  revisionOf(database: number, key: Uint8Array): Revision | null {
    return this.state.databases.open(database).get(key)?.modRevision ?? null;
  }

  /** Whether the key exists and has a value of another type. */
  hasOtherType(database: number, key: Uint8Array, type: ValueType): boolean {
    return this.context.entry.inDatabase(database, () => this.context.hasOtherType(key, type));
  }

  /** Tells which of the blocking commands that wait for this key would now find something in it. */
  supplyOf(database: number, key: Uint8Array): KeySupply {
    return new KeySupply(this.context, database, key);
  }

  /** The unexpired keys whose creation number (serial) is below this one, newest first. Don't apply
   *  entries during the iteration. */
  *keysBefore(serial: number, database = 0): Iterable<Item> {
    const keyspace = this.state.databases.open(database);
    for (const item of keyspace.createdBefore(serial)) if (!keyspace.isDue(item)) yield item;
  }

  /** Like `keysBefore`, but with the expired keys that await their removal, so each step is short. */
  storedKeysBefore(serial: number, database: number): Iterable<Item> {
    return this.state.databases.open(database).createdBefore(serial);
  }

  /** The keys that are not below `start`, in byte order. Don't apply anything during the iteration. */
  keysFrom(start: string, database = 0): Iterable<string> {
    return this.state.databases.open(database).keysFrom(bytesOf(start));
  }

  /** Reads the change feed from a revision on (`History.read`). */
  changesFrom(
    prefix: Uint8Array,
    from: number,
    countMax: number,
    bytesMax: number,
    scanBytesMax?: number,
    database = 0,
    filter: KeyFilter | null = null,
  ): Changes {
    const { databases, revision, parts } = this.state;
    return parts.history.read(
      prefix,
      from,
      revision,
      countMax,
      bytesMax,
      scanBytesMax,
      database,
      filter,
      databases.lender,
    );
  }

  /** The first revision from which the change feed is complete. */
  get changesBegin(): Revision {
    return this.state.parts.history.firstRevision(this.revision);
  }

  /** See `PermissionHistory.lastChange`. */
  lastPermissionChange(user: string, prefix: string, from: number, database = 0): Revision | null {
    return this.state.parts.permissionHistory.lastChange(user, prefix, from, database);
  }

  /** Visits the key of every change since a revision (`History.visitKeys`). */
  visitChangedKeys(
    from: number,
    visit: KeyVisitor,
    bytesMax: number = Number.POSITIVE_INFINITY,
  ): Visit {
    return this.state.parts.history.visitKeys(from, this.revision, visit, bytesMax);
  }

  // The whole state.

  /**
   * A signed 32-bit hash of all keys, values and revisions. It is maintained incrementally, so a call
   * only computes the pending hashes. It is the same on all nodes that have applied the same index (S22),
   * also after a restart or from a snapshot.
   */
  hash(): number {
    if (this.hashBeforeDrop !== null) return this.hashBeforeDrop;
    const { commons, digest } = this.state.databases;
    return stateHash((digest + this.partsDigest) | 0, this.revision, commons.keysCreated);
  }

  /** Whether an edited string awaits its hash (memory/pending-hashes.ts). */
  get hasPendingHashes(): boolean {
    return this.state.databases.hasPendingHashes;
  }

  /** A hash of everything in the state except keys: users, scripts, sessions and so on. */
  get partsDigest(): number {
    return partsDigest(this.state.parts);
  }

  /**
   * Searches for memory corruption by comparing the stored values with their hashes (memory/reread.ts).
   * Entries may be applied between two steps of the search. After `restore`, the search must start again.
   */
  *reread(findings: RereadFindings): Reread {
    for (const keyspace of this.state.databases.all) yield* keyspace.reread(findings);
    const { history, scripts, sessions, users } = this.state.parts;
    for (const part of [users, scripts, sessions, history]) yield* part.reread(findings);
  }

  /** The state at `lastApplied`, to be read while more entries are applied. Costs the same for any
   *  number of keys. The previous snapshot must have ended. */
  beginSnapshot(): StateSnapshot {
    return this.state.beginSnapshot();
  }

  // What belongs to this node, and isn't replicated.

  /** The cost of all commands since the start, in the units of kv/work.ts. */
  get work(): number {
    return this.state.work.total - this.state.work.spared;
  }

  /** Adds to `work` the cost of something that an entry causes outside of the state machine. */
  spend(units: number): void {
    this.state.work.spendOnThisNode(units);
  }

  get lookups(): Readonly<Lookups> {
    return this.observers.lookups;
  }

  get scriptErrors(): ScriptErrors {
    return this.observers.scriptErrors;
  }

  /** What KEYREV would return, but without removing an expired key. Call it only between entries. */
  storedRevisionOf(database: number, key: Uint8Array): Revision {
    const { databases, parts } = this.state;
    const keyspace = databases.all.find((one) => one.database === database);
    return keyspace?.get(key)?.modRevision ?? parts.removals.revisionOf(key, database);
  }

  /** See `Observers.onCommand`. */
  reportCommandsTo(listener: CommandListener | null): void {
    this.observers.reportCommandsTo(listener);
  }

  /** The messages that this node still has to deliver to its subscribers. */
  get publications(): Publications {
    return this.observers.publications;
  }

  /** The keys for which clients of this node wait. */
  get awaitedKeys(): AwaitedKeys {
    return this.observers.awaitedKeys;
  }
}
