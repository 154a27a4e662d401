import { assert } from '../base/assert.ts';
import { byteString, EMPTY_BYTES, partOf } from '../base/bytes.ts';
import { type FeatureLevel, FIRST_FEATURE_LEVEL } from '../base/feature-level.ts';
import { INDEX_ZERO, type Index, type Revision, revision } from '../base/ids.ts';
import type { StateLimits } from '../base/limits.ts';
import { Prng } from '../base/prng.ts';
import { AwaitedKeys, fullName } from './changes/awaited-keys.ts';
import type { ChangeRecorder } from './changes/change-recorder.ts';
import {
  type ChangeCode,
  DEL,
  EXPIRE,
  EXPIRED,
  FLUSHALL,
  FLUSHDB,
  SET,
  UPDATE,
} from './changes/history.ts';
import {
  EVENT_BITS,
  type EventGroup,
  type EventNames,
  groupOf,
  KEYEVENT,
  KEYSPACE,
  PLAIN_EVENTS,
} from './changes/key-events.ts';
import { Publications } from './changes/publications.ts';
import { UpdatedKeys } from './changes/updated-keys.ts';
import type { LargeCollection } from './collections/stored.ts';
import { typeName, typeWord, ValueType } from './collections/value-type.ts';
import { databaseCountOf } from './database-count.ts';
import { CopyingUndo } from './earlier/copying-undo.ts';
import { rulesAt } from './earlier/levels.ts';
import { NO_DEADLINE } from './memory/cells.ts';
import { Databases } from './memory/databases.ts';
import type { HashKey } from './memory/half-sip-hash.ts';
import { KEY_OVERHEAD_BYTES, type Keyspace } from './memory/keyspace.ts';
import type { Reread, RereadFindings } from './memory/reread.ts';
import { mix } from './murmur3.ts';
import { Removals } from './removals.ts';
import type { Rules } from './rules.ts';
import { allOf, fieldsOf, type Savepoint } from './savepoint.ts';
import { entryWorkFor, scriptStepsOf } from './script-steps.ts';
import { stateHash } from './snapshot/state-hash.ts';
import {
  encodeParts,
  noParts,
  partsDigest,
  type StateParts,
  savepointOf,
} from './snapshot/state-parts.ts';
import type { RestoredState } from './snapshot/state-restorer.ts';
import { StateSnapshot } from './snapshot/state-snapshot.ts';
import type { Work } from './work.ts';

/** The most that a snapshot stores for a key besides the bytes of the key and of its value. */
const ITEM_HEAD_BYTES = 24;
/** The cost of a change of a key, besides its bytes. */
const CHANGE_UNITS = 1;
/** What a script pays for a change, including its undo. The length of its entry bounds a transaction. */
const KEPT_UNITS = 5;
const CLEARED_UNITS = 20;
/** With the cost of writing it, a value beside its kept predecessor costs almost as much as new data.
 *  So the limit on work bounds that memory too. */
const DOUBLED_BYTE_UNITS = 3 / 1024;
// The heap bytes, besides the text itself, of each key in `updated` and of each pub/sub message.
const UPDATED_BYTES = 64;
const MESSAGE_BYTES = 128;

/**
 * How far the current command has come. While it is `preparing`, it can still fail without a trace. Once
 * it is `writing` keys, it must succeed. A `compound` command has run others, or removed expired keys,
 * and these changes stay whatever it replies.
 */
type Stage = 'preparing' | 'writing' | 'compound';

/** What the changes of keys leave behind, besides the keys and the parts of the state. */
interface Progress {
  revision: Revision;
  /** Whether the current entry has changed a key, and so has already incremented the revision. */
  hasChanged: boolean;
  /** Whether the current entry has made a collection smaller (memory-margin.ts). */
  hasShrunkCollection: boolean;
  expiredKeys: number;
}

/** What commands may do with the keyspace directly. Changes go through `CommandContext`. */
export type KeyspaceReader = Pick<
  Keyspace,
  | 'size'
  | 'storedSize'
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

/**
 * Everything that is replicated, and the one path on which keys change. After the same entries it is the
 * same on every node.
 */
