import { AssertionError, assert } from '../base/assert.ts';
import { bytesOf } from '../base/bytes.ts';
import { ceilingOf } from '../base/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/entry.ts';
import {
  decodeFeatureLevel,
  type FeatureLevel,
  isRiseOfNewCluster,
} from '../base/feature-level.ts';
import type { Index, Revision } from '../base/ids.ts';
import { defaultLimits, type StateLimits } from '../base/limits.ts';
import { asResult, error, OK, type Reply } from '../base/reply.ts';
import { databaseRefusal } from './access/refusal.ts';
import type { Users } from './access/users.ts';
import { belowCeiling, mayOutgrow } from './ceiling.ts';
import type { AwaitedKeys } from './changes/awaited-keys.ts';
import { ChangeRecorder } from './changes/change-recorder.ts';
import type { Changes, KeyVisitor, Visit } from './changes/history.ts';
import { PLAIN_EVENTS } from './changes/key-events.ts';
import type { Publications } from './changes/publications.ts';
import type { ValueType } from './collections/value-type.ts';
import { CommandContext } from './command-context.ts';
import { KeySupply } from './commands/blocking/supply.ts';
import { isTimeOperation } from './commands/cluster/clock.ts';
import {
  type CommandSession,
  findOperation,
  scopeOf,
  sessionOf,
  timeOf,
  userOf,
} from './commands/command.ts';
import { run } from './commands/definition.ts';
import { type AnyOperation, definitionWithCode } from './commands/definitions.ts';
import { outcome } from './commands/once.ts';
import { PlainSet } from './commands/strings/set.ts';
import { withAllDatabases } from './database-count.ts';
import type { Lookups } from './lookups.ts';
import type { HashKey } from './memory/half-sip-hash.ts';
import type { Item } from './memory/item.ts';
import type { Keyspace } from './memory/keyspace.ts';
import type { Reread, RereadFindings } from './memory/reread.ts';
import { type ChangedSettings, shownSettings } from './redis-settings.ts';
import { SCRIPT_STEPS_SETTING } from './script-steps.ts';
import { ScriptHost } from './scripts/script-host.ts';
import { indexIn } from './sessions/session-id.ts';
import { noSession } from './sessions/sessions.ts';
import { isSkippable, SKIPPED } from './skipped-reads.ts';
import type { RestoredState } from './snapshot/state-restorer.ts';
import type { StateSnapshot } from './snapshot/state-snapshot.ts';

/*
 * The limits on how many expired keys an entry removes. One removal takes 3 to 6 µs on every node
 * (measured with 200,000 keys on a busy machine): it changes four indexes, whose memory is rarely in the
 * CPU's cache.
 */

/**
 * How many expired keys an entry may remove for each ms since the previous entry. This limits removal to
 * a third of a CPU, however many entries there are. A million keys that expire together are gone after 20
 * s.
 */
const REMOVALS_PER_MS = 50;
/** Every entry removes at least this many expired keys, so that removal keeps up with the commands that
 *  create keys. */
const REMOVALS_MIN = 2;
/** The most expired keys that one entry removes. This delays the next command by about 1 ms. */
const REMOVALS_MAX = 250;

/**
 * How many expired keys an entry removes.
 * @param elapsedMs the difference between its time and that of the previous entry
 */
export function removalsAfter(elapsedMs: number): number {
  return Math.min(REMOVALS_MIN + elapsedMs * REMOVALS_PER_MS, REMOVALS_MAX);
}

const MALFORMED = error('ERR malformed command in the log: nothing was changed');
const rightsChanged = error(
  'TRYAGAIN the rights of the user have changed meanwhile; nothing was applied',
);

export type DatabaseFigures = Pick<
  Keyspace,
  'database' | 'size' | 'expiringSize' | 'averageDeadlineMs'
>;

export interface ExpiryFigures {
  /** The number of keys with a deadline. */
  readonly keys: number;
  /** How many keys have expired since the start of this node. */
  readonly expiredKeys: number;
}

/**
 * The replicated state machine (§2). It applies the entries of the log in order, and every node that
 * has applied the same entries has the same state. So nothing but the entries may influence it: no
 * clock, no randomness, no settings.
 */
export class StateMachine {
  /** The revision of the next entry, in a replay that leaves entries out. Always null on a node. */
  fixedRevision: Revision | null = null;
  private readonly state: CommandContext;
  private readonly plainSet = new PlainSet();
  /** Identifies the user who sent the current command (`Account.created`). */
  private sender = 0;
  private opcode = 0;

