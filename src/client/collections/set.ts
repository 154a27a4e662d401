import { ANY, LIST, limitArguments } from '../checks/argument-counts.ts';
import { textOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import type { Write } from '../context/json-values.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { Collection, scanned } from './collection.ts';

export const memberOf = (member: string): string => textOf(member, 'the member');

class SetReads<M extends string> extends Collection {
  /** Whether the set has this member. */
  async has(member: M): Promise<boolean> {
    return (await this.read(['SISMEMBER', this.key, memberOf(member)])) === 1;
  }

  /** How many members there are. */
  async size(): Promise<number> {
    return await this.read(['SCARD', this.key]);
  }

  /** Iterates over all members, in no particular order. It reads pages, not a snapshot. */
  async *values(): AsyncGenerator<M, void, undefined> {
    for await (const page of scanned(this.read, 'SSCAN', this.key)) yield* page as M[];
  }

  protected changing(name: 'SADD' | 'SREM', members: readonly M[]): Write {
    return { command: [name, this.key, ...members.map(memberOf)] };
  }
}

limitArguments('set', SetReads.prototype, { has: 1, size: 0, values: 0 });

/** Distinct texts, in one key. */
export class SetOf<M extends string = string> extends SetReads<M> {
  private readonly caller: Caller;

  constructor(caller: Caller, key: string) {
    super(caller, key);
    this.caller = caller;
  }

  /** Adds members. @returns how many of them are new */
  async add(...members: readonly M[]): Promise<number> {
    return members.length === 0 ? 0 : await this.caller.write(this.changing('SADD', members));
  }

  /** Removes members. @returns how many of them existed */
  async delete(...members: readonly M[]): Promise<number> {
    return members.length === 0 ? 0 : await this.caller.write(this.changing('SREM', members));
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun): SetInTransaction<M> {
    return new SetInTransaction(run, this.key);
  }
}

limitArguments<SetOf<string>, SetReads<string>>('set', SetOf.prototype, {
  add: LIST,
  delete: LIST,
  viewIn: ANY,
});

/** A set within a transaction. Read a member before you write it. */
export class SetInTransaction<M extends string = string> extends SetReads<M> {
  private readonly run: TransactionRun;

  constructor(run: TransactionRun, key: string) {
    super(run, key);
    this.run = run;
  }

  /** Adds members when the transaction commits. */
  add(...members: readonly M[]): void {
    if (members.length > 0) this.run.writeChecked(this.changing('SADD', members));
  }

  /** Removes members when the transaction commits. */
  delete(...members: readonly M[]): void {
    if (members.length > 0) this.run.writeChecked(this.changing('SREM', members));
  }
}

limitArguments<SetInTransaction<string>, SetReads<string>>('set', SetInTransaction.prototype, {
  add: LIST,
  delete: LIST,
});
