import { ANY, LIST, limitArguments } from '../checks/argument-counts.ts';
import { listOf, type Pairs, pairsOf, textOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { amountOf, sumIn } from '../context/exact-numbers.ts';
import type { JsonValues, Write } from '../context/json-values.ts';
import { decodeAll, isPromise } from '../context/schema.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { KEYS_MAX } from '../values/values.ts';
import { Collection, scanned } from './collection.ts';

const fieldOf = (field: string): string => textOf(field, 'the field');

class HashReads<T> extends Collection {
  protected readonly json: JsonValues<T>;

  constructor(source: Caller | TransactionRun, key: string, json: JsonValues<T>) {
    super(source, key);
    this.json = json;
  }

  /** Reads a field. @returns null if it doesn't exist */
  async get(field: string): Promise<T | null> {
    return await this.json.decodeOrNull(await this.read(['HGET', this.key, fieldOf(field)]));
  }

  /** Reads several fields. @returns a value for each, in the same order; null for a missing field */
  async getMany(fields: readonly string[]): Promise<(T | null)[]> {
    const names = listOf(fields, 'the fields').map(fieldOf);
    const pages: Promise<(string | null)[]>[] = [];
    for (let at = 0; at < names.length; at += KEYS_MAX) {
      pages.push(this.read(['HMGET', this.key, ...names.slice(at, at + KEYS_MAX)]));
    }
    const texts = (await Promise.all(pages)).flat();
    return await decodeAll(texts, (text) => (text === null ? null : this.json.decode(text)));
  }

  /** Whether the field exists. */
  async has(field: string): Promise<boolean> {
    return (await this.read(['HEXISTS', this.key, fieldOf(field)])) === 1;
  }

  /** How many fields there are. */
  async size(): Promise<number> {
    return await this.read(['HLEN', this.key]);
  }

  /** Iterates over all fields and values, in no particular order. It reads pages, not a snapshot. */
  async *entries(): AsyncGenerator<[string, T], void, undefined> {
    for await (const page of scanned(this.read, 'HSCAN', this.key)) {
      for (let at = 0; at < page.length; at += 2) {
        const value = this.json.decode(page[at + 1]!);
        yield [page[at]!, isPromise(value) ? await value : value];
      }
    }
  }

  protected setting(entries: readonly (readonly [string, unknown])[]): Write {
    return this.json.write(
      entries.map(([, value]) => value),
      (texts) => [
        'HSET',
        this.key,
        ...entries.flatMap(([field], i) => [fieldOf(field), texts[i]!]),
      ],
    );
  }

  protected adding(field: string, by: number): Write {
    // DKVS adds decimals exactly, so this command serves whole numbers, too.
    return { command: ['HINCRBYFLOAT', this.key, fieldOf(field), amountOf(by)] };
  }

  protected deleting(fields: readonly string[]): Write {
    return { command: ['HDEL', this.key, ...fields.map(fieldOf)] };
  }
}

limitArguments('hash', HashReads.prototype, { get: 1, getMany: 1, has: 1, size: 0, entries: 0 });

/** Fields with JSON values, in one key. */
export class Hash<T, Input = never> extends HashReads<T> {
  private readonly caller: Caller;

  constructor(caller: Caller, key: string, json: JsonValues<T>) {
    super(caller, key, json);
    this.caller = caller;
  }

  /** Sets a field. @returns whether it is new */
  async set(field: string, value: T | Input): Promise<boolean> {
    return (await this.caller.write(this.setting([[field, value]]))) === 1;
  }

  /** Sets several fields in one step. @returns how many are new */
  async setMany(values: Pairs<T | Input>): Promise<number> {
    const entries = pairsOf(values, 'the fields');
    return entries.length === 0 ? 0 : await this.caller.write(this.setting(entries));
  }

  /** Adds to a number; a missing field counts as 0. The schema isn't applied. @returns the sum */
  async increment(field: string, by = 1): Promise<number> {
    return sumIn(await this.caller.ask(this.adding(field, by).command));
  }

  /** Removes fields. @returns how many of them existed */
  async delete(...fields: readonly string[]): Promise<number> {
    return fields.length === 0 ? 0 : await this.caller.write(this.deleting(fields));
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun): HashInTransaction<T, Input> {
    return new HashInTransaction(run, this.key, this.json);
  }
}

limitArguments<Hash<unknown>, HashReads<unknown>>('hash', Hash.prototype, {
  set: 2,
  setMany: 1,
  increment: 2,
  delete: LIST,
  viewIn: ANY,
});

/** A hash within a transaction. Read a field before you write it. */
export class HashInTransaction<T, Input = never> extends HashReads<T> {
  private readonly run: TransactionRun;

  constructor(run: TransactionRun, key: string, json: JsonValues<T>) {
    super(run, key, json);
    this.run = run;
  }

  /** Sets a field when the transaction commits. */
  set(field: string, value: T | Input): void {
    this.run.writeChecked(this.setting([[field, value]]));
  }

  /** Sets several fields when the transaction commits. */
  setMany(values: Pairs<T | Input>): void {
    const entries = pairsOf(values, 'the fields');
    if (entries.length > 0) this.run.writeChecked(this.setting(entries));
  }

  /** Adds to the number in a field when the transaction commits. */
  increment(field: string, by = 1): void {
    this.run.writeChecked(this.adding(field, by));
  }

  /** Deletes fields when the transaction commits. */
  delete(...fields: readonly string[]): void {
    if (fields.length > 0) this.run.writeChecked(this.deleting(fields));
  }
}

limitArguments<HashInTransaction<unknown>, HashReads<unknown>>(
  'hash',
  HashInTransaction.prototype,
  { set: 2, setMany: 1, increment: 2, delete: LIST },
);