export class ReplicatedState {
  /** The messages for this node's subscribers. Not part of the state. */
  readonly publications = new Publications();
  readonly awaitedKeys = new AwaitedKeys();
  /** Only a replay in the command line has one. */
  recorder: ChangeRecorder | null = null;
  /** The names of the key events that the current command's changes cause. */
  eventNames: EventNames = PLAIN_EVENTS;
  /** The rules of the cluster's feature level. Only `raiseFeatureLevel` changes them. */
  rules: Rules = rulesAt(FIRST_FEATURE_LEVEL);
  /** Whether the current command was called by a script. */
  runsScript = false;
  readonly work: Work;
  readonly limits: StateLimits;
  /** How many databases commands may use. It is derived from the settings. */
  databaseCount = 1;
  databases: Databases;
  /** The keyspace of the selected database. Between entries, that is database 0. */
  protected currentKeyspace: Keyspace;
  protected stage: Stage = 'compound';
  protected parts: StateParts = noParts();
  /** Set only while a read-only command runs without a log entry. */
  protected reading: { readonly timeMs: number; needsEntry: boolean } | null = null;
  protected readonly progress: Progress = {
    revision: revision(0),
    hasChanged: false,
    hasShrunkCollection: false,
    expiredKeys: 0,
  };
  protected readonly copyingUndo = new CopyingUndo();
  private appliedIndex: Index = INDEX_ZERO;
  private level: FeatureLevel = FIRST_FEATURE_LEVEL;
  /** How many steps a script may take. It is derived from the settings and the feature level. */
  private stepsMax = scriptStepsOf(this.parts.settings, this.rules);
  private readonly updated = new UpdatedKeys();
  /** The heap bytes that the current entry holds, not counting those of savepoints (see `heldBytes`). */
  private held = 0;
  /** How many random number generators the current entry has used. */
  private draws = 0;

  constructor(hashKey: HashKey, limits: StateLimits) {
    this.limits = limits;
    this.databases = new Databases(hashKey);
    this.currentKeyspace = this.databases.open(0);
    this.work = this.currentKeyspace.age.work;
    this.work.costs = this.rules.costs;
    this.parts.history.bytesMax = limits.historyBytesMax;
    this.parts.sessions.limits = limits.sessions;
  }

  get keyspace(): KeyspaceReader {
    return this.currentKeyspace;
  }

  /** The selected database, to which all keys refer. */
  get database(): number {
    return this.currentKeyspace.database;
  }

  /** Changes the database until the surrounding `inDatabase` ends. */
  select(database: number): void {
    this.currentKeyspace = this.databases.open(database);
  }

  /** Runs `action` in a database, and then returns to the one that was selected. */
  inDatabase<T>(database: number, action: () => T): T {
    const before = this.currentKeyspace;
    this.select(database);
    try {
      return action();
    } finally {
      this.currentKeyspace = before;
    }
  }

  /** The store's revision. It grows by one with every entry that changes at least one key. */
  get revision(): Revision {
    return this.progress.revision;
  }

  /** The index of the last entry applied, or of the one being applied. */
  get lastApplied(): Index {
    return this.appliedIndex;
  }

  /** The cluster's feature level. It never falls. */
  get featureLevel(): FeatureLevel {
    return this.level;
  }

  /** The latest time in any entry applied, in ms since 1970; 0 before the first. It never goes
   *  back. */
  get clockMs(): number {
    return this.databases.commons.clockMs;
  }

  /** The earliest deadline of any stored key, in ms since 1970. It is in the past while an expired key
   *  awaits removal, and Infinity if no key has a deadline. */
  get earliestDeadlineMs(): number {
    return this.databases.nextToExpire.earliestDeadlineMs;
  }

  /** The steps that a script may take. */
  get scriptStepsMax(): number {
    return this.stepsMax;
  }

  /** The size of the data: see `Keyspace.dataBytes`. */
  get dataBytes(): number {
    return this.databases.dataBytes;
  }

  /** About how long a snapshot of this state is. */
  get snapshotBytes(): number {
    const { dataBytes, storedSize } = this.databases;
    const { history, scripts, sessions } = this.parts;
    const items = dataBytes - storedSize * (KEY_OVERHEAD_BYTES - ITEM_HEAD_BYTES);
    return items + history.bytes + scripts.bytes + sessions.bytes;
  }

  /** How many keys have expired and were removed since the start. Not part of the state. */
  get expiredKeys(): number {
    return this.progress.expiredKeys;
  }

  /** Adds an estimate to the current command's cost (work.ts). The estimate must be the same on all
   *  nodes. */
  spend(units: number): void {
    this.work.estimate(units);
  }

  /** Counts work that other nodes may not have, for example because of a cache. It decides no result. */
  spendOnThisNode(units: number): void {
    this.work.total += units;
  }

