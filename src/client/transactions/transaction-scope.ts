import { utf8Decode, utf8Encode } from '../../base/bytes/utf8.ts';
import { ANY, limitArguments } from '../checks/argument-counts.ts';
import { argumentOf, keyOf, nameOf, type Plain } from '../checks/arguments.ts';
import { checkedOptions } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { storedText } from '../context/codec.ts';
import { type Duration, msOf } from '../duration.ts';
import { UsageError } from '../errors.ts';
import { type Held, requirementOf } from '../lock/lock.ts';
import { type SetOptions, TTL_OPTIONS, type TtlOptions, wordsOf } from '../values/values.ts';
import { checkSameCluster } from './same-cluster.ts';
import type { TransactionRun } from './transaction-run.ts';

/** A map, collection or queue. @typeParam View what `tx.in` returns for it */
export interface Transactional<View> {
  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun, scope: TransactionScope): View;
}

/** What a transaction sees and does. Nothing is written before its function has returned. */
export class TransactionScope {
  private readonly caller: Caller;
  private readonly run: TransactionRun;
  /**
   * The pending write of each key, so that `get` sees it: a new value, null for a deletion, or an
   * amount to add.
   */
  private readonly effects = new Map<string, Uint8Array | null | bigint>();

  constructor(caller: Caller, run: TransactionRun) {
    this.caller = caller;
    this.run = run;
  }

  /** Reads a value, including this transaction's own writes. @returns null if the key doesn't exist */
  async get(key: Plain): Promise<string | null> {
    const given = keyOf(key);
    const bytes = await this.getBytes(given);
    return bytes === null ? null : storedText(bytes, given);
  }

  /** Like `get`, but returns bytes. */
  async getBytes(key: Plain): Promise<Uint8Array | null> {
    const given = keyOf(key);
    const effect = this.effects.get(nameOf(given));
    const isReplaced = effect !== undefined && typeof effect !== 'bigint';
    const value = isReplaced ? effect : (await this.run.read(given)).value;
    if (typeof effect === 'bigint') return sum(value, effect);
    return value === null ? null : new Uint8Array(value);
  }

  /** Writes a value when the transaction commits. */
  set(key: Plain, value: Plain, options?: TtlOptions): void {
    this.store(key, value, checkedOptions('set in a transaction', options, TTL_OPTIONS));
  }

  /** `set` with checked options. @internal */
  store(key: Plain, value: Plain, options: SetOptions): void {
    const argument = argumentOf(value, 'the value');
    const given = keyOf(key);
    this.run.write(['SET', given, argument, ...wordsOf(options)]);
    this.effects.set(nameOf(given), typeof argument === 'string' ? utf8Encode(argument) : argument);
  }

  /** Adds a whole number; a missing key counts as 0. */
  increment(key: Plain, by = 1): void {
    if (!Number.isSafeInteger(by)) throw new UsageError(`can't add ${by}: it isn't a whole number`);
    const given = keyOf(key);
    this.run.write(['INCRBY', given, String(by)]);
    const name = nameOf(given);
    const effect = this.effects.has(name) ? (this.effects.get(name) ?? null) : 0n;
    const added = BigInt(by);
    this.effects.set(name, typeof effect === 'bigint' ? effect + added : sum(effect, added));
  }

  /** Deletes a key when the transaction commits. */
  delete(key: Plain): void {
    const given = keyOf(key);
    this.run.write(['DEL', given]);
    this.effects.set(nameOf(given), null);
  }

  /** Gives the key a new TTL; null removes it. */
  expire(key: Plain, ttl: Duration | null): void {
    if (ttl === null) this.run.write(['PERSIST', keyOf(key)]);
    else this.run.write(['PEXPIRE', keyOf(key), String(msOf(ttl, 'ttl'))]);
  }

  /**
   * Returns a map, collection or queue as part of this transaction. Its writes return nothing, because
   * they wait for the commit. The target may come from another client of the same cluster and database.
   *
   *     tx.in(orders).set(id, order);
   *     tx.in(mails).add({ to: order.email });
   *
   * After a write to a collection, only `get`, `getMany`, `has` and `score` work, and only for elements
   * that weren't written. Other reads throw `UsageError`.
   */
  in<View>(target: Transactional<View>): View {
    if (typeof target?.viewIn !== 'function') {
      throw new UsageError('tx.in needs a map, a collection or a queue');
    }
    // Every target has its client in this field, which is not part of its public type.
    const { caller = this.caller } = target as { readonly caller?: Caller };
    this.checkOwner(caller, 'tx.in got a map, collection or queue');
    return target.viewIn(this.run, this);
  }

  /**
   * Lets the transaction commit only while this lock, or this lead of an election, is still held.
   * Otherwise it throws `LockLostError`, and its function isn't called again.
   *
   * So release a lock from `db.lock` only after the commit. A `withLock` inside the transaction delays
   * the release of a required lock until the commit, for the client's `timeout` at most.
   */
  require(lock: Held): void {
    const { caller, command, lost } = requirementOf(lock, this.run.ended.promise);
    this.run.require(command, lost);
    this.checkOwner(caller, 'tx.require got a lock');
  }

  /** Checks that another client has the same keys. @param what begins the message @throws UsageError */
  private checkOwner(other: Caller, what: string): void {
    if (other.client.database !== this.caller.client.database)
      throw new UsageError(`${what} of another database`);
    if (other !== this.caller)
      this.run.checkBeforeCommit(checkSameCluster(this.caller, other, what));
  }
}

limitArguments('tx', TransactionScope.prototype, {
  get: 1,
  getBytes: 1,
  set: 3,
  increment: 2,
  delete: 1,
  expire: 2,
  in: 1,
  require: 1,
  store: ANY,
});

/**
 * Computes the value that a pending increment will give.
 * @throws UsageError if the old value isn't a whole number
 */
function sum(old: Uint8Array | null, by: bigint): Uint8Array {
  const text = old === null ? '0' : utf8Decode(old);
  if (!/^-?\d+$/.test(text)) throw new UsageError(`can't add to ${JSON.stringify(text)}`);
  return utf8Encode(String(BigInt(text) + by));
}
