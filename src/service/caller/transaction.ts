import { byteString } from '../../base/bytes/bytes.ts';
import { copyAll, loopStep, mapLong } from '../../base/long-loops.ts';
import { error, type Reply, simple } from '../../base/replies/reply.ts';
import { fullName } from '../../kv/changes/awaited-keys.ts';
import { definitionOf } from '../../kv/commands/definitions.ts';
import type { Guard } from '../../kv/commands/guards.ts';
import { isWord } from '../../kv/commands/keywords.ts';
import { commandsMaxOf, encodeOperation, tooManyCommands } from '../../kv/commands/transaction.ts';
import { formAt } from '../../kv/earlier/forms.ts';
import {
  type CommandSpec,
  commandSlot,
  hasKey,
  resolveCommand,
} from '../../protocol/commands/command-table.ts';
import type { ConnectionCommand } from '../../protocol/commands/connection.ts';
import { isExecOnce } from '../../protocol/commands/once.ts';
import {
  type ErrorReply,
  tooManyArguments,
  transactionAborted,
  transactionRefused,
} from '../../protocol/errors.ts';
import type { Identity } from '../access/identity.ts';
import { HEAP } from '../requests/heap-use.ts';
import { MAY_RUN_SCRIPTS } from '../requests/new-request.ts';
import { catchingUp, needsUpgrade } from '../requests/refusals.ts';
import type { Services } from './client.ts';
import type { ClientProfile } from './client-profile.ts';
import { chosenDatabase, mayLackDatabases } from './select.ts';

/** How many keys of unserved WATCH commands a connection remembers. */
const MISSED_KEYS_MAX = 1024;

const QUEUED = simple('QUEUED');
const noRoom = transactionRefused(
  error("OOM the node's memory for open transactions was full. Use fewer or shorter ones"),
);
const notAllowed = error('ERR Command not allowed inside a transaction');

/** The commands that end a transaction. */
const ENDING: ReadonlySet<string> = new Set(['exec', 'discard', 'quit', 'reset']);
/**
 * The commands that a transaction can't contain, because it has one reply and one sequence number
 * in a session.
 */
const NOT_ALLOWED: ReadonlySet<string> = new Set([
  'client|reply',
  'changes',
  'indb',
  'once',
  'transaction',
  'explain',
  'reads',
  'backup|begin',
  'backup|end',
  'backup|entries',
  'backup|log',
  'backup|open',
  'backup|point',
  'backup|read',
]);

/** An item in a transaction's queue: a replicated command, a command that this node answers itself, or
 *  the error reply of a command that can't succeed. A SELECT is both of the first two: it applies to the
 *  rest of the entry, and then to the connection. */
export type Queued = Operation | LocalCommand | Reply;

interface Operation {
  readonly operation: Uint8Array;
  readonly args: readonly Uint8Array[];
}

export interface LocalCommand {
  readonly spec: ConnectionCommand;
  /** The command's error, if it was decided while queueing. */
  readonly refusal?: ErrorReply;
  readonly args: readonly Uint8Array[];
}

/** The transaction of one connection: what it watches, and what it has queued since MULTI. */
export class Transaction {
  /** True from MULTI to EXEC or DISCARD. */
  isQueueing = false;
  /** Watched keys with their revisions, by `fullName`. */
  guards: Map<string, Required<Guard>> = new Map();
  /** The lengths of the watched keys together. */
  private watchedBytes = 0;
  /** The number of WATCH commands that are unanswered or were refused. While there are any, the
   *  transaction must not run, because their keys are not watched. */
  openWatches = 0;
  /** How many of the refused WATCH commands were redirected. The client has sent them to another node,
   *  too. */
  redirectedWatches = 0;
  /** How many WATCH commands the cluster couldn't serve, since the last successful one. */
  private unservedWatches = 0;
  /** The keys of such WATCH commands, by `fullName`, until they are watched. They count as changed. */
  private readonly missedKeys = new Set<string>();
  queue: Queued[] = [];
  queuedBytes = 0;
  /** The database of the next queued command. MULTI sets it. */
  database = 0;
  /** The number of arguments that the TRANSACTION command for this queue would have. */
  queuedArguments = 0;
  /** The last SELECT, queued or before MULTI, is refused. MULTI sets it. */
  isSelectRefused = false;
  /** A queued script follows a refused SELECT. Then no script of the transaction can use FLUSHDB. */
  hasScriptAfterRefusal = false;
  /** A command was rejected while queueing. */
  isAborted = false;
  /** The reply to EXEC then. */
  abortError: ErrorReply = transactionAborted;
  /** The value of `Users.changes` when MULTI arrived, to detect later changes of permissions. */
  checkedAt = 0;
  /** The redirect that every queued command with a key gets, because another node leads. Null if this
   *  node leads, or no command with a key has arrived. */
  elsewhere: ErrorReply | null = null;

