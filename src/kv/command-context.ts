import { assert } from '../base/assert.ts';
import { EMPTY_BYTES } from '../base/bytes.ts';
import type { Revision } from '../base/ids.ts';
import type { StateLimits } from '../base/limits.ts';
import type { ErrorReply, Reply } from '../base/reply.ts';
import type { Account, Users } from './access/users.ts';
import {
  DEL,
  EXPIRE,
  EXPIRED,
  FLUSHALL,
  FLUSHDB,
  type History,
  SET,
  UPDATE,
} from './changes/history.ts';
import { FIELD_EXPIRY_EVENTS, groupOf } from './changes/key-events.ts';
import { borrowedBlock } from './collections/block.ts';
import type { BlockAge } from './collections/block-age.ts';
import { Fields } from './collections/fields.ts';
import { type Stored, SUMMARY_BYTES, summaryOf } from './collections/stored.ts';
import { typeName, ValueType } from './collections/value-type.ts';
import { outOfMemory, ReplyTooLong, replyTooLong, tooMuchWork } from './commands/errors.ts';
import { isLongerThan, PAGE_BYTES } from './commands/reply-size.ts';
import { Lookups } from './lookups.ts';
import { NO_DEADLINE } from './memory/cells.ts';
import type { HashKey } from './memory/half-sip-hash.ts';
import type { KeptItem } from './memory/keyspace.ts';
import { bytesWithMargin } from './memory-margin.ts';
import type { ChangedSettings } from './redis-settings.ts';
import { ReplicatedState } from './replicated-state.ts';
import { microsecondsOf, nextScriptTime } from './script-time.ts';
import type { ScriptCache } from './scripts/script-cache.ts';
import type { ScriptEngine } from './scripts/script-call.ts';
import type { Sessions } from './sessions/sessions.ts';
import { TooMuchWork } from './work.ts';

/** Above `maxmemory`, a command has to be undone if it adds data. It is refused if the undo would have to
 *  keep more than this many bytes. */
const UNDO_BYTES_MAX = 64 * 1024 * 1024;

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
 * What commands may do with the replicated state. A command reads `keyspace` and writes with the methods
 * below.
 *
 * From its deadline on, a key doesn't exist for any command. It is removed soon after (`removeDue`),
 * or by the next write to it.
 */
export class CommandContext extends ReplicatedState {
  /** The user of the current command, if it has limited permissions; null: everything is allowed. */
  actor: Account | null = null;
  /** The longest reply of the current command. In a transaction, it is the rest of the limit. */
  replyRoom: number = this.limits.replyBytesMax;
  /** Whether a limit that the current command reaches undoes a transaction. */
  runsTransaction = false;
  readonly lookups: Lookups = new Lookups();
  /** The `CommandScope` of the current entry, for its scripts. */
  scope = { flushable: 0, isSelectRefused: false };
  private readonly newScriptEngine: (state: CommandContext) => ScriptEngine;
  /** The engine that runs Lua scripts; null until the first script needs it. */
  private engine: ScriptEngine | null = null;
  private isGrowthGuarded = false;

  constructor(
    hashKey: HashKey,
    limits: StateLimits,
    newScriptEngine: (state: CommandContext) => ScriptEngine,
  ) {
    super(hashKey, limits);
    this.newScriptEngine = newScriptEngine;
  }

  /** The sources that EVALSHA can run. */
  get scripts(): ScriptCache {
    return this.parts.scripts;
  }

  /** The callback that lets the node send heartbeats. A long script calls it regularly. */
  get whileBusy(): () => void {
    return this.work.whileBusy;
  }

  /** Runs scripts on this state. */
  get scriptEngine(): ScriptEngine {
    this.engine ??= this.newScriptEngine(this);
    return this.engine;
  }

  get users(): Users {
    return this.parts.users;
  }

  /** Which changes of keys are published: the bits of changes/key-events.ts. */
  get keyEvents(): number {
    return this.parts.keyEvents;
  }

  set keyEvents(bits: number) {
    this.parts.keyEvents = bits;
  }