  /** Adds the cost of reading or writing this many bytes to the current command's cost. */
  spendOnBytes(bytes: number): void {
    this.spend(bytes / this.rules.costs.bytesPerUnit);
  }

  /** Counts the cost of copying a key's string, or of hashing it again. Collections cost nothing
   *  here. */
  spendOnCell(key: Uint8Array): void {
    const item = this.currentKeyspace.get(key);
    if (item?.type !== ValueType.String) return;
    this.work.measureBytes(item.valueLength);
    this.spendOnBytes(item.valueLength);
  }

  /** Runs `action`. @returns the work that it did, which is the same on all nodes */
  costOf(action: () => void): number {
    return this.work.costOf(action);
  }

  /** Creates a random number generator. Each call uses another seed, and all nodes use the same seeds. */
  random(): Prng {
    return new Prng(mix(this.appliedIndex % 2 ** 32, this.draws++));
  }

  /** Starts an entry. Its changes share one revision. */
  begin(index: Index): void {
    this.databases.keepPace();
    this.appliedIndex = index;
    this.progress.hasChanged = false;
    this.draws = 0;
    this.work.beginEntry();
    this.held = 0;
    this.updated.reset();
    this.progress.hasShrunkCollection = false;
  }

  /** Gives the entry that has just begun this revision, whether it changes keys or not. */
  fixRevision(at: Revision): void {
    assert(at >= this.progress.revision, () => `revision ${at} after ${this.progress.revision}`);
    this.progress.revision = at;
    this.progress.hasChanged = true;
  }

  /** Ends an entry. */
  end(): void {
    this.parts.history.settle(this.progress.revision);
  }

  /** How many bytes of old keys and values are kept so that the current changes can be undone. */
  get undoBytes(): number {
    return this.databases.undoBytes + this.copyingUndo.bytes;
  }

  /** About how much heap the current entry holds for its changes and messages. It is the same on all
   *  nodes, with or without subscribers, so it can count against the memory of a script. */
  get heldBytes(): number {
    return this.held + this.databases.undoHeapBytes + this.copyingUndo.heapBytes;
  }

  /** Runs `action`, and undoes all its changes and messages if it returns false. A SELECT within it
   *  ends with it. */
  attempt(action: () => boolean): void {
    const savepoint = this.savepoint();
    // Only the commands within may be stopped, because an exception would leave the savepoint open.
    this.work.mustFinish();
    if (this.inDatabase(this.database, action)) savepoint.commit();
    else {
      savepoint.rollBack();
      this.adoptSettings();
    }
  }

  private savepoint(): Required<Savepoint> {
    const { currentKeyspace: keyspace, parts, progress, rules } = this;
    const all = [
      keyspace.age.savepoint(),
      fieldsOf(progress),
      this.updated.savepoint(),
      this.publications.savepoint(),
    ];
    const at = progress.hasChanged ? progress.revision : progress.revision + 1;
    if (rules.fullSavepoints)
      all.push(this.databases.savepoint(keyspace, at, progress.hasChanged), savepointOf(parts));
    else all.push(this.copyingUndo.savepoint(keyspace, parts, rules.nestedUndo));
    if (this.recorder !== null) all.push(this.recorder.savepoint());
    return allOf(all);
  }

  advanceClock(ms: number): void {
    this.databases.commons.advanceClock(ms);
  }

  raiseFeatureLevel(level: FeatureLevel): void {
    if (level <= this.level) return;
    this.level = level;
    this.rules = rulesAt(level);
    this.work.costs = this.rules.costs;
    this.adoptSettings();
    const { history, users } = this.parts;
    users.raiseFeatureLevel(level);
    if (!this.rules.changeFeed || history.isRecording) return;
    history.begin(revision(this.progress.revision + 1));
  }

  /** Recomputes the limits that depend on the settings and the feature level. Call it when either
   *  changes. */
  protected adoptSettings(): void {
    this.stepsMax = scriptStepsOf(this.parts.settings, this.rules);
    this.databaseCount = databaseCountOf(this.parts.settings);
    if (!this.rules.measuredWork) return;
    this.work.enforce(entryWorkFor(this.stepsMax, this.limits.entryWorkMax));
  }

  protected changeKey(code: ChangeCode, key: Uint8Array, deadlineMs = NO_DEADLINE): void {
    this.change(code, key, 0, key.length, EMPTY_BYTES, 0, 0, deadlineMs);
  }