  /** The memory of the queue and the watched keys. A queued command is kept in two encodings. */
  get heldBytes(): number {
    return this.heapBytes + 2 * this.queuedBytes + this.watchedBytes;
  }

  /** What the queue and the watched keys take of the JavaScript heap. */
  get heapBytes(): number {
    const queued = this.isAborted ? 0 : this.queuedArguments * HEAP.argument;
    return queued + (this.guards.size + this.missedKeys.size) * HEAP.watchedKey + this.watchedBytes;
  }

  /** Ends the transaction and unwatches all keys, as EXEC, DISCARD and RESET do. */
  end(): void {
    this.isQueueing = false;
    this.isAborted = false;
    this.abortError = transactionAborted;
    this.elsewhere = null;
    this.hasScriptAfterRefusal = false;
    this.queue = [];
    this.queuedBytes = 0;
    this.queuedArguments = 0;
    this.unwatch();
  }

  unwatch(): void {
    this.guards = new Map();
    this.openWatches = 0;
    this.redirectedWatches = 0;
    this.watchedBytes = 0;
    this.unservedWatches = 0;
    if (this.hasMissedKeys) this.missedKeys.clear();
  }

  /** Adds a watched key with its revision. A key that is already watched keeps its first revision. */
  watch(key: Uint8Array, revision: number, database: number): void {
    loopStep();
    const name = fullName(database, byteString(key));
    if (this.guards.has(name)) return;
    this.guards.set(name, { key, revision, database });
    if (!this.missedKeys.delete(name)) this.watchedBytes += key.length;
  }

  /** The keys of a WATCH without repetitions, and how many keys would be watched afterwards. */
  planWatch(
    keys: readonly Uint8Array[],
    database: number,
  ): { readonly distinct: readonly Uint8Array[]; readonly watched: number } {
    const names = new Set<string>();
    const distinct: Uint8Array[] = [];
    let watched = this.guards.size;
    for (const key of keys) {
      loopStep();
      const name = fullName(database, byteString(key));
      if (names.has(name)) continue;
      names.add(name);
      distinct.push(key);
      if (!this.guards.has(name)) watched++;
    }
    return { distinct, watched };
  }

  /** The guards for a transaction that begins in this database. */
  guardsFrom(database: number): readonly Guard[] {
    return mapLong([...this.guards.values()], (guard) =>
      guard.database === database ? { key: guard.key, revision: guard.revision } : guard,
    );
  }

  /**
   * Whether keys are watched here. Then EXEC must not be redirected, because it would run without
   * them.
   */
  get isGuarded(): boolean {
    return this.guards.size + this.openWatches > this.redirectedWatches;
  }

  /** Must be called once for each request. EXEC has to fail after a refused WATCH, and a WATCH can be
   *  refused in many places. So each one is counted here, and subtracted again when it succeeds. */
  arrived(name: Uint8Array): void {
    if (isWord(name, 'watch')) this.openWatches++;
  }

  /** The cluster couldn't serve a valid WATCH. The client may start over without UNWATCH. */
  watchFailed(keys: readonly Uint8Array[], database: number): void {
    this.unservedWatches++;
    for (const key of keys) {
      loopStep();
      const name = fullName(database, byteString(key));
      if (this.guards.has(name) || this.missedKeys.has(name)) continue;
      // No key has the empty name, so beyond the limit, no WATCH makes up for this one.
      const hasRoom = this.missedKeys.size < MISSED_KEYS_MAX;
      this.missedKeys.add(hasRoom ? name : '');
      if (hasRoom) this.watchedBytes += key.length;
    }
  }

  /** The client has watched keys on an earlier link of its gateway, or more than fit. They count as
   *  changed. */
  watchWasLost(): void {
    this.missedKeys.add('');
  }

  /** Whether EXEC will return null, whatever else the client watches. */
  get hasLostWatch(): boolean {
    return this.missedKeys.has('');
  }

  /** Continues a transaction that was aborted on an earlier link of a gateway's client. */
  beginAborted(): void {
    this.isQueueing = true;
    this.abort();
  }

  watchSucceeded(): void {
    this.openWatches -= 1 + this.unservedWatches;
    this.unservedWatches = 0;
    this.redirectedWatches = 0;
  }

  /** Whether the client may rely on a key that was never watched. */
  get hasMissedKeys(): boolean {
    return this.missedKeys.size > 0;
  }

  /** Whether the client relies on this connection. On a new one, it would run EXEC without its watched
   *  keys, or its queued commands one by one. */
  get needsConnection(): boolean {
    return this.isQueueing || (this.isGuarded && this.unservedWatches === 0);
  }

  /** The hash slot of the first key in the queue; null: no queued command has a key. */
  get firstSlot(): number | null {
    for (const queued of this.queue) {
      loopStep();
      if (!('operation' in queued)) continue;
      const spec = resolveCommand(queued.args);
      if (!('kind' in spec) && hasKey(spec, queued.args)) return commandSlot(spec, queued.args);
    }
    return null;
  }

