import type { Redis } from 'ioredis';
import type { Client } from '../../../src/api/client.ts';
import type { Database } from '../../../src/api/index.ts';

/** The input of one call. measure-library.ts creates the keys, such as `text:ID` and `hash:ID`. */
export interface Call {
  readonly id: string;
  readonly text: string;
  /** Contains the text. The JSON values of all keys are equal to it. */
  readonly record: Stored;
  /** The fields of each hash, and the members of each set. */
  readonly names: readonly string[];
  /** The IDs of all keys. */
  readonly ids: readonly string[];
}

export interface Stored {
  readonly n: number;
  readonly text: string;
}

/** The library's clients. */
export interface Ours {
  readonly db: Database;
  readonly client: Client;
  readonly address: string;
}

/** ioredis needs a further connection to subscribe or to block, and for WATCH one per caller. */
export interface Theirs {
  readonly redis: Redis;
  readonly own: Redis;
}

/** One job, done with the library and with ioredis. If ioredis's has a result, the library's must be equal. */
export interface LibraryCase {
  /** Names the methods that the job calls. */
  readonly title: string;
  /** Whether all callers may also work on one key. */
  readonly sharesKey: boolean;
  ours(clients: Ours, call: Call): Promise<unknown>;
  theirs(clients: Theirs, call: Call): Promise<unknown>;
}

export const job = (
  title: string,
  ours: LibraryCase['ours'],
  theirs: LibraryCase['theirs'],
): LibraryCase => ({
  title,
  sharesKey: false,
  ours,
  theirs,
});

export const shared = (one: LibraryCase): LibraryCase => ({ ...one, sharesKey: true });

export const { stringify } = JSON;
export const parse = (text: string | null): Stored => JSON.parse(text ?? 'null');
/** For a write whose result ioredis reports differently. */
export const done = (): void => {};
export const count = async (items: AsyncIterable<unknown>): Promise<number> =>
  (await Array.fromAsync(items)).length;

export async function scan(redis: Redis, match: string): Promise<string[]> {
  return (await Array.fromAsync<string[]>(redis.scanStream({ match, count: 1000 }))).flat();
}

export const json = (db: Database) => db.map<Stored>('json:');