  /**
   * Every change of a key goes through this method, which records it for undo, gives it a revision, adds
   * it to the history, and publishes it. SET is on the hot path, so the parameters aren't objects.
   * @param deadlineMs the key's new deadline, for SET, UPDATE and EXPIRE
   * @param type,large describe the collection of an UPDATE: see `Keyspace.set`
   */
  protected change(
    code: ChangeCode,
    key: Uint8Array,
    keyFrom: number,
    keyTo: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
    deadlineMs: number,
    type: ValueType = ValueType.String,
    large: LargeCollection | null = null,
  ): void {
    const { currentKeyspace: keyspace, parts, copyingUndo, updated } = this;
    this.work.mustFinish();
    const { database, dataBytes, undo } = keyspace;
    const isFlush = code === FLUSHALL || code === FLUSHDB;
    const keptBytes = undo?.bytes ?? 0;
    if (code !== EXPIRED) {
      this.stage = 'writing';
      keyspace.age.commit();
    } else if (this.stage === 'preparing') this.stage = 'compound';
    if (copyingUndo.isOpen && !isFlush) copyingUndo.keep(partOf(key, keyFrom, keyTo));
    const hasEvents = parts.keyEvents !== 0;
    const typeBefore = hasEvents ? keyspace.typeOf(key.subarray(keyFrom, keyTo)) : undefined;
    const at = this.changeRevision();
    this.recorder?.add(
      code,
      database,
      partOf(key, keyFrom, keyTo),
      partOf(value, valueFrom, valueTo),
      this.eventNames,
    );
    switch (code) {
      case SET:
        updated.delete(
          keyspace.set(key, keyFrom, keyTo, value, valueFrom, valueTo, at, deadlineMs),
        );
        break;
      case UPDATE: {
        const serial = keyspace.set(key, 0, keyTo, value, 0, valueTo, at, deadlineMs, type, large);
        if (updated.add(serial)) this.recordUpdate(at, key, type);
        break;
      }
      case EXPIRE:
        updated.delete(keyspace.setDeadline(key, at, deadlineMs));
        break;
      case FLUSHDB:
        keyspace.clear();
        parts.removals.flushed(database, at);
        break;
      case FLUSHALL: {
        this.databases.clearExcept(keyspace);
        copyingUndo.keepCleared(keyspace.clear(), parts.removals);
        if (this.rules.removalRevisions) parts.removals = new Removals(at);
        break;
      }
      default:
        keyspace.delete(key);
        if (this.rules.removalRevisions) parts.removals.removed(key, at, database);
        if (code === EXPIRED) this.progress.expiredKeys++;
    }
    const bytes = keyTo - keyFrom + valueTo - valueFrom;
    const growth = keyspace.dataBytes - dataBytes;
    this.work.measureStored(bytes, growth, CHANGE_UNITS);
    if (undo !== null) this.spendOnUndo(isFlush, undo.bytes - keptBytes + Math.min(0, growth));
    const { awaitedKeys } = this;
    if (awaitedKeys.count > 0) {
      if (isFlush) awaitedKeys.allChanged();
      else awaitedKeys.changed(fullName(database, byteString(key, keyFrom, keyTo)));
    }
    if (code !== UPDATE)
      parts.history.append(code, at, key, keyFrom, keyTo, value, valueFrom, valueTo, database);
    if (hasEvents) this.publish(code, key.subarray(keyFrom, keyTo), typeBefore, type, deadlineMs);
  }

  /** @param doubledBytes how much of the key is in memory twice until the savepoint ends */
  private spendOnUndo(isFlush: boolean, doubledBytes: number): void {
    if (this.runsScript) this.spend(isFlush ? CLEARED_UNITS : KEPT_UNITS);
    if (doubledBytes > 0) this.spend(doubledBytes * DOUBLED_BYTE_UNITS);
  }

  /** Records in the history that a collection has changed. */
  private recordUpdate(at: Revision, key: Uint8Array, type: ValueType): void {
    this.held += UPDATED_BYTES + key.length;
    const word = typeWord(type);
    this.parts.history.append(UPDATE, at, key, 0, key.length, word, 0, word.length, this.database);
  }

  private changeRevision(): Revision {
    assert(this.reading === null, () => 'a read changes the state');
    if (!this.progress.hasChanged) {
      this.progress.hasChanged = true;
      this.progress.revision = revision(this.progress.revision + 1);
    }
    return this.progress.revision;
  }

