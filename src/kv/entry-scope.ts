import { assert } from '../base/assert.ts';
import { type Index, type Revision, revision } from '../base/log/ids.ts';
import { Prng } from '../base/prng.ts';
import type { ErrorReply, Reply } from '../base/replies/reply.ts';
import type { Account } from './access/users.ts';
import { WrittenKeys } from './allowance/written-keys.ts';
import { UpdatedKeys } from './changes/updated-keys.ts';
import {
  allowanceExceeded,
  memoryFull,
  outOfMemory,
  replyTooLong,
  tooMuchWork,
} from './commands/errors.ts';
import { isLongerThan, pageBytesOf } from './commands/reply-size.ts';
import { CopyingUndo } from './earlier/copying-undo.ts';
import { catchLimitErrors } from './limit-errors.ts';
import type { Keyspace } from './memory/keyspace.ts';
import { bytesWithMargin, firstPartEnd, marginEnd, Takings } from './memory-margin.ts';
import { mix } from './murmur3.ts';
import type { CommandListener, Observers } from './observers.ts';
import { Borrower, repaid, totalOf, withLoan } from './overdrafts.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { allOf, fieldsOf, type Savepoint } from './savepoint.ts';
import { microsecondsOf, nextScriptTime } from './script-time.ts';

/** Above `maxmemory`, a command has to be undone if it adds data. It is refused if the undo would have to
 *  keep more than this many bytes. */
const UNDO_BYTES_MAX = 64 * 1024 * 1024;

/** The heap bytes of each key in `updated`, besides its name. */
const UPDATED_BYTES = 64;

/**
 * How far the current command has come. While it is `preparing`, it can still fail without a trace. Once
 * it is `writing` keys, it must succeed. A `compound` command has run others, or removed expired keys,
 * and these changes stay whatever it replies.
 */
type CommandStage = 'preparing' | 'writing' | 'compound';

/** What scripts need of the entry's `CommandScope`. */
interface FlushPermissions {
  readonly flushable: number;
  readonly isSelectRefused: boolean;
}

/** What commands may use of their entry. They can't begin or end it, or change its user. */
export type CommandEntry = Pick<
  EntryScope,
  | 'actor'
  | 'database'
  | 'select'
  | 'inDatabase'
  | 'random'
  | 'runsScript'
  | 'runsTransaction'
  | 'writeLease'
  | 'limitsAllGrowth'
  | 'admitAddition'
  | 'takings'
  // For commands with long replies:
  | 'replyBudget'
  | 'mayFail'
  | 'isTooLong'
  | 'pageBytes'
  | 'isPageFull'
  | 'mayEndPage'
  // For code that runs other commands:
  | 'allOrNothing'
  | 'countLookups'
  | 'listener'
  | 'noteScriptError'
  | 'attemptScript'
  | 'attemptTransaction'
  | 'attempt'
  | 'undoIfDataGrows'
  | 'isUndoTooLarge'
  | 'admitGrowth'
  | 'leasedBytes'
  | 'noteAllowOom'
  | 'heldBytes'
  | 'writtenBytes'
  | 'flushPermissions'
  | 'takeScriptTime'
>;

/**
 * What matters only while one entry is applied, or one read runs: its user and database, how far its
 * current command has come, and its savepoints. No snapshot has any of it. One object serves all entries.
 */
export class EntryScope {
  /** The savepoints of keys below feature level 9. */
  readonly copyingUndo = new CopyingUndo();
  readonly takings = new Takings();
  readonly written: WrittenKeys;
  private readonly state: ReplicatedState;
  private readonly observers: Observers;

  // The entry.

  /** Between entries, it is database 0. */
  private currentKeyspace: Keyspace;
  private account: Account | null = null;
  private permissions: FlushPermissions = { flushable: 0, isSelectRefused: false };
  /** Whether this node answers the command. Every node runs a script, but only one counts its lookups. */
  private isAwaited = false;
  /** Set only while a read-only command runs without a log entry. */
  private reading: { readonly timeMs: number; needsEntry: boolean } | null = null;
  /** What a rollback takes back, besides `updated`. */
  private readonly progress = {
    /** Whether the entry has changed a key, and so has already incremented the revision. */
    hasChanged: false,
    hasShrunkCollection: false,
    leasedBytes: 0,
  };
  private readonly updated = new UpdatedKeys();
  /** The heap bytes that the current entry holds, not counting those of savepoints (see `heldBytes`). */
  private held = 0;
  /** How many random number generators the current entry has used. */
  private draws = 0;
  private allowsOom = false;
  /** The value of `unborrowedBytes` before the entry; 0 if there was no overdraft. */
  private unborrowedBefore = 0;