  /** The values that clients have set for `script-steps-max` and for the Redis settings that DKVS
   *  ignores. */
  get settings(): ChangedSettings {
    return this.parts.settings;
  }

  set settings(changed: ChangedSettings) {
    this.parts.settings = changed;
    this.adoptSettings();
  }

  /** The change feed, for reading. */
  get history(): Pick<History, 'read' | 'visitKeys'> {
    return this.parts.history;
  }

  /** The sessions, which make commands take effect once. Only the state machine uses them. */
  get sessions(): Sessions {
    return this.parts.sessions;
  }

  /** Session ids from before this log index are refused. */
  get sessionsFrom(): number {
    return this.parts.sessionsFrom;
  }

  /** The current time for a command, in ms since 1970: the log's clock, or for a read that bypasses the
   *  log, its own time if that is later. */
  get timeMs(): number {
    return this.reading === null ? this.clockMs : Math.max(this.clockMs, this.reading.timeMs);
  }

  /** The revision at which the log's time became unsettled; null while it is settled. */
  get unsettledSince(): Revision | null {
    return this.parts.unsettledSince;
  }

  set unsettledSince(since: Revision | null) {
    this.parts.unsettledSince = since;
  }

  /** The reply to TIME in a script, in µs since 1970. Each call changes the state (script-time.ts). */
  takeScriptTime(): bigint {
    const { clockMs, parts } = this;
    if (!this.rules.risingScriptTime) return microsecondsOf(clockMs);
    assert(this.reading === null, () => 'a read changes the state');
    parts.scriptTimeUs = nextScriptTime(parts.scriptTimeUs, clockMs);
    return parts.scriptTimeUs;
  }

  /** The `maxmemory` limit on the size of the data, in bytes; 0 means no limit. */
  get dataBytesMax(): number {
    return this.parts.dataBytesMax;
  }

  set dataBytesMax(bytes: number) {
    this.parts.dataBytesMax = bytes;
  }

  get isOutOfMemory(): boolean {
    const { dataBytesMax } = this.parts;
    return dataBytesMax !== 0 && this.dataBytes > dataBytesMax;
  }

  /**
   * The revision at which a key was last written. For a missing key, it is the revision of the last
   * removal in the key's hash slot, or 0 if there was none. So if two calls return the same revision, the
   * key was not changed in between.
   */
  revisionOf(key: Uint8Array): Revision {
    const { currentKeyspace: keyspace } = this;
    // An expired key is removed first, so that its removal has a revision that WATCH can compare.
    if (keyspace.hasDue && !keyspace.has(key)) {
      if (this.reading === null) this.removeIfDue(key);
      else this.reading.needsEntry = true;
    }
    return keyspace.get(key)?.modRevision ?? this.parts.removals.revisionOf(key, this.database);
  }

  /**
   * Runs a read-only command without a log entry.
   * @param timeMs the time now, in ms since 1970
   * @param expires whether keys whose deadline is at or before `timeMs` count as missing. Otherwise the
   *   log's clock decides, as for writes.
   * @returns null if the command has to go through the log
   */
  read(timeMs: number, expires: boolean, command: () => Reply): Reply | null {
    const reading = { timeMs, needsEntry: false };
    this.reading = reading;
    this.work.beginEntry();
    const reply = expires ? this.databases.commons.at(timeMs, command) : command();
    this.reading = null;
    return reading.needsEntry ? null : reply;
  }

  /**
   * Every command runs within this method, also in a script or transaction. If the command replies with
   * an error or exceeds a limit, its changes to collections are rolled back, so it has changed nothing.
   * It can't fail after it has written a key, because limits don't apply from then on.
   * @param replyRoom the longest reply that the command may have
   */
  allOrNothing(command: () => Reply, replyRoom: number = this.limits.replyBytesMax): Reply {
    const { publications, replyRoom: outerRoom, work } = this;
    work.settle();
    if (work.isExhausted) return tooMuchWork;
    const { count } = publications;
    this.stage = 'preparing';
    work.mayStop();
    this.replyRoom = replyRoom;
    let reply = catchLimitErrors(command);
    if (this.mayFail && this.isTooLong(reply)) reply = replyTooLong(this.limits.replyBytesMax);
    this.replyRoom = outerRoom;
    work.mustFinish();
    work.settle();
    this.blockAge.rollBack();
    if (reply.kind === 'error') this.failed(reply, count);
    this.stage = 'compound';
    return reply;
  }