  /**
   * Queues a command that has arrived after MULTI.
   * @returns its reply; null if it isn't queued but runs now
   */
  add(
    spec: CommandSpec,
    args: readonly Uint8Array[],
    services: Services,
    profile: ClientProfile,
  ): Reply | null {
    if (ENDING.has(spec.name) || isExecOnce(args)) return null;
    if (spec.name === 'gateway') return null; // the client hasn't sent it
    if (spec.name === 'multi' || spec.name === 'watch') return null; // they answer with an error
    const { limits } = services;
    if (NOT_ALLOWED.has(spec.name)) return this.refuse(notAllowed);
    if (this.isAborted) return QUEUED;
    const commandsMax = commandsMaxOf(limits);
    if (this.queue.length >= commandsMax) return this.refuse(tooManyCommands(commandsMax));
    const kept = copyAll(args); // the input buffer will be reused
    this.queuedArguments += args.length + 1;
    for (const arg of kept) this.queuedBytes += arg.length;
    if (this.queuedArguments > limits.argumentsMax) {
      return this.refuse(tooManyArguments(this.queuedArguments, limits.argumentsMax));
    }
    if (this.queuedBytes > limits.entryBytesMax) {
      return this.refuse(error(`ERR the transaction has more than ${limits.entryBytesMax} bytes`));
    }
    if (spec.where === 'connection') {
      if (spec.name === 'select') return this.addSelect({ spec, args: kept }, services, profile);
      this.queue.push({ spec, args: kept });
      return QUEUED;
    }
    const command = spec.parse(kept, limits, this.database, this.isSelectRefused);
    if (command.kind === 'error') {
      if (command.isRefusal) return this.refuse(command);
      this.queue.push(command);
      return QUEUED;
    }
    const { featureLevel } = definitionOf(formAt(services.view.clusterLevel, command));
    if (featureLevel > services.view.clusterLevel) {
      return this.refuse(needsUpgrade(spec.name, featureLevel, services.view));
    }
    this.hasScriptAfterRefusal ||= this.isSelectRefused && MAY_RUN_SCRIPTS.has(command.kind);
    this.queue.push({ operation: encodeOperation(command), args: kept });
    return QUEUED;
  }

  private addSelect(local: LocalCommand, services: Services, profile: ClientProfile): Reply {
    const database = chosenDatabase(profile, services, local.args[1]!);
    this.isSelectRefused = typeof database !== 'number';
    if (typeof database !== 'number') {
      if (mayLackDatabases(services)) return this.refuse(catchingUp(services.view));
      this.queue.push({ ...local, refusal: database });
    } else if (database === this.database) this.queue.push(local);
    else {
      this.queue.push({ ...local, operation: encodeOperation({ kind: 'select', database }) });
      this.database = database;
    }
    return QUEUED;
  }

  /** Checks the permissions for the queued commands again, if users have changed since MULTI. */
  refusalOfQueued(identity: Identity, usersChanges: number): ErrorReply | null {
    if (usersChanges === this.checkedAt) return null;
    for (const queued of this.queue) {
      loopStep();
      const spec = 'args' in queued ? resolveCommand(queued.args) : null;
      if (spec === null || 'kind' in spec || !('args' in queued)) continue;
      const refusal = identity.refusalTo(spec, queued.args);
      if (refusal !== null) return refusal;
    }
    return null;
  }

  /** A command was rejected, so EXEC will run nothing. */
  abort(): void {
    this.isAborted = true;
    this.queue = [];
    this.queuedBytes = 0;
  }

  /**
   * Frees the queue and the watched keys, because memory is short. EXEC then fails, or returns null as if
   * a watched key had changed. One key stays, so that the connection still counts as guarded.
   * @returns false if there was nothing to free
   */
  giveUp(): boolean {
    const { guards, heldBytes, missedKeys } = this;
    if (this.queue.length > 0) {
      this.abort();
      this.abortError = noRoom;
    }
    const [first] = guards;
    if (guards.size + missedKeys.size > 0) {
      guards.clear();
      missedKeys.clear();
      this.watchWasLost();
      if (first !== undefined) guards.set(...first);
      this.watchedBytes = first?.[1].key.length ?? 0;
    }
    return this.heldBytes < heldBytes;
  }

  /**
   * Takes note of a rejected command, and returns its reply. As in Redis, even a rejected EXEC ends
   * the transaction.
   */
  reject(name: Uint8Array, why: ErrorReply): ErrorReply {
    if (!isWord(name, 'exec')) return this.isQueueing ? this.refuse(why) : why;
    this.end();
    return transactionRefused(why);
  }

  private refuse(why: ErrorReply): ErrorReply {
    this.abort();
    return why;
  }
}
