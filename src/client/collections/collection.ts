import { textKeyOf } from '../checks/arguments.ts';
import type { OptionRules } from '../checks/option-check.ts';
import { checkedOptions } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { storedText } from '../context/codec.ts';
import { JsonValues } from '../context/json-values.ts';
import { plainReply } from '../context/plain-reply.ts';
import { type Schema, schemaOf } from '../context/schema.ts';
import { ReplyError, UsageError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { shown } from '../shown.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';

/*
 * Each type of collection has three classes: one with its reads, and two that add its writes. In one of
 * them a write is sent at once and has a result. In the other, which `tx.in` returns, it waits for the
 * commit and has none.
 */

/** Sends a command that reads the collection, and returns its reply as plain values. */
export type Read = <R>(command: readonly Argument[]) => Promise<R>;

/** The options of `db.hash` and `db.list`. */
export interface CollectionOptions<T> {
  /** Checks each value that is read or written. A function must return the value, or throw. */
  readonly schema?: Schema<T>;
}

const OPTIONS: OptionRules<CollectionOptions<unknown>> = { schema: schemaOf };

/** What all collections have. A collection exists while it has elements. */
export class Collection {
  /** The collection's key, for `db.delete` and `db.expire`. */
  readonly key: string;
  protected readonly read: Read;

  /** @param source a transaction, or the client itself */
  constructor(source: Caller | TransactionRun, key: string) {
    const own = textKeyOf(key, 'the key');
    this.key = own;
    this.read = async <R>(command: readonly Argument[]) => {
      const reply = await ('query' in source
        ? source.query(own, command)
        : source.command(command));
      return plainReply(reply, (bytes) => storedText(bytes, own, 'an element')) as R;
    };
  }
}

export function jsonValuesOf<T>(
  method: string,
  key: string,
  options: CollectionOptions<T>,
): JsonValues<T> {
  return new JsonValues(key, checkedOptions(method, options, OPTIONS).schema);
}

/** Reads the pages of an iteration. If the values are too long for one reply, it makes them smaller. */
export class Pager {
  /** How many elements the last page was asked for. */
  size = 200;

  async read<R>(page: (size: number) => Promise<R>): Promise<R> {
    for (; ; this.size >>= 1) {
      try {
        return await page(this.size);
      } catch (error) {
        const mayBeTooLong = error instanceof ReplyError && error.replyCode === 'ERR';
        if (!mayBeTooLong || this.size === 1) throw error;
      }
    }
  }
}

/** The pages of HSCAN or SSCAN. An element that exists during the whole scan is returned once. */
export async function* scanned(read: Read, name: string, key: string): AsyncGenerator<string[]> {
  const pager = new Pager();
  let cursor = '0';
  do {
    const [next, page] = await pager.read((size) =>
      read<[string, string[]]>([name, key, cursor, 'COUNT', String(size)]),
    );
    yield page;
    cursor = next;
  } while (cursor !== '0');
}

/** Formats a whole number for a command. @throws UsageError if it is anything else */
export function integerOf(value: number, name: string): string {
  if (Number.isSafeInteger(value)) return String(value);
  throw new UsageError(`${name} must be a whole number, not ${shown(value)}`);
}

/** A number as commands take it; it may be infinite. @throws UsageError */
export function numberOf(value: number, name: string): string {
  if (typeof value === 'number' && !Number.isNaN(value)) {
    return String(value).replace('Infinity', 'inf');
  }
  throw new UsageError(`${name} must be a number, not ${shown(value)}`);
}