  // The current command, and what it runs within.

  private stage: CommandStage = 'compound';
  private room: number;
  private isInScript = false;
  private isInTransaction = false;
  private isGrowthGuarded = false;
  /** The `bytesBefore` of `undoIfDataGrows`, while it runs a command that `storesOneString`. */
  private bytesBeforeString: number | null = null;

  constructor(state: ReplicatedState, observers: Observers) {
    this.state = state;
    this.observers = observers;
    this.written = new WrittenKeys(state.work.memory);
    this.currentKeyspace = state.databases.open(0);
    this.room = state.limits.replyBytesMax;
  }

  /** Starts an entry. Its changes share one revision. */
  begin(index: Index, isAwaited: boolean): void {
    this.state.advanceIndex(index);
    this.isAwaited = isAwaited;
    this.progress.hasChanged = false;
    this.progress.hasShrunkCollection = false;
    this.draws = 0;
    this.held = 0;
    this.progress.leasedBytes = 0;
    this.allowsOom = false;
    this.unborrowedBefore = this.state.parts.overdrafts === null ? 0 : this.unborrowedBytes;
    this.updated.reset();
    this.written.beginEntry();
    this.state.work.beginEntry();
  }

  /** Sets the memory that the entry may take (allowance/work-memory.ts). */
  allow(bytes: number): void {
    this.state.work.memory.bytesMax = bytes;
  }

  /** Gives the entry this revision, whether it changes keys or not. */
  fixRevision(at: Revision): void {
    this.state.advanceRevision(at);
    this.progress.hasChanged = true;
  }

  actAs(actor: Account | null): void {
    this.account = actor;
  }

  allowFlushes(permissions: FlushPermissions): void {
    this.permissions = permissions;
  }

  /** Ends an entry. */
  end(): void {
    this.state.parts.history.settle(this.state.revision);
    this.state.databases.limitPendingHashes();
    if (this.state.parts.overdrafts !== null) this.repay();
  }

  private repay(): void {
    const freedBytes = this.unborrowedBefore - this.unborrowedBytes;
    this.state.update({ overdrafts: repaid(this.state.parts.overdrafts, freedBytes) });
  }

  private get unborrowedBytes(): number {
    return this.state.dataBytes - totalOf(this.state.parts.overdrafts);
  }

  /**
   * Runs a read-only command without a log entry.
   * @param timeMs the time now, in ms since 1970
   * @param expires whether keys whose expiry time is at or before `timeMs` count as missing. Otherwise
   *   the log's clock decides, as for writes.
   * @returns null if the command has to go through the log
   */
  read(timeMs: number, expires: boolean, command: () => Reply): Reply | null {
    const reading = { timeMs, needsEntry: false };
    this.reading = reading;
    this.isAwaited = true;
    this.held = 0;
    this.written.beginEntry();
    this.state.work.beginEntry();
    const reply = expires ? this.state.databases.commons.at(timeMs, command) : command();
    this.reading = null;
    return reading.needsEntry ? null : reply;
  }

  /** Whether the current command runs without a log entry. */
  get isRead(): boolean {
    return this.reading !== null;
  }

  /** Call it before a change that a read-only command may cause.
   *  @returns false in a read without an entry, which then has to go through the log */
  requireEntry(): boolean {
    if (this.reading !== null) this.reading.needsEntry = true;
    return this.reading === null;
  }

  /** The user of the current command, if it has limited permissions; null: everything is allowed. */
  get actor(): Account | null {
    return this.account;
  }

  get flushPermissions(): FlushPermissions {
    return this.permissions;
  }

  /** The current time for a command, in ms since 1970: the log's clock, or for a read that bypasses the
   *  log, its own time if that is later. */
  get timeMs(): number {
    return this.reading === null
      ? this.state.clockMs
      : Math.max(this.state.clockMs, this.reading.timeMs);
  }

