import type { PrefixRow, Usage } from '../../protocol/prefixes.ts';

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
  /** Looks up the type, size and TTL of keys. The reply has null for a key that is missing or
   *  forbidden. */
  readonly facts: [{ readonly keys: readonly Bytes[] }, readonly (KeyFacts | null)[]];
  /** Reads one page of a key's value. The reply is null if the key doesn't exist. */
  readonly value: [ValueQuery, ValuePage | null];
  readonly queue: [QueueQuery, QueuePage];
  readonly memory: [MemoryQuery, MemoryPage];
  /** Applies an edit. The reply is null if it was applied, and otherwise the conflict. */
  readonly edit: [Edit, Conflict | null];
  readonly job: [JobEdit, Conflict | null];
}

export type QueryOf<Name extends keyof DataCalls> = DataCalls[Name][0];
export type ReplyOf<Name extends keyof DataCalls> = DataCalls[Name][1];

export interface MemoryQuery {
  /** How long to watch for growth; 0 for sizes only. */
  readonly seconds: number;
}

/** What fills the memory, in all databases. */
export interface MemoryPage {
  /** The time over which growth was measured; null if it wasn't. */
  readonly durationMs: number | null;
  readonly total: Usage;
  readonly rows: readonly PrefixRow[];
  /** The positions of the rows that grow steadily, the most worrying first. */
  readonly growing: readonly number[];
  /** Sentences about what may be missing. */
  readonly notes: readonly string[];
}

/** The query for one step of SCAN. */
export interface KeysQuery {
  readonly cursor: string;
  readonly pattern: Bytes;
  /** The type of keys to find; empty for all types. */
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
  /** The key's remaining TTL; null if it doesn't expire. */
  readonly ttlMs: number | null;
  /** The result of MEMORY USAGE; null if the user may not run it. */
  readonly bytes: number | null;
}

export interface ValueQuery {
  readonly key: Bytes;
  /** Where the page starts: an index, a cursor or an entry's id. Empty for the first page. */
  readonly from: string;
  /** A pattern for the fields of a hash, or the members of a set or sorted set; empty to match all. */
  readonly pattern: Bytes;
  /** The search as it was typed. If a large collection has an element with exactly this name, that
   *  element is the first page. */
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
  /** The key's revision; null if the user may not run KEYREV. */
  readonly revision: number | null;
  /** The requested part of the value; null if the key still has the revision named in the query. */
  readonly content: Content | null;
  /** The consumer groups of a stream. */
  readonly groups: readonly Group[];
}

export interface Content {
  /** The number of all elements, or the bytes of a string. */
  readonly length: number;
  readonly rows: readonly Row[];
  /** Where the next page starts, as `from` for the next query; null on the last page. */
  readonly next: string | null;
}

/** A string, or an element of a collection. */
export interface Row {
  /**
   * The cells of the row, by type. A string has its value, a hash field and value, a list index and
   * element, a set the member, and a sorted set member and score. A stream has the id, then each field
   * and its value.
   */
  readonly cells: readonly Bytes[];
  /** The TTL of a field of a hash. */
  readonly ttlMs?: number;
  /** Whether the cells have only their first bytes, because the page would otherwise be too long. */
  readonly isTruncated?: boolean;
}

export interface Group {
  readonly name: Bytes;
  readonly consumerCount: number;
  readonly pendingCount: number;
  readonly lastId: string;
  /** The number of entries that the group hasn't read yet; null if that isn't known. */
  readonly lag: number | null;
  /** The group's consumers and pending entries. Both lists are empty unless the query names this
   *  group. */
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
  readonly stage: JobStage;
  /** The number of jobs on earlier pages. */
  readonly from: number;
}

export interface QueuePage {
  readonly counts: Readonly<Record<JobStage, number>>;
  readonly jobs: readonly Job[];
}

export type JobStage = 'waiting' | 'delayed' | 'running' | 'failed';

export interface Job {
  readonly id: Bytes;
  /** When the job is due, its lease ends or it has failed, in ms since 1970. An interrupted job has 0. */
  readonly atMs: number;
  readonly attempts: number | null;
  readonly error: Bytes;
  readonly payload: Bytes;
}

/** A request to retry or remove a job, as the methods of `db.queue` do. */
export interface JobEdit {
  readonly queue: Bytes;
  readonly id: Bytes;
  /** Where the visitor has seen the job. Nothing happens if it has moved on. */
  readonly stage: JobStage;
  readonly action: 'retry' | 'remove';
}

export type Command = readonly Bytes[];

/** Commands that run together, and only if each check still has the reply that the visitor has seen. */
export interface Edit {
  readonly checks: readonly Check[];
  readonly commands: readonly Command[];
}

export interface Check {
  /** The read that the check runs. Its first argument is the key. Its reply is a single value, or a list
   *  of one. */
  readonly command: Command;
  readonly expected: Bytes | null;
}

/** The first check of an edit that has failed. Nothing was changed. */
export interface Conflict {
  readonly check: number;
  readonly found: Bytes | null;
}
