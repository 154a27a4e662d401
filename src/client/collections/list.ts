import { ANY, LIST, limitArguments } from '../checks/argument-counts.ts';
import { bytesIn, type Caller } from '../context/caller.ts';
import type { JsonValues, Write } from '../context/json-values.ts';
import { decodeAll } from '../context/schema.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { Collection, integerOf, Pager } from './collection.ts';

class ListReads<T> extends Collection {
  protected readonly json: JsonValues<T>;

  constructor(source: Caller | TransactionRun, key: string, json: JsonValues<T>) {
    super(source, key);
    this.json = json;
  }

  /** The value at an index; -1 is the last one. @returns null if there is none */
  async at(index: number): Promise<T | null> {
    const text = await this.read<string | null>([
      'LINDEX',
      this.key,
      integerOf(index, 'the index'),
    ]);
    return await this.json.decodeOrNull(text);
  }

  /** As `slice` of an array: `end` isn't included, and negative indexes count from the end. */
  async slice(start = 0, end?: number): Promise<T[]> {
    const texts = await this.read<string[]>(['LRANGE', this.key, ...rangeOf(start, end)]);
    return await decodeAll(texts, (text) => this.json.decode(text));
  }

  /** How many values there are. */
  async size(): Promise<number> {
    return await this.read(['LLEN', this.key]);
  }

  /** Iterates from first to last. It reads pages by index, so a change at the front shifts the rest. */
  async *values(): AsyncGenerator<T, void, undefined> {
    const pager = new Pager();
    for (let at = 0; ; at += pager.size) {
      const texts = await pager.read((size) =>
        this.read<string[]>(['LRANGE', this.key, ...rangeOf(at, at + size)]),
      );
      for (const text of texts) yield this.json.decode(text);
      if (texts.length < pager.size) return;
    }
  }

  protected adding(name: 'LPUSH' | 'RPUSH', values: readonly unknown[]): Write {
    // LPUSH inserts one value after the other, which would reverse them.
    const inOrder = name === 'LPUSH' ? values.toReversed() : values;
    return this.json.write(inOrder, (texts) => [name, this.key, ...texts]);
  }

  protected trimming(start: number, end: number | undefined): Write {
    return { command: ['LTRIM', this.key, ...rangeOf(start, end)] };
  }
}

limitArguments('list', ListReads.prototype, { at: 1, slice: 2, size: 0, values: 0 });

/** Converts the arguments of `slice` to those of LRANGE, whose end is included. */
function rangeOf(start: number, end: number | undefined): readonly string[] {
  const first = integerOf(start, 'the start');
  if (end === undefined) return [first, '-1'];
  return integerOf(end, 'the end') === '0' ? ['1', '0'] : [first, String(end - 1)];
}

/** A sequence of JSON values, in one key. Its methods are named after those of an array. */
export class List<T, Input = never> extends ListReads<T> {
  private readonly caller: Caller;

  constructor(caller: Caller, key: string, json: JsonValues<T>) {
    super(caller, key, json);
    this.caller = caller;
  }

  /** Adds values at the end. @returns the new length */
  async push(...values: readonly (T | Input)[]): Promise<number> {
    return await (values.length === 0
      ? this.size()
      : this.caller.write<number>(this.adding('RPUSH', values)));
  }

  /** Adds values at the front. @returns the new length */
  async unshift(...values: readonly (T | Input)[]): Promise<number> {
    return await (values.length === 0
      ? this.size()
      : this.caller.write<number>(this.adding('LPUSH', values)));
  }

  /** Removes the last value. @returns null if there is none @throws RemovedValueError */
  async pop(): Promise<T | null> {
    return await this.json.decodeRemoved(bytesIn(await this.caller.ask(['RPOP', this.key])));
  }

  /** Removes the first value. @returns null if there is none @throws RemovedValueError */
  async shift(): Promise<T | null> {
    return await this.json.decodeRemoved(bytesIn(await this.caller.ask(['LPOP', this.key])));
  }

  /** Keeps only what `slice` would return: `trim(-100)` keeps the last hundred values. */
  async trim(start: number, end?: number): Promise<void> {
    await this.caller.write(this.trimming(start, end));
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun): ListInTransaction<T, Input> {
    return new ListInTransaction(run, this.key, this.json);
  }
}

limitArguments<List<unknown>, ListReads<unknown>>('list', List.prototype, {
  push: LIST,
  unshift: LIST,
  pop: 0,
  shift: 0,
  trim: 2,
  viewIn: ANY,
});

/** A list within a transaction. Read it before you write it. */
export class ListInTransaction<T, Input = never> extends ListReads<T> {
  private readonly run: TransactionRun;

  constructor(run: TransactionRun, key: string, json: JsonValues<T>) {
    super(run, key, json);
    this.run = run;
  }

  /** Adds values at the end when the transaction commits. */
  push(...values: readonly (T | Input)[]): void {
    if (values.length > 0) this.run.writeChecked(this.adding('RPUSH', values));
  }

  /** Adds values at the start when the transaction commits. */
  unshift(...values: readonly (T | Input)[]): void {
    if (values.length > 0) this.run.writeChecked(this.adding('LPUSH', values));
  }

  /** Trims the list as `List.trim` does, when the transaction commits. */
  trim(start: number, end?: number): void {
    this.run.writeChecked(this.trimming(start, end));
  }
}

limitArguments<ListInTransaction<unknown>, ListReads<unknown>>(
  'list',
  ListInTransaction.prototype,
  { push: LIST, unshift: LIST, trim: 2 },
);
