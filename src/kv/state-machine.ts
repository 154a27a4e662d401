import { AssertionError, assert } from '../base/assert.ts';
import { defaultLimits, type StateLimits } from '../base/limits.ts';
import { allowanceOf, ceilingOf, memoryLimitOf } from '../base/log/command-time.ts';
import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/log/entry.ts';
import {
  decodeFeatureLevel,
  type FeatureLevel,
  isRiseOfNewCluster,
} from '../base/log/feature-level.ts';
import type { Index, Revision } from '../base/log/ids.ts';
import { asResult, error, OK, type Reply } from '../base/replies/reply.ts';
import { newFeeds, readChanges } from './access/permission-history.ts';
import { databaseRefusal } from './access/refusal.ts';
import type { Account } from './access/users.ts';
import { belowCeiling, mayOutgrow } from './ceiling.ts';
import type { ChangeRecorder } from './changes/change-recorder.ts';
import { KeyWriter } from './changes/key-writer.ts';
import { recallAll } from './changes/lending.ts';
import { CommandContext } from './command-context.ts';
import {
  type CommandSession,
  findOperation,
  scopeOf,
  sessionOf,
  timeOf,
  userOf,
} from './commands/command.ts';
import { run, runUnlessDataGrows } from './commands/definition.ts';
import { type AnyOperation, definitionWithCode } from './commands/definitions.ts';
import { outcome } from './commands/once.ts';
import { PlainSet } from './commands/strings/set.ts';
import { withAllDatabases } from './database-count.ts';
import { hasNoUser } from './entry-operation.ts';
import { EntryScope } from './entry-scope.ts';
import { Databases } from './memory/databases.ts';
import type { HashKey } from './memory/half-sip-hash.ts';
import { dropPassingBytes } from './memory/spare-buffers.ts';
import { Observers } from './observers.ts';
import { removalsAfter, removeDue } from './remove-due.ts';
import { ReplicatedState } from './replicated-state.ts';
import { newScriptHost } from './scripts/script-host.ts';
import { PAUSE_MS } from './sessions/ordered-sessions.ts';
import { indexIn, isOrderedId } from './sessions/session-id.ts';
import { noSession, tooManyReplies } from './sessions/sessions.ts';
import { SetPrefetcher } from './set-prefetcher.ts';
import { isSkippable, SKIPPED } from './skipped-reads.ts';
import type { RestoredState } from './snapshot/state-restorer.ts';
import { StateView } from './state-view.ts';

/** An entry may always take this many times its own length, because the leader has admitted that. */
const OWN_LENGTH_FACTOR = 2;

const MALFORMED = error('ERR malformed command in the log: nothing was changed');
const permissionsChanged = error(
  'TRYAGAIN the rights of the user have changed meanwhile; nothing was applied',
);

/**
 * The replicated state machine (§2). It applies the entries of the log in order, and every node that
 * has applied the same entries has the same state. So nothing but the entries may influence it: no
 * clock, no randomness, no settings.
 *
 * It connects the owners of the state: docs/internals/applying.md has a table of them.
 */
export class StateMachine extends StateView {
  /** The memory that a read without an entry may take. It differs between nodes. */
  readBytesMax: () => number = () => Number.POSITIVE_INFINITY;
  protected readonly state: ReplicatedState;
  protected readonly observers: Observers = new Observers();
  protected readonly context: CommandContext;
  private readonly entry: EntryScope;
  private readonly writer: KeyWriter;
  private fixedRevision: Revision | null = null;
  private readonly plainSet = new PlainSet();
  private readonly prefetcher = new SetPrefetcher();
  /** Identifies the user who sent the current command (`Account.created`). */
  private sender = 0;
  private opcode = 0;

  /**
   * @param hashKey a secret of this node (Keyspace). It has no visible effect.
   * @param limits the same on all nodes
   */
  constructor(hashKey: HashKey = { low: 0, high: 0 }, limits: StateLimits = defaultLimits) {
    super();
    const state = new ReplicatedState(hashKey, limits);
    this.state = state;
    this.entry = new EntryScope(state, this.observers);
    this.writer = new KeyWriter(state, this.entry, this.observers);
    this.context = new CommandContext(state, this.entry, this.writer, newScriptHost);
  }

  /** The operation code of the last command applied (commands/definition.ts). */
  get lastOperation(): number {
    return this.opcode;
  }

  /** Sets a callback that is called regularly during a long command or script. It must not change the
   *  state. */
  set whileBusy(act: () => void) {
    this.state.work.whileBusy = act;
  }

  /** Records the changes of keys from now on. The caller must take them after each entry. */
  recordChanges(): ChangeRecorder {
    return this.observers.recordChanges();
  }