  /**
   * @param hashKey a secret of this node (Keyspace). It has no visible effect.
   * @param limits the same on all nodes
   */
  constructor(hashKey: HashKey = { low: 0, high: 0 }, limits: StateLimits = defaultLimits) {
    this.state = new CommandContext(hashKey, limits, (state) => new ScriptHost(state));
  }

  /** The store's revision. It grows by one with every entry that changes at least one key. */
  get revision(): Revision {
    return this.state.revision;
  }

  /** Figure 2: the index of the last entry applied. */
  get lastApplied(): Index {
    return this.state.lastApplied;
  }

  /** The operation code of the last command applied (commands/definition.ts). */
  get lastOperation(): number {
    return this.opcode;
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
    return this.state.unsettledSince === null;
  }

  /** A hash of everything in the state except keys: users, scripts, sessions and so on. */
  get partsDigest(): number {
    return this.state.partsDigest;
  }

  /** When the next key expires, in ms since 1970. The leader appends an entry at that time. */
  get earliestDeadlineMs(): number {
    return this.state.earliestDeadlineMs;
  }

  /** The cost of all commands since the start, in the units of kv/work.ts. */
  get work(): number {
    return this.state.work.total;
  }

  /** Sets a callback that is called regularly during a long command or script. It must not change the
   *  state. */
  set whileBusy(act: () => void) {
    this.state.work.whileBusy = act;
  }

  /** Adds to `work` the cost of something that an entry causes outside of the state machine. */
  spend(units: number): void {
    this.state.spendOnThisNode(units);
  }

  /** The number of keys in all databases. */
  get size(): number {
    return this.state.databases.size;
  }

  /** How many databases the cluster has (database-count.ts). */
  get databaseCount(): number {
    return this.state.databaseCount;
  }

  /** The databases that have keys. */
  get databases(): readonly DatabaseFigures[] {
    return this.state.databases.all.filter(({ size }) => size > 0);
  }

  get expiry(): ExpiryFigures {
    const keys = this.databases.reduce((sum, { expiringSize }) => sum + expiringSize, 0);
    return { keys, expiredKeys: this.state.expiredKeys };
  }

  /** The size of the data: the lengths of all keys and values, and a fixed overhead for each key. */
  get dataBytes(): number {
    return this.state.dataBytes;
  }

  /** About how long a snapshot of this state is, in bytes. */
  get snapshotBytes(): number {
    return this.state.snapshotBytes;
  }

  /** The `maxmemory` limit on the size of the data, in bytes; 0 means no limit. */
  get dataBytesMax(): number {
    return this.state.dataBytesMax;
  }

  /** All users with their permissions. Only ACL SETUSER and ACL DELUSER change them. */
  get users(): Users {
    return this.state.users;
  }

  /** Which key events are published: the bits of changes/key-events.ts. */
  get keyEvents(): number {
    return this.state.keyEvents;
  }

  /** The values that `CONFIG GET` shows for `script-steps-max` and for the Redis settings that DKVS
   *  ignores. */
  get shownSettings(): readonly (readonly [string, string])[] {
    const { scriptStepsMax, settings } = this.state;
    return shownSettings(new Map([...settings, [SCRIPT_STEPS_SETTING, String(scriptStepsMax)]]));
  }

  /** The settings that clients have changed. Each change makes a new map. */
  get changedSettings(): ChangedSettings {
    return this.state.settings;
  }

  get lookups(): Readonly<Lookups> {
    return this.state.lookups;
  }

  /** The messages that this node still has to deliver to its subscribers. */
  get publications(): Publications {
    return this.state.publications;
  }

  /** Records the changes of keys from now on. The caller must take them after each entry. */
  recordChanges(): ChangeRecorder {
    this.state.recorder ??= new ChangeRecorder();
    return this.state.recorder;
  }

  /** The keys for which clients of this node wait. */
  get awaitedKeys(): AwaitedKeys {
    return this.state.awaitedKeys;
  }

  /** Tells which of the blocking commands that wait for this key would now find something in it. */
  supplyOf(database: number, key: Uint8Array): KeySupply {
    return new KeySupply(this.state, database, key);
  }

  has(database: number, key: Uint8Array): boolean {
    return this.state.databases.open(database).hasWithoutCost(key);
  }

  /** Whether the key exists and has a value of another type. */
  hasOtherType(database: number, key: Uint8Array, type: ValueType): boolean {
    return this.state.inDatabase(database, () => this.state.hasOtherType(key, type));
  }