  /**
   * Discards the messages of a failed command, and asserts that the command leaves no write behind.
   * @param published the number of messages before the command
   */
  private failed(reply: ErrorReply, published: number): void {
    if (this.stage === 'preparing') this.publications.truncate(published);
    const isUndone = this.isGrowthGuarded && reply === outOfMemory;
    assert(this.stage !== 'writing' || isUndone, () => `a command wrote, then said: ${reply.text}`);
  }

  /** Whether a reply exceeds `replyRoom`. Older builds limit only the elements of lists (`ReplyList`). */
  isTooLong(reply: Reply): boolean {
    if (!this.rules.limitOnAllReplies) return false;
    return isLongerThan(reply, this.replyRoom, this.work);
  }

  /** Whether a command that can leave the rest to its next call, such as XREAD, ends its reply at this
   *  size. It doesn't in a transaction or script, whose next command might delete the rest. */
  isPageFull(bytes: number): boolean {
    if (bytes <= PAGE_BYTES) return false;
    return !this.rules.wholeTransactions || !(this.runsTransaction || this.runsScript);
  }

  /** Whether the current command has changed no key yet, so that a limit may end it. */
  get mayFail(): boolean {
    return this.stage === 'preparing';
  }

  /** Whether a command that runs above `maxmemory` has changed too much data to keep for an undo, so that
   *  it must fail with `outOfMemory`. */
  get isUndoTooLarge(): boolean {
    return this.isGrowthGuarded && this.undoBytes > UNDO_BYTES_MAX;
  }

  /**
   * Runs a command while the data is above `maxmemory`. A command that leaves more data than before is
   * undone, unless it may use the margin for job workers (memory-margin.ts).
   * @param command returns `outOfMemory` if it can't be finished
   * @param bytesBefore for a command of a script, the size of the data when the script started
   */
  undoIfDataGrows(command: () => Reply, bytesBefore: number = this.dataBytes): Reply {
    if (!this.rules.exactMaxmemory) return outOfMemory;
    let reply: Reply = outOfMemory;
    const wasGrowthGuarded = this.isGrowthGuarded;
    this.isGrowthGuarded = true;
    this.attempt(() => {
      const result = command();
      if (result === outOfMemory || this.dataBytes > this.bytesAllowed(bytesBefore)) return false;
      reply = result;
      return true;
    });
    this.isGrowthGuarded = wasGrowthGuarded;
    return reply;
  }

  private bytesAllowed(bytesBefore: number): number {
    const hasMargin = this.progress.hasShrunkCollection && this.rules.maxmemoryMargin;
    return hasMargin ? bytesWithMargin(bytesBefore, this.dataBytesMax) : bytesBefore;
  }

  /** Sets a key to a string, and removes any deadline that it had. */
  set(key: Uint8Array, value: Uint8Array): void {
    this.setSlices(key, 0, key.length, value, 0, value.length);
  }

  /** Sets a key to a string, and keeps the key's deadline. */
  setKeepingDeadline(key: Uint8Array, value: Uint8Array): void {
    const deadlineMs = this.deadlineOf(key) ?? NO_DEADLINE;
    this.setSlices(key, 0, key.length, value, 0, value.length, deadlineMs);
  }

  /** Sets a key to a string with a deadline in ms since 1970, or null for none. If the deadline has
   *  passed, the key is deleted. */
  setExpiring(key: Uint8Array, value: Uint8Array, deadlineMs: number | null): void {
    if (deadlineMs === null) this.set(key, value);
    else if (deadlineMs <= this.clockMs) this.delete(key);
    else {
      this.setSlices(key, 0, key.length, value, 0, value.length, deadlineMs);
      if (this.eventNames.set === 'set') this.notifyKeyEvent('g', 'expire', key);
    }
  }

