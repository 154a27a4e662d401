import { bytesEqual } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { nameOf } from '../checks/arguments.ts';
import { type Caller, checkReplies } from '../context/caller.ts';
import type { Write } from '../context/json-values.ts';
import { withoutDoubt } from '../context/outage.ts';
import { plainReply } from '../context/plain-reply.ts';
import { isFenced } from '../context/script.ts';
import { ReplyError, UsageError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import {
  type Guard,
  repliesOf,
  transactionRequest,
  type ValueAndRevision,
  valueAndRevisionOf,
} from '../requests/transaction.ts';
import { KEYS_MAX } from '../values/values.ts';
import { atomic } from './atomic.ts';
import { CollectionReads } from './collection-reads.ts';
import { WrittenKeys } from './written-keys.ts';

/** A key as a transaction has found it. */
export type Found = Guard & ValueAndRevision;

/** Several keys as they all were at the same moment, by their names (`nameOf`). */
export type KeysAtOnce = ReadonlyMap<string, Found>;

const AWAIT_ALL =
  'Await all that uses tx: in place of forEach(async …), write a for loop or await Promise.all(…).';

/** A function that is called but not awaited gets this many microtasks to use the transaction again. */
const QUIET_TICKS = 16;

/** One run of the function of a transaction or update: what it has read, and what it wants to write. */
export class TransactionRun {
  readonly caller: Caller;
  /** `transact` resolves it when this run has committed, conflicted or failed. */
  readonly ended: { readonly promise: Promise<void>; resolve(): void } =
    Promise.withResolvers<void>();
  private readonly method: string;
  private prefetched: KeysAtOnce;
  /** The reads by key name. Two concurrent reads of one key have to return the same value. */
  private readonly reads = new Map<string, Promise<Found>>();
  /** The reads that have returned. None of these keys may change before the commit. */
  private readonly found = new Map<string, Found>();
  private readonly commands: (readonly Argument[])[] = [];
  private readonly queried = new CollectionReads();
  /** The checks of writes, such as asynchronous schemas, which the commit has to wait for. */
  private readonly pending: Promise<unknown>[] = [];
  private readonly written = new WrittenKeys();
  /** The commands that check that a lock or job is still held, each with the error to throw if it is
   *  lost. */
  private readonly fences = new Map<readonly Argument[], () => Error>();
  /** The checks of locks that only read, and so can also be sent on their own. */
  private readonly requirements: (readonly Argument[])[] = [];
  /** The result of `keysWithTtl`. It is read once, so that later tries fit between two renewals. */
  private expiring: ReadonlySet<string> | null = null;
  /** `sealed`: the writes may have been sent. `void`: none was, and none will be. */
  private state: 'open' | 'sealed' | 'void' = 'open';
  private pendingReads = 0;
  /** Rises whenever the function uses the transaction, or a read ends. */
  private uses = 0;

  constructor(caller: Caller, method = 'db.transaction', prefetched: KeysAtOnce = new Map()) {
    this.caller = caller;
    this.method = method;
    this.prefetched = prefetched;
  }

  /** The keys that the function has seen. */
  get keys(): readonly Argument[] {
    return this.guards.map(({ key }) => key);
  }

  private get guards(): readonly Guard[] {
    return [...this.found.values(), ...this.queried.revisions.values()];
  }

  get hasWrites(): boolean {
    return this.commands.length > 0;
  }

  get requiresLocks(): boolean {
    return this.requirements.length > 0;
  }

  /**
   * After a conflict, takes over the present revisions if keys were only renewed: they have a TTL and
   * the values that the function has seen. Any other write is a conflict even with the same value,
   * because programs write a key to protect reads that the transaction can't check, such as a listing.
   * @returns whether the commit is worth another try. It isn't if only a collection can have conflicted
   */
  async refresh(present: KeysAtOnce): Promise<boolean> {
    const renewed = new Map<string, Found>();
    for (const [name, { revision, value }] of this.found) {
      const now = present.get(name);
      if (now?.revision === revision) continue;
      if (!now?.value || value === null || !bytesEqual(now.value, value)) return false;
      renewed.set(name, now);
    }
    if (renewed.size === 0 || this.commands.some((command) => contests(command, renewed)))
      return false;
    this.expiring ??= await this.keysWithTtl();
    for (const name of renewed.keys()) if (!this.expiring.has(name)) return false;
    for (const [name, now] of renewed) this.found.set(name, now);
    this.prefetched = present;
    return true;
  }

  /** The names of the keys in `found` that have a TTL; none if the cluster refuses to tell. */
  private async keysWithTtl(): Promise<ReadonlySet<string>> {
    const names = [...this.found.keys()];
    const commands = Array.from(this.found.values(), ({ key }) => ['PTTL', key]);
    try {
      const ttls = (await this.caller.atOnce(this.method, commands)).map((reply) =>
        plainReply(reply),
      );
      return new Set(names.filter((_, i) => Number(ttls[i]) >= 0));
    } catch (error) {
      if (error instanceof ReplyError) return new Set();
      throw withoutDoubt(error);
    }
  }

  read(key: Argument): Promise<Found> {
    const name = nameOf(key);
    let reading = this.reads.get(name);
    if (reading === undefined) {
      reading = this.fetch(name, key);
      this.reads.set(name, reading);
      // A read that fails is forgotten, so that the key can be read again.
      reading.catch(() => this.reads.delete(name));
    }
    return this.tracked(reading);
  }

  /** Whether the function runs, and waits for something other than its reads. */
  get awaitsProgram(): boolean {
    return this.state === 'open' && this.pendingReads === 0;
  }

  /** Notes a read that must end before the function does. */
  tracked<T>(reading: Promise<T>): Promise<T> {
    const ended = () => {
      this.pendingReads--;
      this.uses++;
    };
    this.pendingReads++;
    this.uses++;
    reading.then(ended, ended);
    return reading;
  }

  private async fetch(name: string, key: Argument): Promise<Found> {
    const found = this.prefetched.get(name) ?? {
      key,
      ...valueAndRevisionOf(await this.caller.command(['GETREV', key])),
    };
    this.found.set(name, found);
    return found;
  }

  /**
   * Reads from a collection. What was read must not change before the commit.
   * @throws UsageError if this transaction has written that part, because the read wouldn't see it
   */
  query(key: string, command: readonly Argument[]): Promise<RespValue> {
    return this.tracked(this.fetchFrom(key, command));
  }

  private async fetchFrom(key: string, command: readonly Argument[]): Promise<RespValue> {
    if (this.written.affects(command)) {
      throw new UsageError(
        `a transaction has to read the collection ${key} before it writes it: afterwards, it can only read single fields or members that it hasn't written`,
      );
    }
    const replies = await this.caller
      .atOnce(this.method, [['KEYREV', key], command])
      .catch((error: unknown) => {
        throw withoutDoubt(error);
      });
    const [revision] = plainReply(replies[0]!) as [number];
    this.queried.add({ key, revision }, command, replies[1]!);
    return replies[1]!;
  }

  /**
   * Adds a command or script to the commit. If it fails there, all other writes are undone. A write to a
   * run that has failed is dropped like its other writes, because the program gets that failure.
   * @throws UsageError if the run has committed, or is about to
   */
  write(command: readonly Argument[]): void {
    if (this.state === 'sealed')
      throw new UsageError(`the transaction has ended without this write. ${AWAIT_ALL}`);
    if (this.state === 'void') return;
    this.uses++;
    this.commands.push(command);
    this.written.add(command);
  }

  /** Adds a write to a collection or queue (`tx.in`), together with its schema check. */
  writeChecked({ command, check }: Write): void {
    this.checkBeforeCommit(check);
    this.write(command);
  }

  /** Makes the commit wait for the schema check of a write. If the check rejects, so does the
   *  transaction, and nothing is written. */
  checkBeforeCommit(check: Promise<unknown> | undefined): void {
    check?.catch(() => {});
    if (check !== undefined) this.pending.push(check);
  }

  /** Adds a script that checks that a lock or job is still held. If it fails with FENCED, the commit is
   *  undone and throws `lost()`. */
  fence(command: readonly Argument[], lost: () => Error): void {
    this.write(command);
    this.fences.set(command, lost);
  }

  /** Adds a read-only script that checks that a lock is still held. It runs in the commit, and again
   *  after a conflict. */
  require(command: readonly Argument[], lost: () => Error): void {
    this.fence(command, lost);
    this.requirements.push(command);
  }

  /**
   * Ends the writes, once the function has returned. Work that belongs to a transaction ends before it
   * does, or the whole fails. It can't be waited for, because nothing shows when its last write has come.
   * @throws UsageError if a read is pending; the error of a check
   */
  async seal(): Promise<void> {
    for (let uses = -1, checked = 0; uses !== this.uses;) {
      uses = this.uses;
      for (let tick = 0; tick < QUIET_TICKS; tick++) await null;
      if (this.pendingReads > 0) {
        throw new UsageError(
          `nothing was written, because the function of the transaction returned during a read. ${AWAIT_ALL}`,
        );
      }
      while (checked < this.pending.length) await this.pending[checked++];
    }
    this.state = 'sealed';
  }

  /** Notes that this run has failed or conflicted. */
  abandon(): void {
    this.state = 'void';
    this.ended.resolve();
  }

  /**
   * Commits the writes. The request is sent before the first `await`, so later commands follow it.
   * @returns false if another client has changed what was read
   */
  async commit(): Promise<boolean> {
    const { caller, commands, fences, guards } = this;
    if (commands.length === 0) return await this.isConsistent();
    let reply = this.queried.elements.length > 0 ? await this.sendWithElements(commands) : null;
    // A single command that fails has changed nothing, so it needs no undo, unless it is a script.
    reply ??=
      commands.length > 1 || /^eval/i.test(String(commands[0]![0]))
        ? (await atomic(caller, { commands, fences, guards, method: this.method }))!
        : await caller.command(sentBy(this.method, transactionRequest(commands, guards)));
    const replies = repliesOf(reply);
    if (replies === null) {
      await this.checkRequirements();
      return false;
    }
    checkReplies(commands, replies);
    return true;
  }

  /** Sends commands with guards on the elements that were read. @returns null if they are refused */
  private sendWithElements(commands: readonly (readonly Argument[])[]): Promise<RespValue | null> {
    const { elements, wholeKeys } = this.queried;
    const guards = [...this.found.values(), ...wholeKeys.values()];
    return atomic(this.caller, {
      commands,
      elements,
      fences: this.fences,
      guards,
      method: this.method,
    });
  }

  /** Throws if a required lock is lost, so that the transaction isn't retried after a conflict without
   *  it. */
  private async checkRequirements(): Promise<void> {
    for (const command of this.requirements) {
      await this.caller.command(command, { reads: 'log' }).catch((error: unknown) => {
        throw isFenced(error) ? this.fences.get(command)!() : error;
      });
    }
  }

  /** Whether there was a moment at which all keys had the values that the function has seen. */
  async isConsistent(): Promise<boolean> {
    const { guards } = this;
    const isPrefetched = [...this.found.keys()].every((name) => this.prefetched.has(name));
    if (guards.length < 2 || (isPrefetched && this.queried.revisions.size === 0)) return true;
    try {
      // An element can get its old value back, so all guards must hold in one step.
      const reply = this.queried.elements.length > 0 ? await this.sendWithElements([]) : null;
      if (reply !== null) return repliesOf(reply) !== null;
      // A revision never comes back, so these checks needn't be one command.
      const checks: Promise<RespValue>[] = [];
      for (let at = 0; at < guards.length; at += KEYS_MAX) {
        checks.push(
          this.caller.command(
            sentBy(this.method, transactionRequest([], guards.slice(at, at + KEYS_MAX))),
          ),
        );
      }
      return (await Promise.all(checks)).every((reply) => repliesOf(reply) !== null);
    } catch (error) {
      throw withoutDoubt(error);
    }
  }
}

/**
 * Whether a command writes one of these keys without giving it a new value. Then the value isn't all that
 * matters: the command ends or changes the key's lifetime, or is meant to cause conflicts.
 */
function contests([name, key = '', value = '']: readonly Argument[], keys: KeysAtOnce): boolean {
  const old = keys.get(nameOf(key))?.value;
  if (!old) return false;
  if (name !== 'SET') return name === 'DEL' || name === 'PEXPIRE' || name === 'PERSIST';
  return bytesEqual(old, typeof value === 'string' ? utf8Encode(value) : value);
}

/** Reads keys in one step at the leader. A key that can't be read this way is left out. */
export async function readAtOnce(
  caller: Caller,
  method: string,
  keys: readonly Argument[],
): Promise<KeysAtOnce> {
  const found = new Map<string, Found>();
  try {
    const reply = await caller.command(
      sentBy(method, transactionRequest(keys.map((key) => ['GETREV', key]))),
    );
    for (const [i, item] of (repliesOf(reply) ?? []).entries()) {
      const key = keys[i]!;
      if (item.kind !== 'error') found.set(nameOf(key), { key, ...valueAndRevisionOf(item) });
    }
  } catch (error) {
    if (!(error instanceof ReplyError)) throw withoutDoubt(error);
  }
  return found;
}
