// The reply to PREFIXES: what fills the memory of a node, as JSON. `dkvs prefixes` and the live page show
// it. Names and keys are byte strings, with one character for each byte.

import type { Program } from './top.ts';

/** The longest time over which growth is measured. */
export const PREFIXES_MS_MAX = 600_000;
export const PREFIXES_ROWS_MAX = 200;

/** Bytes are counted as for `maxmemory` and MEMORY USAGE. */
export interface Usage {
  readonly bytes: number;
  readonly keys: number;
  readonly bytesWithoutTtl: number;
  readonly keysWithoutTtl: number;
}

export interface Growth extends Usage {
  /** Whether the bytes, or the keys or bytes without a TTL, have risen and never fallen. */
  readonly isSteady: boolean;
}

export interface Writer extends Program {
  /** How often it has changed or created a key of the row. */
  readonly writes: number;
}

/** Every key belongs to exactly one row. */
export interface PrefixRow extends Usage {
  readonly database: number;
  /** Each `*` stands for the part in which the names differ. */
  readonly pattern: string;
  /** Whether the pattern also fits keys that have a row of their own. */
  readonly isRest: boolean;
  /** Null if the row has lost all its keys. A long name is truncated. */
  readonly largestKey: { readonly key: string; readonly bytes: number } | null;
  /** The change during the measurement; null if only sizes were measured. */
  readonly growth: Growth | null;
  /** The busiest writers during the measurement; null unless the node has led throughout. */
  readonly writers: readonly Writer[] | null;
}

export interface PrefixReport {
  /** The time between the first count and the last one; null if there was only one. */
  readonly durationMs: number | null;
  /** Whether the user may read all keys. The rows have only those that it may read. */
  readonly hasAllKeys: boolean;
  /** The databases that the user may not select, whether or not they have keys. */
  readonly hiddenDatabases: readonly number[];
  /** Sorted by bytes, the largest first. */
  readonly rows: readonly PrefixRow[];
}

export function totalOf(rows: readonly Usage[]): Usage {
  const sum = (field: keyof Usage) => rows.reduce((total, row) => total + row[field], 0);
  return {
    bytes: sum('bytes'),
    keys: sum('keys'),
    bytesWithoutTtl: sum('bytesWithoutTtl'),
    keysWithoutTtl: sum('keysWithoutTtl'),
  };
}

/** The rows that grow steadily. New keys without a TTL come first, because they stay. */
export function growingRows(rows: readonly PrefixRow[]): readonly PrefixRow[] {
  const lasting = ({ growth }: PrefixRow) => Math.max(0, growth!.bytesWithoutTtl);
  const gainsKeys = ({ growth }: PrefixRow) => Number(growth!.keysWithoutTtl > 0);
  return rows
    .filter(({ growth }) => growth?.isSteady)
    .sort(
      (a, b) =>
        gainsKeys(b) - gainsKeys(a) || lasting(b) - lasting(a) || b.growth!.bytes - a.growth!.bytes,
    );
}

/** Sentences about the keys that the user's permissions hide. */
export function omissionsIn({ hasAllKeys, hiddenDatabases }: PrefixReport): readonly string[] {
  return [
    ...(hasAllKeys ? [] : ['Only the keys that this user may read are counted. All need %R~*.']),
    ...(hiddenDatabases.length === 0
      ? []
      : ['Only the databases that this user may select are counted. All need +select.']),
  ];
}
