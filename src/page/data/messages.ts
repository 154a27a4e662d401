/** What the data page and its server send to each other, as JSON. */

/** Any bytes, as a string with one character for each byte. */
export type Bytes = string;

/** The reply to `GET /data/access`. */
export interface DataAccess {
  /** The user whose login the nodes have accepted; null if there is none. */
  readonly user: string | null;
  /** Whether the page may ask for data at all. The nodes check each command. */
  readonly canRead: boolean;
  readonly canEdit: boolean;
}

/** The query and the reply of each `POST /data/NAME`. */
export interface DataCalls {
  readonly keys: [KeysQuery, KeysPage];
  /** Null stands for a key that doesn't exist, or that the user may not see. */
  readonly facts: [{ readonly keys: readonly Bytes[] }, readonly (KeyFacts | null)[]];
  /** Null: the key doesn't exist. */
  readonly value: [ValueQuery, ValuePage | null];
  readonly queue: [QueueQuery, QueuePage];
  /** Null: the edit was applied. */
  readonly edit: [Edit, Conflict | null];
  readonly job: [JobEdit, Conflict | null];
}

export type QueryOf<Name extends keyof DataCalls> = DataCalls[Name][0];
export type ReplyOf<Name extends keyof DataCalls> = DataCalls[Name][1];

/** One step of SCAN. */
export interface KeysQuery {
  readonly cursor: string;
  readonly pattern: Bytes;
  /** Empty: all types. */
  readonly type: string;
}

export interface KeysPage {
  readonly keys: readonly Bytes[];
  readonly cursor: string;
  /** The number of all keys; null if the user may not know it. */
  readonly total: number | null;
}

export type KeyType = 'string' | 'hash' | 'list' | 'set' | 'zset' | 'stream';

export interface KeyFacts {
  readonly type: KeyType;
  /** Null: the key doesn't expire. */
  readonly ttlMs: number | null;
  /** The result of MEMORY USAGE; null if the user may not run it. */
  readonly bytes: number | null;
}

export interface ValueQuery {
  readonly key: Bytes;
  /** Where the page starts: an index, a cursor or an entry's id. Empty for the first page. */
  readonly from: string;
  /** A pattern for the fields of a hash, or the members of a set or a sorted set. Empty: all. */
  readonly pattern: Bytes;
  /** The search as it was typed. In a large collection, an element with this name is the first page. */
  readonly name: Bytes;
  /** Whether a list, sorted set or stream is read from its end. */
  readonly isReversed: boolean;
  /** The group of a stream whose consumers and pending entries are wanted. */
  readonly group: Bytes | null;
  /** The revision of the last reply to the same query; null if there was none. */
  readonly revision: number | null;
}

export interface ValuePage {
  readonly facts: KeyFacts;
  /** Null if the user may not run KEYREV. */
  readonly revision: number | null;
  /** Null: the key still has the revision in the query. */
  readonly content: Content | null;
  /** The consumer groups of a stream. */
  readonly groups: readonly Group[];
}

export interface Content {
  /** The number of all elements, or the bytes of a string. */
  readonly length: number;
  readonly rows: readonly Row[];
  /** `from` for the next page; null on the last one. */
  readonly next: string | null;
}

/** A string, or an element of a collection. */
export interface Row {
  /**
   * String: the value. Hash: field and value. List: index and element. Set: the member. Sorted set:
   * member and score. Stream: the id, then each field and its value.
   */
  readonly cells: readonly Bytes[];
  /** The TTL of a field of a hash. */
  readonly ttlMs?: number;
  /** The cells have only their first bytes, because the page would be too long. */
  readonly isTruncated?: boolean;
}

export interface Group {
  readonly name: Bytes;
  readonly consumerCount: number;
  readonly pendingCount: number;
  readonly lastId: string;
  /** The entries that it hasn't read yet; null if that isn't known. */
  readonly lag: number | null;
  /** These lists are empty, except for the group in the query. */
  readonly consumers: readonly Consumer[];
  readonly pending: readonly PendingEntry[];
}

export interface Consumer {
  readonly name: Bytes;
  readonly pendingCount: number;
  readonly idleMs: number;
}

export interface PendingEntry {
  readonly id: string;
  readonly consumer: Bytes;
  readonly idleMs: number;
  readonly deliveries: number;
}

export interface QueueQuery {
  readonly name: Bytes;
  /** The number of failed jobs on earlier pages. */
  readonly from: number;
}

export interface QueuePage {
  readonly counts: QueueCounts;
  readonly failed: readonly FailedJob[];
}

export type QueueCounts = Readonly<Record<'waiting' | 'delayed' | 'running' | 'failed', number>>;

export interface FailedJob {
  readonly id: Bytes;
  /** Milliseconds since 1970. */
  readonly failedAtMs: number;
  readonly attempts: number | null;
  readonly error: Bytes;
  readonly payload: Bytes;
}

/** What `retry` and `remove` of `db.queue` do. */
export interface JobEdit {
  readonly queue: Bytes;
  readonly id: Bytes;
  readonly action: 'retry' | 'remove';
}

export type Command = readonly Bytes[];

/** Commands that run together, and only if each check still has the reply that the visitor has seen. */
export interface Edit {
  readonly checks: readonly Check[];
  readonly commands: readonly Command[];
}

export interface Check {
  /** A read whose first argument is its key, and whose reply is a single value. */
  readonly command: Command;
  readonly expected: Bytes | null;
}

/** The first check of an edit that has failed. Nothing was changed. */
export interface Conflict {
  readonly check: number;
  readonly found: Bytes | null;
}