  /** Sets the revision of the next entries, in a replay that leaves entries out. Null ends that. */
  fixRevision(at: Revision | null): void {
    this.fixedRevision = at;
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

  /** Frees the memory between the keys more thoroughly than `arrange`.
   *  @returns whether there is more to do */
  closeGaps(workMax: number): boolean {
    return this.state.databases.all.some((keyspace) => keyspace.closeGaps(workMax));
  }

  /** See `WorkMemory.onGarbage`. */
  set onGarbage(listener: (bytes: number) => void) {
    this.context.work.memory.onGarbage = listener;
  }

  limitCompiledScripts(bytesMax: number): void {
    this.context.scriptEngine.limitCompiled(bytesMax);
  }

  dropUnusedScripts(): void {
    this.context.scriptEngine.dropUnusedCompiled();
  }

  /** Gives up the buffers that are only kept for reuse. */
  dropSpares(): void {
    for (const keyspace of this.state.databases.all) keyspace.dropSpares();
    this.state.parts.history.spares.clear();
    dropPassingBytes();
  }

  /** Continues from the state of a snapshot, which this machine takes over.
   *  @param lastApplied the last entry in the snapshot (§7: lastIncludedIndex) */
  restore(state: RestoredState, lastApplied: Index): void {
    assert(lastApplied > this.lastApplied, () => {
      return `a snapshot of ${lastApplied} can't be restored after ${this.lastApplied}`;
    });
    this.hashBeforeDrop = null;
    this.takeOver(state, lastApplied);
  }

  /** Forgets all keys, to make room for those of a snapshot. Until `restore`, no entry may be applied, and
   *  every read needs an entry. Users and settings stay, so clients can still log in. */
  dropKeys(hashKey: HashKey): void {
    const { clockMs, featureLevel, lastApplied, parts, revision } = this.state;
    const hash = this.hash();
    recallAll(this.state, null);
    parts.history.settle(revision);
    const databases = new Databases(hashKey);
    this.hashBeforeDrop = hash;
    this.takeOver({ databases, revision, featureLevel, clockMs, parts, hash }, lastApplied);
  }

  private takeOver(state: RestoredState, lastApplied: Index): void {
    this.state.restore(state, lastApplied);
    // The keyspace that was selected belongs to the old state.
    this.entry.select(0);
  }

  /** Speeds up a loop that applies these entries, if it is called before each. Their bytes and the
   *  `hashKey` must stay the same during the loop. */
  prefetch(entries: readonly Entry[], from: number): void {
    this.prefetcher.run(this.entry.keyspace, entries, from);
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
    assert(entry.index === this.lastApplied + 1 && !this.hasDroppedKeys, () => {
      return `entry ${entry.index} can't be applied after ${this.lastApplied}`;
    });
    this.entry.begin(entry.index, isAwaited);
    if (this.fixedRevision !== null) this.entry.fixRevision(this.fixedRevision);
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
      state.update({ settings: withAllDatabases(state.parts.settings) });
    state.raiseFeatureLevel(level);
  }

  read(record: Uint8Array, timeMs: number, expires: boolean): Reply | null {
    const at = findOperation(record, ENTRY_HEADER_BYTES);
    if (typeof at === 'string' || this.hasDroppedKeys) return null;
    if (!this.admit(record)) return permissionsChanged;
    return this.entry.read(timeMs, expires, () => {
      this.allow(this.readBytesMax(), record);
      return this.execute(record, at);
    });
  }

  private allow(bytes: number, record: Uint8Array): void {
    this.entry.allow(Math.floor(bytes) + OWN_LENGTH_FACTOR * record.length);
  }

  private applyCommand(record: Uint8Array, isAwaited: boolean): Reply {
    const { state } = this;
    const { accounts } = state.parts.users;
    const at = findOperation(record, ENTRY_HEADER_BYTES);
    if (typeof at === 'string') return at === 'malformed' ? MALFORMED : this.stopAtUnknown();
    const beforeMs = state.clockMs;
    state.advanceClock(timeOf(record, ENTRY_HEADER_BYTES));
    const session = sessionOf(record, ENTRY_HEADER_BYTES);
    let reply: Reply = permissionsChanged;
    if (state.clockMs - beforeMs > PAUSE_MS)
      state.parts.sessions.skipPause(beforeMs, state.clockMs, state.rules);
    if (!isAwaited && session === null && isSkippable(record[at]!)) reply = SKIPPED;
    else if (this.admit(record) || hasNoUser(record[at]!)) {
      state.limitEntry(memoryLimitOf(record, ENTRY_HEADER_BYTES));
      reply = session === null ? this.execute(record, at) : this.executeOnce(session, record, at);
      state.limitEntry(Number.POSITIVE_INFINITY);
    }
    if (state.earliestExpiryMs <= state.clockMs) {
      removeDue(state, this.context, this.writer, removalsAfter(state.clockMs - beforeMs));
    }
    if (state.parts.users.accounts !== accounts) this.recordReadChanges(accounts);
    this.entry.end();
    this.opcode = record[at]!;
    return reply;
  }

  /** A change of the keys that a user may read takes a revision, so that feeds can tell whether they
   *  cross it. */
  private recordReadChanges(before: ReadonlyMap<string, Account>): void {
    const { parts, rules, work } = this.state;
    if (!rules.permissionRevisions) return;
    for (const change of readChanges(before, parts.users.accounts, work))
      parts.permissionHistory.add(change, this.entry.beginChange(false));
    // No feed is open that could cross these, so they take no revision.
    if (!rules.feedsBeginWithPermission || this.state.revision === 0) return;
    for (const change of newFeeds(before, parts.users.accounts))
      parts.permissionHistory.add(change, this.state.revision);
  }

  /**
   * Finds the user of a command.
   * @returns false if the user's permissions have changed since they were checked. A session doesn't keep
   *   that reply, so the command can be retried.
   */
  private admit(record: Uint8Array): boolean {
    const { users } = this.state.parts;
    this.entry.actAs(null);
    this.sender = 0;
    if (users.changes === 0) return true;
    const user = userOf(record, ENTRY_HEADER_BYTES);
    const account = user === null ? users.default : users.find(user.name);
    if (account === undefined || account.version !== (user?.version ?? 0)) return false;
    this.sender = account.created;
    if (!account.permissions.areFull) this.entry.actAs(account);
    return true;
  }

  private executeOnce(session: CommandSession, record: Uint8Array, at: number): Reply {
    // To older builds, an ordered id is from the future. `replyTo` refuses it as they do.
    const isReadable = this.state.rules.orderedSessions || !isOrderedId(session.id);
    if (indexIn(session.id) < this.state.parts.sessionsFrom && isReadable) return noSession;
    const { clockMs, lastApplied } = this.state;
    const { sessions } = this.state.parts;
    const earlier = sessions.replyTo(session, clockMs, lastApplied, this.sender, this.state.rules);
    if (earlier !== null) return earlier;
    const reply = sessions.isShortOfRoom(this.state.rules)
      ? this.executeIfReplyFits(record, at)
      : this.execute(record, at);
    if (reply === null) return tooManyReplies;
    sessions.keep(session, reply, this.state.featureLevel);
    return reply;
  }

  /** @returns null if the command was undone, because its session has no room for the reply */
  private executeIfReplyFits(record: Uint8Array, at: number): Reply | null {
    const { clockMs, parts } = this.state;
    let kept: Reply | null = null;
    this.entry.attempt(() => {
      const reply = this.execute(record, at);
      if (parts.sessions.makeRoomFor(reply, clockMs)) kept = reply;
      return kept !== null;
    });
    return kept;
  }

  /** Runs the command of a record in its database. @param at the offset of the operation code */
  private execute(record: Uint8Array, at: number): Reply {
    const { entry } = this;
    const scope = scopeOf(record, ENTRY_HEADER_BYTES);
    const { database } = scope;
    entry.allowFlushes(scope);
    if (database === 0) return this.runOperation(record, at);
    const refusal = databaseRefusal(this.context, database);
    if (refusal !== null) return asResult(refusal);
    entry.select(database);
    const reply = this.runOperation(record, at);
    entry.select(0);
    return reply;
  }

  private runOperation(record: Uint8Array, at: number): Reply {
    const { state, plainSet } = this;
    if (state.isOutOfMemory || !plainSet.read(record, at)) return this.decodeAndRun(record, at);
    this.writer.setFromRecord(record, plainSet.keyFrom, plainSet.keyTo);
    return OK;
  }

  private decodeAndRun(record: Uint8Array, at: number): Reply {
    const { state } = this;
    const definition = definitionWithCode(record[at]!);
    if (definition === undefined) return this.stopAtUnknown();
    const command = definition.encoding.read(definition.name, record, at + 1);
    if (command === null) return MALFORMED;
    if (!this.entry.isRead)
      this.allow(allowanceOf(record, ENTRY_HEADER_BYTES, state.dataBytes), record);
    if (!definition.needsMemory) state.work.memory.favorRemovals();
    const ceilingBytes = ceilingOf(record, ENTRY_HEADER_BYTES);
    return ceilingBytes !== Number.POSITIVE_INFINITY && mayOutgrow(definition, command, state.rules)
      ? belowCeiling(this.context, record, () => this.run(definition, command))
      : this.run(definition, command);
  }

  private run(definition: AnyOperation, command: object): Reply {
    const { context, state } = this;
    const reply =
      definition.needsMemory && state.isOutOfMemory
        ? runUnlessDataGrows(definition, context, command)
        : run(definition, context, command);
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
