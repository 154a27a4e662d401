import { isTooNew, notAnInteger } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import {
  type Guard,
  repliesOf,
  transactionRequest,
  type ValueAndRevision,
  valueAndRevisionOf,
} from '../requests/transaction.ts';
import { nameOf } from './arguments.ts';
import { type Caller, checkReplies, commandError } from './caller.ts';
import { withoutDoubt } from './outage.ts';
import { KEYS_MAX } from './values.ts';

/** A key as a transaction has found it. */
export type Found = Guard & ValueAndRevision;

/** Some keys as they all were at one moment, by their names (`nameOf`). */
export type KeysAtOnce = ReadonlyMap<string, Found>;

/** The number of the command that has failed in a TRANSACTION … ATOMIC, and its own error. */
const UNDONE = /^EXECABORT command (\d+) [^:]*: (.*) \(TRANSACTION/s;

const TOO_LATE =
  'a write to a transaction was dropped, because its function had already returned. Await all that uses tx.';

/** One run of the function of a transaction or update: what it has read, and what it wants to write. */
export class TransactionRun {
  private readonly caller: Caller;
  private readonly prefetched: KeysAtOnce;
  /** The reads by key name. Two concurrent reads of one key have to return the same value. */
  private readonly reads = new Map<string, Promise<Found>>();
  /** The reads that have returned. None of these keys may change before the commit. */
  private readonly found = new Map<string, Found>();
  private readonly commands: (readonly Argument[])[] = [];
  private isSealed = false;

  constructor(caller: Caller, prefetched: KeysAtOnce = new Map()) {
    this.caller = caller;
    this.prefetched = prefetched;
  }

  /** The keys that the function has seen. */
  get keys(): readonly Argument[] {
    return [...this.found.values()].map(({ key }) => key);
  }

  get hasWrites(): boolean {
    return this.commands.length > 0;
  }

  read(key: Argument): Promise<Found> {
    const name = nameOf(key);
    let reading = this.reads.get(name);
    if (reading === undefined) {
      reading = this.fetch(name, key);
      this.reads.set(name, reading);
      // A failed read is forgotten, so that the key can be read again.
      reading.catch(() => this.reads.delete(name));
    }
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

  /** Adds any command on data to the commit, also a script. If it fails there, all others are undone. */
  write(command: readonly Argument[]): void {
    if (this.isSealed) this.caller.warnOnce(TOO_LATE, TOO_LATE);
    else this.commands.push(command);
  }

  /** Takes no more writes. A late one doesn't throw, because it comes from code that nothing awaits. */
  seal(): void {
    this.isSealed = true;
  }

  /** Waits for the reads that the function has started but not awaited. */
  async settle(): Promise<void> {
    await Promise.all(this.reads.values());
  }

  /** Sends the commit before it returns. @returns false if another client has changed what was read */
  async commit(): Promise<boolean> {
    const { caller, commands } = this;
    if (commands.length === 0) return await this.isConsistent();
    const request = transactionRequest(commands, [...this.found.values()]);
    // A single command that fails has changed nothing. Only a script may have.
    const mayNeedUndo = commands.length > 1 || /^eval/i.test(String(commands[0]![0]));
    const reply =
      (mayNeedUndo ? await this.atomic(request) : null) ?? (await caller.command(request));
    const replies = repliesOf(reply);
    if (replies === null) return false;
    checkReplies(commands, replies, mayNeedUndo ? '; the rest of the transaction was done' : '');
    return true;
  }

  /** @returns null if the cluster is below feature level 8, and nothing was applied */
  private async atomic(request: readonly Argument[]): Promise<RespValue | null> {
    try {
      return await this.caller.command([...request, 'ATOMIC']);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      const { message } = error;
      // An older build misreads ATOMIC as the length of a command.
      if (isTooNew(message, 'ATOMIC') || message.startsWith(`${notAnInteger.text} (TRANSACTION`)) {
        return null;
      }
      const [, place, text] = UNDONE.exec(message) ?? [];
      if (text === undefined) throw error;
      throw commandError(this.commands[Number(place) - 1]!, text, '; nothing was written');
    }
  }

  /** Whether there was a moment at which all keys had the values that the function has seen. */
  async isConsistent(): Promise<boolean> {
    const guards = [...this.found.values()];
    if (guards.length < 2 || [...this.found.keys()].every((name) => this.prefetched.has(name))) {
      return true;
    }
    // All reads came before all checks, so the checks needn't be one command.
    const checks: Promise<RespValue>[] = [];
    for (let at = 0; at < guards.length; at += KEYS_MAX) {
      checks.push(this.caller.command(transactionRequest([], guards.slice(at, at + KEYS_MAX))));
    }
    try {
      return (await Promise.all(checks)).every((reply) => repliesOf(reply) !== null);
    } catch (error) {
      throw withoutDoubt(error);
    }
  }
}

/** Reads keys in one step at the leader. A key that can't be read this way is left out. */
export async function readAtOnce(caller: Caller, keys: readonly Argument[]): Promise<KeysAtOnce> {
  const found = new Map<string, Found>();
  try {
    const reply = await caller.command(transactionRequest(keys.map((key) => ['GETREV', key])));
    for (const [i, item] of (repliesOf(reply) ?? []).entries()) {
      const key = keys[i]!;
      if (item.kind !== 'error') found.set(nameOf(key), { key, ...valueAndRevisionOf(item) });
    }
  } catch (error) {
    if (!(error instanceof ReplyError)) throw withoutDoubt(error);
  }
  return found;
}