  /**
   * Sets a key to a string, copying both from ranges of larger arrays.
   * @param deadlineMs later than the clock, or NO_DEADLINE
   */
  setSlices(
    key: Uint8Array,
    keyFrom: number,
    keyTo: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
    deadlineMs = NO_DEADLINE,
  ): void {
    if (this.currentKeyspace.hasDue) this.removeIfDue(key.subarray(keyFrom, keyTo));
    this.change(SET, key, keyFrom, keyTo, value, valueFrom, valueTo, deadlineMs);
  }

  /** Counts the keys of a reading command as hits and misses. */
  countLookups(command: object): void {
    this.lookups.count(this.currentKeyspace, command);
  }

  /** Whether the key exists and has a value of another type. */
  hasOtherType(key: Uint8Array, type: ValueType): boolean {
    const { currentKeyspace: keyspace } = this;
    if (type === ValueType.String && !keyspace.hasCollections) return false;
    const own = keyspace.typeOf(key);
    return own !== undefined && typeName(own) !== typeName(type);
  }

  /** The context that the block trees of all collections share. It is needed to open a collection. */
  get blockAge(): BlockAge {
    return this.currentKeyspace.age;
  }

  /** The elements of a key, to be read; none if the key doesn't exist. */
  elements(key: Uint8Array): Stored {
    const { currentKeyspace: keyspace } = this;
    return keyspace.has(key) ? keyspace.collection(key) : EMPTY_BYTES;
  }

  /** The elements of a key, to be changed. The changes count only if `saveCollection` follows. */
  openElements(key: Uint8Array): Stored {
    this.copyingUndo.keep(key);
    return this.elements(key);
  }

  /** The type of a key's collection, and its number of elements. A missing key or a string has the type
   *  string and the count 0. */
  elementsOf(key: Uint8Array): ElementCount {
    const { currentKeyspace: keyspace } = this;
    const type = keyspace.typeOf(key);
    if (type === undefined || type === ValueType.String)
      return { type: ValueType.String, count: 0 };
    const stored = keyspace.collection(key);
    const { count } = stored instanceof Uint8Array ? borrowedBlock(stored)! : stored.root;
    return { type, count };
  }

  /**
   * Stores a collection whose elements have changed, or deletes the key if the collection is empty.
   * @param keepsDeadline false if the collection replaces the key's old value, and so removes its
   *   deadline
   */
  saveCollection(
    key: Uint8Array,
    type: ValueType,
    { count, stored }: Collection,
    keepsDeadline = true,
  ): void {
    const { dataBytes } = this;
    if (count > 0) {
      this.spendOnBytes(stored instanceof Uint8Array ? stored.length : SUMMARY_BYTES);
      const isSmall = stored instanceof Uint8Array;
      const item = isSmall
        ? { type, value: stored, large: null }
        : { type, value: summaryOf(stored), large: stored };
      if (!keepsDeadline && this.hasCompleteKeyEvents)
        this.notifyOverwritten(key, this.currentKeyspace.typeOf(key), type);
      this.put(key, item, (keepsDeadline ? this.deadlineOf(key) : null) ?? NO_DEADLINE);
    } else {
      const { set } = this.eventNames;
      if (set !== null) this.notifyKeyEvent(groupOf(type), set, key);
      this.delete(key);
    }
    // Job workers may exceed `maxmemory` a little, and are recognised by shrinking a collection. Streams
    // don't count, because producers trim a stream when they add to it.
    if (this.dataBytes < dataBytes && type !== ValueType.Stream)
      this.progress.hasShrunkCollection = true;
  }

  /** A copy of a key's value and deadline, for RENAME and COPY. The key must exist. */
  copyOf(key: Uint8Array): KeptItem {
    const item = this.currentKeyspace.itemOf(key)!;
    if (item.large !== null) this.blockAge.protect();
    return { ...item, value: item.value.slice() };
  }