  /** Reads the change feed from a revision on (`History.read`). */
  changesFrom(
    prefix: Uint8Array,
    from: number,
    countMax: number,
    bytesMax: number,
    scanBytesMax?: number,
    database = 0,
  ): Changes {
    const { history, revision } = this.state;
    return history.read(prefix, from, revision, countMax, bytesMax, scanBytesMax, database);
  }

  /** Visits the key of every change since a revision (`History.visitKeys`). */
  visitChangedKeys(
    from: number,
    visit: KeyVisitor,
    bytesMax: number = Number.POSITIVE_INFINITY,
  ): Visit {
    return this.state.history.visitKeys(from, this.revision, visit, bytesMax);
  }

  /** Postpones sorting the keys until `arrange`, which speeds up the replay of a log. */
  postponeOrder(): void {
    this.state.databases.postponeOrder();
  }

  /** Continues the postponed sorting of the keys, and the emptying of sparse pages.
   *  @returns whether there is more to do */
  arrange(workMax: number): boolean {
    return this.state.databases.arrange(workMax);
  }

  /** The unexpired keys whose creation number (serial) is below this one, newest first. Don't apply
   *  entries during the iteration. */
  *keysBefore(serial: number, database = 0): Iterable<Item> {
    const keyspace = this.state.databases.open(database);
    for (const item of keyspace.createdBefore(serial)) if (!keyspace.isDue(item)) yield item;
  }

  /** The keys that are not below `start`, in byte order. Don't apply anything during the iteration. */
  keysFrom(start: string, database = 0): Iterable<string> {
    return this.state.databases.open(database).keysFrom(bytesOf(start));
  }

  /**
   * A signed 32-bit hash of all keys, values and revisions. It is maintained incrementally, so a call is
   * cheap. It is the same on all nodes that have applied the same index (S22), also after a restart or
   * from a snapshot.
   */
  hash(): number {
    return this.state.hash();
  }

  /**
   * Searches for memory corruption by comparing the stored values with their hashes (memory/reread.ts).
   * Entries may be applied between two steps of the search. After `restore`, the search must start again.
   */
  reread(findings: RereadFindings): Reread {
    return this.state.reread(findings);
  }

  /** The state at `lastApplied`, to be read while more entries are applied. Costs the same for any
   *  number of keys. The previous snapshot must have ended. */
  beginSnapshot(): StateSnapshot {
    return this.state.beginSnapshot();
  }

  /** Continues from the state of a snapshot, which this machine takes over.
   *  @param lastApplied the last entry in the snapshot (§7: lastIncludedIndex) */
  restore(state: RestoredState, lastApplied: Index): void {
    assert(lastApplied > this.lastApplied, () => {
      return `a snapshot of ${lastApplied} can't be restored after ${this.lastApplied}`;
    });
    this.state.restore(state, lastApplied);
  }

  /**
   * Applies the entry after `lastApplied`, and returns the reply to its command.
   *
   * A malformed command comes from a faulty leader. Every node finds the same defect, so all of them skip
   * the command. An unknown command comes from a newer build, and other nodes do apply it. Skipping it
   * would make this node's state diverge, so an assertion stops the node until it is upgraded.
   * @param isAwaited false if nothing on this node needs the reply, so that a read may be skipped
   */
  apply(entry: Entry, isAwaited = true): Reply {
    assert(entry.index === this.lastApplied + 1, () => {
      return `entry ${entry.index} can't be applied after ${this.lastApplied}`;
    });
    this.state.begin(entry.index);
    this.state.lookups.isCounting = isAwaited;
    if (this.fixedRevision !== null) this.state.fixRevision(this.fixedRevision);
    if (entry.type === EntryType.Command) return this.applyCommand(entry.record, isAwaited);
    if (entry.type === EntryType.FeatureLevel) {
      const level = decodeFeatureLevel(entry.payload);
      if (level !== null) this.raiseFeatureLevel(level);
    }
    return OK;
  }

  private raiseFeatureLevel(level: FeatureLevel): void {
    const { state } = this;
    if (isRiseOfNewCluster(state.featureLevel, level))
      state.settings = withAllDatabases(state.settings);
    state.raiseFeatureLevel(level);
  }

  /**
   * The reply to a command that only reads, from the state as it is now.
   * @param record as for an entry
   * @param timeMs,expires see `CommandContext.read`
   * @returns null: the command needs an entry
   */
  read(record: Uint8Array, timeMs: number, expires: boolean): Reply | null {
    const at = findOperation(record, ENTRY_HEADER_BYTES);
    if (typeof at === 'string') return null;
    this.state.lookups.isCounting = true;
    if (!this.admit(record)) return rightsChanged;
    return this.state.read(timeMs, expires, () => this.execute(record, at));
  }