  /** The reply to TIME in a script, in µs since 1970. Each call changes the state (script-time.ts). */
  takeScriptTime(): bigint {
    const { clockMs, parts, rules } = this.state;
    if (!rules.risingScriptTime) return microsecondsOf(clockMs);
    assert(this.reading === null, () => 'a read changes the state');
    const scriptTimeUs = nextScriptTime(parts.scriptTimeUs, clockMs);
    this.state.update({ scriptTimeUs });
    return scriptTimeUs;
  }

  /** Creates a random number generator. Each call uses another seed, and all nodes use the same seeds. */
  random(): Prng {
    return new Prng(mix(this.state.lastApplied % 2 ** 32, this.draws++));
  }

  // The selected database.

  get keyspace(): Keyspace {
    return this.currentKeyspace;
  }

  /** The selected database, to which all keys refer. */
  get database(): number {
    return this.currentKeyspace.database;
  }

  /** Changes the database until the surrounding `inDatabase` ends. */
  select(database: number): void {
    this.currentKeyspace = this.state.databases.open(database);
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

  // One command.

  /**
   * Every command runs within this method, also in a script or transaction. If the command replies with
   * an error or exceeds a limit, its changes to collections are rolled back, so it has changed nothing.
   * It can't fail after it has written a key, because limits don't apply from then on.
   * @param replyBudget the longest reply that the command may have
   */
  allOrNothing(command: () => Reply, replyBudget: number = this.state.limits.replyBytesMax): Reply {
    const { work } = this.state;
    const outerBudget = this.room;
    work.settle();
    if (work.isExhausted) return tooMuchWork;
    const isInner = this.isInScript || this.isInTransaction;
    if (isInner) work.memory.removalBytesLeft = 0;
    if (!work.memory.beginCommand(isInner ? this.heldBytes + this.written.bytes : 0))
      return allowanceExceeded(work.memory.bytesMax);
    const { count } = this.observers.publications;
    this.stage = 'preparing';
    work.mayStop();
    this.room = replyBudget;
    let reply = catchLimitErrors(command, work.memory.bytesMax);
    if (this.mayFail && this.isTooLong(reply))
      reply = replyTooLong(this.state.limits.replyBytesMax);
    this.room = outerBudget;
    work.mustFinish();
    work.settle();
    this.currentKeyspace.treeContext.rollBack();
    if (reply.kind === 'error') this.failed(reply, count);
    this.stage = 'compound';
    return reply;
  }

  /**
   * Discards the messages of a failed command, and asserts that the command leaves no write behind.
   * @param published the number of messages before the command
   */
  private failed(reply: ErrorReply, published: number): void {
    if (this.stage === 'preparing') this.observers.publications.truncate(published);
    const isUndone = this.isGrowthGuarded && isOutOfMemory(reply);
    assert(this.stage !== 'writing' || isUndone, () => `a command wrote, then said: ${reply.text}`);
  }

  /** Whether the current command has changed no key yet, so that a limit may end it. */
  get mayFail(): boolean {
    return this.stage === 'preparing';
  }

  /** The longest reply of the current command. In a transaction, it is the rest of the limit. */
  get replyBudget(): number {
    return this.room;
  }

  /** Whether a reply exceeds `replyBudget`. Older builds limit only the elements of lists
   *  (`ReplyList`). */
  isTooLong(reply: Reply): boolean {
    if (!this.state.rules.limitOnAllReplies) return false;
    return isLongerThan(reply, this.room, this.state.work);
  }

  /** The length at which XREAD and similar commands leave the rest to their next call. */
  get pageBytes(): number {
    return pageBytesOf(this.state.work.memory.bytesMax);
  }

  /** Whether a command that can leave the rest to its next call, such as XREAD, ends its reply at this
   *  size. */
  isPageFull(bytes: number): boolean {
    return bytes > this.pageBytes && this.mayEndPage;
  }

  /** False in a transaction or script, whose next command might delete the rest of a reply. */
  get mayEndPage(): boolean {
    return !this.state.rules.wholeTransactions || !(this.runsTransaction || this.runsScript);
  }

  /** Counts the keys of a reading command as hits and misses. */
  countLookups(command: object): void {
    if (this.isAwaited) this.observers.lookups.count(this.currentKeyspace, command);
  }

  /** `Observers.onCommand`, if this node answers the entry. */
  get listener(): CommandListener | null {
    return this.isAwaited ? this.observers.onCommand : null;
  }

  /** Counts an error that a command returns to a script. */
  noteScriptError(reply: ErrorReply): void {
    if (this.isAwaited) this.observers.scriptErrors.add(reply);
  }

  // What the entry has changed.

  /**
   * Precedes each change of a key. From now on, no limit stops the command.
   * @param isExpiry whether an expired key is removed, after which the command may still fail
   * @returns the revision of the change
   */
  beginChange(isExpiry: boolean): Revision {
    const { state } = this;
    assert(this.reading === null, () => 'a read changes the state');
    state.work.mustFinish();
    if (!isExpiry) {
      this.stage = 'writing';
      this.currentKeyspace.treeContext.commit();
    } else if (this.stage === 'preparing') this.stage = 'compound';
    if (!this.progress.hasChanged) this.fixRevision(revision(state.revision + 1));
    return state.revision;
  }

  /** Notes a change of a collection. @returns whether the history needs a record (`UpdatedKeys`) */
  noteUpdate(serial: number, keyBytes: number): boolean {
    const isFirst = this.updated.add(serial);
    if (isFirst) this.hold(UPDATED_BYTES + keyBytes);
    return isFirst;
  }

  /** Notes another kind of change of a key, after which an update needs a new record. */
  forgetUpdate(serial: number): void {
    this.updated.delete(serial);
  }

  /** Lets the entry use the margin above `maxmemory` (memory-margin.ts). */
  noteShrunkCollection(): void {
    this.progress.hasShrunkCollection = true;
  }

  /** Notes a script with the flag `allow-oom`. */
  noteAllowOom(): void {
    this.allowsOom = true;
  }

  /** Runs the write of a lease. If the leases have memory left, no limit counts its bytes. */
  writeLease(write: () => Reply): Reply {
    const { state } = this;
    const bytesBefore = state.dataBytes;
    const reply = write();
    const bytes = state.dataBytes - bytesBefore;
    if (bytes > 0 && this.admit(Borrower.Lease, bytes, state.limitBytes))
      this.progress.leasedBytes += bytes;
    return reply;
  }

  /** The bytes that `writeLease` has admitted in this entry. */
  get leasedBytes(): number {
    return this.progress.leasedBytes;
  }

  /** Decides whether an entry above the memory limit may keep the data that it has added. */
  admitGrowth(bytesBefore: number, limitBytes: number, hasTaken: boolean): boolean {
    const bytes = this.state.dataBytes - this.leasedBytes - bytesBefore;
    const script = this.allowsOom ? Borrower.AllowOomScript : null;
    return bytes <= 0 || this.admit(hasTaken ? Borrower.Worker : script, bytes, limitBytes);
  }

  /** Whether the nodes' memory is full, so that even commands that `maxmemory` doesn't stop must ask
   *  `admitAddition`. */
  get limitsAllGrowth(): boolean {
    const { state } = this;
    return state.dataBytes >= state.memoryLimitBytes && state.rules.boundedGrowth;
  }

  /** Decides whether such a command may add this much data. It must not fail afterwards. */
  admitAddition(bytes: number, isWorker: boolean): boolean {
    // While takings are watched, `admitGrowth` decides at the end of the entry.
    if (bytes <= 0 || !this.limitsAllGrowth || this.takings.isWatching) return true;
    const borrower = isWorker ? Borrower.Worker : Borrower.AllowOomScript;
    return this.admit(borrower, bytes, this.state.memoryLimitBytes);
  }

  /** Admits added bytes within the margin, or else as an overdraft. @returns false if neither has room */
  private admit(borrower: Borrower | null, bytes: number, limitBytes: number): boolean {
    const { state } = this;
    const end = borrower === Borrower.Worker ? marginEnd : firstPartEnd;
    if (state.dataBytes <= end(limitBytes)) return true;
    if (borrower === null) return false;
    const overdrafts = withLoan(state.parts.overdrafts, borrower, bytes, limitBytes);
    if (overdrafts !== null) state.update({ overdrafts });
    return overdrafts !== null;
  }

  /** Adds to `heldBytes`, until the entry ends. */
  hold(bytes: number): void {
    this.held += bytes;
  }

  /** About how much heap the current entry holds for its changes and messages. It is the same on all
   *  nodes, with or without subscribers, so it can count against the memory of a script. */
  get heldBytes(): number {
    return this.held + this.state.databases.undoHeapBytes + this.copyingUndo.heapBytes;
  }

  /** About how much memory the entry's writes take, as long as they may be undone. */
  get writtenBytes(): number {
    return this.written.bytes;
  }

  // Savepoints.

  /** Runs `action`, and undoes all its changes and messages if it returns false. A SELECT within it
   *  ends with it. */
  attempt(action: () => boolean): void {
    const savepoint = this.savepoint();
    // Only the commands within may be stopped, because an exception would leave the savepoint open.
    this.state.work.mustFinish();
    if (this.inDatabase(this.database, action)) savepoint.commit();
    else savepoint.rollBack();
  }

  private savepoint(): Required<Savepoint> {
    const { currentKeyspace: keyspace, progress, state } = this;
    const start = {
      keysCreated: keyspace.keysCreated,
      entryRevision: progress.hasChanged ? state.revision : state.revision + 1,
      hasChanged: progress.hasChanged,
      stableSerials: state.rules.stableSerials,
    };
    return allOf([
      keyspace.treeContext.savepoint(),
      fieldsOf(progress),
      this.updated.savepoint(),
      this.observers.savepoint(),
      state.rules.fullSavepoints
        ? state.databases.savepoint(keyspace, start)
        : this.copyingUndo.savepoint(keyspace, state),
      state.savepoint(),
    ]);
  }

  /** An `attempt` during which `runsScript` holds. */
  attemptScript(script: () => boolean): void {
    const { isInScript } = this;
    this.isInScript = true;
    this.attempt(script);
    this.isInScript = isInScript;
  }

  /** Whether the current command was called by a script. */
  get runsScript(): boolean {
    return this.isInScript;
  }

  /** An `attempt` during which `runsTransaction` holds. */
  attemptTransaction(commands: () => boolean): void {
    const { isInTransaction } = this;
    this.isInTransaction = true;
    this.attempt(commands);
    this.isInTransaction = isInTransaction;
  }

  /** Whether a limit that the current command reaches undoes a transaction. */
  get runsTransaction(): boolean {
    return this.isInTransaction;
  }

  /**
   * Runs a command while the data is above `maxmemory`. A command that leaves more data than before is
   * undone, unless it may use the margin for job workers (memory-margin.ts).
   * @param command returns `outOfMemory` if it can't be finished
   * @param bytesBefore the size of the data without `leasedBytes`; in a script, when the script started
   * @param storesOneString see `Operation`
   */
  undoIfDataGrows(
    command: () => Reply,
    bytesBefore: number = this.state.dataBytes - this.leasedBytes,
    storesOneString = false,
  ): Reply {
    if (!this.state.rules.exactMaxmemory) return outOfMemory;
    let reply: Reply = this.state.outOfMemory;
    const wasGrowthGuarded = this.isGrowthGuarded;
    this.isGrowthGuarded = true;
    this.bytesBeforeString = storesOneString ? bytesBefore : null;
    this.attempt(() => {
      const result = command();
      if (isOutOfMemory(result) || this.state.dataBytes > this.bytesAllowed(bytesBefore))
        return false;
      reply = result;
      return true;
    });
    this.isGrowthGuarded = wasGrowthGuarded;
    this.bytesBeforeString = null;
    return reply;
  }

  /** Whether the current command is certain to be undone if it creates a key, whatever its value is. */
  get undoesNewKey(): boolean {
    const bytesBefore = this.bytesBeforeString;
    return bytesBefore !== null && this.state.dataBytes >= this.bytesAllowed(bytesBefore);
  }

  /** How large this entry may make the data, which is above the limit. */
  private bytesAllowed(bytesBefore: number): number {
    const { limitBytes, parts, rules } = this.state;
    const bytes = bytesBefore + this.leasedBytes;
    if (!this.progress.hasShrunkCollection || !rules.maxmemoryMargin) return bytes;
    // While takings are watched, `admitGrowth` applies the memory limit at the end of the entry.
    const maxmemory = parts.dataBytesMax || Number.POSITIVE_INFINITY;
    return bytesWithMargin(bytes, this.takings.isWatching ? maxmemory : limitBytes);
  }

  /** Whether a command that runs above `maxmemory` has changed too much data to keep for an undo, so that
   *  it must fail with `outOfMemory`. */
  get isUndoTooLarge(): boolean {
    return (
      this.isGrowthGuarded &&
      this.state.databases.undoBytes + this.copyingUndo.bytes > UNDO_BYTES_MAX
    );
  }
}

const isOutOfMemory = (reply: Reply): boolean => reply === outOfMemory || reply === memoryFull;