  /** Gives a key a value of any type. @param deadlineMs later than the clock, or NO_DEADLINE */
  put(
    key: Uint8Array,
    { value, type, large }: Pick<KeptItem, 'value' | 'type' | 'large'>,
    deadlineMs: number,
  ): void {
    if (this.currentKeyspace.hasDue) this.removeIfDue(key);
    const code = type === ValueType.String ? SET : UPDATE;
    this.change(code, key, 0, key.length, value, 0, value.length, deadlineMs, type, large);
  }

  /** When the key expires, in ms since 1970; null if it doesn't exist or has no deadline. */
  deadlineOf(key: Uint8Array): number | null {
    const deadlineMs = this.currentKeyspace.get(key)?.deadlineMs ?? NO_DEADLINE;
    return deadlineMs === NO_DEADLINE ? null : deadlineMs;
  }

  /** Changes the deadline of a key, and its revision. If the deadline has passed, the key is deleted.
   *  @param deadlineMs in ms since 1970; null removes it
   *  @returns whether the key existed. */
  setDeadline(key: Uint8Array, deadlineMs: number | null): boolean {
    if (deadlineMs !== null && deadlineMs <= this.clockMs) return this.delete(key);
    if (!this.currentKeyspace.has(key)) return false;
    this.changeKey(EXPIRE, key, deadlineMs ?? NO_DEADLINE);
    return true;
  }

  /** @returns whether the key existed. */
  delete(key: Uint8Array): boolean {
    const { currentKeyspace: keyspace } = this;
    const exists = keyspace.has(key);
    if (exists) this.changeKey(DEL, key);
    else if (!keyspace.hasDue && !this.rules.undoWithoutMissingKeys) {
      // Deleting a missing key leaves nothing to undo. But older builds count the work of recording the
      // key, and all nodes must count alike.
      this.copyingUndo.keep(key);
    }
    return exists;
  }

  /** Removes keys whose deadline has passed, and then fields of hashes: the earliest deadline first, and
   *  among equal ones the lowest database and the oldest key. */
  removeDue(keysMax: number): void {
    for (let left = keysMax; left > 0 && this.earliestDeadlineMs <= this.clockMs; ) {
      const keyspace = this.databases.nextToExpire;
      this.select(keyspace.database);
      if (keyspace.hasDue) {
        this.changeKey(EXPIRED, keyspace.earliestKey);
        left--;
      } else left -= this.removeDueFields(left);
    }
    this.select(0);
  }

  /**
   * Removes expired fields from the hash with the earliest field deadline.
   * @returns how many were removed
   */
  private removeDueFields(fieldsMax: number): number {
    const key = this.currentKeyspace.keyOfEarliestField.slice();
    const hash = new Fields(this.blockAge, this.openElements(key));
    let removed = 0;
    for (; removed < fieldsMax; removed++) {
      const next = hash.nextToExpire;
      if (next === undefined || next.deadlineMs > this.clockMs) break;
      hash.delete(next.nameBytes);
    }
    this.eventNames = FIELD_EXPIRY_EVENTS;
    this.saveCollection(key, ValueType.Hash, hash);
    return removed;
  }

  /** Removes a key that has expired but is still stored, so that it can be created again. */
  private removeIfDue(key: Uint8Array): void {
    const { currentKeyspace: keyspace } = this;
    if (keyspace.has(key)) return;
    if (keyspace.isStored(key)) this.changeKey(EXPIRED, key);
    else this.copyingUndo.keep(key);
  }

  /** Deletes the keys of all databases, in constant time. */
  clear(): void {
    if (this.databases.storedSize > 0) this.changeKey(FLUSHALL, EMPTY_BYTES);
  }

  clearDatabase(): void {
    if (this.keyspace.storedSize > 0) this.changeKey(FLUSHDB, EMPTY_BYTES);
  }
}

/** Runs a command. If it throws because it exceeds a limit, the exception becomes its error reply. */
function catchLimitErrors(command: () => Reply): Reply {
  try {
    return command();
  } catch (error) {
    if (error instanceof ReplyTooLong) return error.reply;
    if (error instanceof TooMuchWork) return tooMuchWork;
    throw error;
  }
}