  private applyCommand(record: Uint8Array, isAwaited: boolean): Reply {
    const { state } = this;
    const at = findOperation(record, ENTRY_HEADER_BYTES);
    if (typeof at === 'string') return at === 'malformed' ? MALFORMED : this.stopAtUnknown();
    const beforeMs = state.clockMs;
    state.advanceClock(timeOf(record, ENTRY_HEADER_BYTES));
    const session = sessionOf(record, ENTRY_HEADER_BYTES);
    let reply: Reply = rightsChanged;
    if (!isAwaited && session === null && isSkippable(record[at]!)) reply = SKIPPED;
    else if (this.admit(record) || isTimeOperation(record[at]!)) {
      reply = session === null ? this.execute(record, at) : this.executeOnce(session, record, at);
    }
    if (state.earliestDeadlineMs <= state.clockMs) {
      state.removeDue(removalsAfter(state.clockMs - beforeMs));
    }
    state.end();
    this.opcode = record[at]!;
    return reply;
  }

  /**
   * Finds the user of a command.
   * @returns false if the user's permissions have changed since they were checked. A session doesn't keep
   *   that reply, so the command can be retried.
   */
  private admit(record: Uint8Array): boolean {
    const { state } = this;
    const { users } = state;
    state.actor = null;
    this.sender = 0;
    if (users.changes === 0) return true;
    const user = userOf(record, ENTRY_HEADER_BYTES);
    const account = user === null ? users.default : users.find(user.name);
    if (account === undefined || account.version !== (user?.version ?? 0)) return false;
    this.sender = account.created;
    if (!account.rights.areFull) state.actor = account;
    return true;
  }

  private executeOnce(session: CommandSession, record: Uint8Array, at: number): Reply {
    if (indexIn(session.id) < this.state.sessionsFrom) return noSession;
    const { clockMs, lastApplied, sessions } = this.state;
    const earlier = sessions.replyTo(session, clockMs, lastApplied, this.sender, this.state.rules);
    if (earlier !== null) return earlier;
    const reply = this.execute(record, at);
    sessions.keep(session, reply, this.state.featureLevel);
    return reply;
  }

  /** Runs the command of a record in its database. @param at the offset of the operation code */
  private execute(record: Uint8Array, at: number): Reply {
    const { state } = this;
    const scope = scopeOf(record, ENTRY_HEADER_BYTES);
    const { database } = scope;
    state.scope = scope;
    if (database === 0) return this.decodeAndRun(record, at);
    const refusal = databaseRefusal(state, database);
    if (refusal !== null) return asResult(refusal);
    state.select(database);
    const reply = this.decodeAndRun(record, at);
    state.select(0);
    return reply;
  }

  private decodeAndRun(record: Uint8Array, at: number): Reply {
    const { state, plainSet } = this;
    if (!state.isOutOfMemory && plainSet.read(record, at)) {
      const { keyFrom, keyTo } = plainSet;
      state.eventNames = PLAIN_EVENTS;
      state.setSlices(record, keyFrom, keyTo, record, keyTo, record.length);
      return OK;
    }
    const definition = definitionWithCode(record[at]!);
    if (definition === undefined) return this.stopAtUnknown();
    const command = definition.encoding.read(definition.name, record, at + 1);
    if (command === null) return MALFORMED;
    const ceilingBytes = ceilingOf(record, ENTRY_HEADER_BYTES);
    return ceilingBytes !== Number.POSITIVE_INFINITY && mayOutgrow(definition, command, state.rules)
      ? belowCeiling(state, ceilingBytes, record.length, () => this.run(definition, command))
      : this.run(definition, command);
  }

  private run(definition: AnyOperation, command: object): Reply {
    const { state } = this;
    const reply =
      definition.needsMemory && state.isOutOfMemory
        ? state.undoIfDataGrows(() => run(definition, state, command))
        : run(definition, state, command);
    // An `outcome` command only reports the fate of an earlier command, so an error from it isn't marked
    // as the result of running a command.
    return definition.opcode === outcome.opcode ? reply : asResult(reply);
  }

  private stopAtUnknown(): never {
    throw new AssertionError(
      `entry ${this.lastApplied} has a command that this build doesn't know: upgrade this node`,
    );
  }
}