  /** Publishes the key events for one change. @param typeBefore undefined if the key didn't exist */
  private publish(
    code: ChangeCode,
    key: Uint8Array,
    typeBefore: ValueType | undefined,
    type: ValueType,
    deadlineMs: number,
  ): void {
    const { set, del } = this.eventNames;
    if (code === EXPIRE)
      this.notifyKeyEvent('g', deadlineMs === NO_DEADLINE ? 'persist' : 'expire', key);
    else if (code === EXPIRED) this.notifyKeyEvent('x', 'expired', key);
    else if (code === DEL && del !== null) this.notifyKeyEvent('g', del, key);
    else if (code === SET || code === UPDATE) {
      const isNew = typeBefore === undefined && (set !== null || this.hasCompleteKeyEvents);
      if (isNew) this.notifyKeyEvent('n', 'new', key);
      if (set === 'set') this.notifyOverwritten(key, typeBefore, type);
      if (set !== null) this.notifyKeyEvent(groupOf(type), set, key);
    }
  }

  /** Whether key events are enabled, and the feature level allows the events that older builds omit. */
  get hasCompleteKeyEvents(): boolean {
    return this.parts.keyEvents !== 0 && this.rules.completeKeyEvents;
  }

  /**
   * Publishes the key events for replacing a key's whole value.
   * @param before the type of the old value; undefined if the key is new
   */
  notifyOverwritten(key: Uint8Array, before: ValueType | undefined, after: ValueType): void {
    if (before === undefined) return;
    this.notifyKeyEvent('o', 'overwritten', key);
    if (typeName(before) !== typeName(after)) this.notifyKeyEvent('c', 'type_changed', key);
  }

  /** Publishes an event of a key, if the cluster is set to do so. */
  notifyKeyEvent(group: EventGroup, event: string, key: Uint8Array): void {
    const { keyEvents } = this.parts;
    if ((keyEvents & EVENT_BITS[group]) === 0) return;
    const name = byteString(key);
    const { database } = this;
    if ((keyEvents & KEYSPACE) !== 0) this.sendMessage(`__keyspace@${database}__:${name}`, event);
    if ((keyEvents & KEYEVENT) !== 0) this.sendMessage(`__keyevent@${database}__:${event}`, name);
  }

  /** Sends a message to this node's subscribers when the entry ends, unless the command is undone. */
  sendMessage(channel: string, text: string, isSharded = false): void {
    this.held += MESSAGE_BYTES + channel.length + text.length;
    this.publications.add(channel, text, isSharded);
  }

  /** Replaces everything with the state of a snapshot. */
  restore(state: RestoredState, lastApplied: Index): void {
    const { commons } = state.databases;
    commons.advanceClock(this.clockMs);
    commons.age.work = this.work;
    commons.age.commit();
    this.databases = state.databases;
    this.select(0);
    state.parts.history.bytesMax = this.parts.history.bytesMax;
    state.parts.sessions.limits = this.parts.sessions.limits;
    this.parts = state.parts;
    this.adoptSettings();
    this.progress.revision = state.revision;
    this.appliedIndex = lastApplied;
    this.raiseFeatureLevel(state.featureLevel);
    this.parts.users.raiseFeatureLevel(this.level);
    this.advanceClock(state.clockMs);
  }

  /** A hash of everything in the state except keys: users, scripts, sessions and so on. */
  get partsDigest(): number {
    return partsDigest(this.parts);
  }

  /** A hash of the whole state (snapshot/state-hash.ts). It is maintained incrementally, so a call is
   *  cheap. */
  hash(): number {
    const { commons, digest } = this.databases;
    const whole = (digest + partsDigest(this.parts)) | 0;
    return stateHash(whole, this.progress.revision, commons.keysCreated);
  }

  /** Searches for corrupt memory in everything that stores values (memory/reread.ts). */
  *reread(findings: RereadFindings): Reread {
    for (const keyspace of this.databases.all) yield* keyspace.reread(findings);
    const { history, scripts, sessions, users } = this.parts;
    for (const part of [users, scripts, sessions, history]) yield* part.reread(findings);
  }

  /** Begins a snapshot of the current state, which can be read while the state keeps changing. Only one
   *  may be in progress. */
  beginSnapshot(): StateSnapshot {
    const { databases, level, parts } = this;
    return new StateSnapshot(databases, this.revision, level, encodeParts(parts));
  }
}
