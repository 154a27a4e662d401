import { quoteStart } from '../../nodejs/quoting.ts';
import type { ExportedKey } from '../json-lines.ts';

/** What an import finds in its source, in order. */
export type Found = FoundKey | Refusal | Warning;

/** All that a source has, in batches, because waiting for each key would take longer than reading it. */
export type Findings = AsyncGenerator<readonly Found[], void>;

/** The source that an import reads keys from. */
export interface Source {
  readonly found: Findings;
  readonly close: () => void;
}

/** A key, or some elements of a large collection. */
export interface FoundKey {
  readonly key: ExportedKey;
  /** The position in the source, for errors: such as `line 3`; null if errors name the key instead. */
  readonly place: string | null;
  /** The approximate size of the key and its value. */
  readonly bytes: number;
}

/** Something that DKVS can't store exactly, or that the source lacks. */
export interface Refusal {
  readonly place: string;
  readonly why: string;
  /** What to do about it, if skipping it is unlikely to help. */
  readonly hint?: string;
  /** The key that is refused, if any. Some of its elements may already have been found. */
  readonly refusedKey: Uint8Array | null;
  /** The database that the refusal is about, if any. */
  readonly database?: number;
  /** Whether more elements of the refused key may follow in the source. */
  readonly hasMore?: boolean;
  /** Whether this part of the source is unreadable, and so may have held elements of any collection. */
  readonly isUnreadable?: boolean;
}

/** Something that the user should know, and that doesn't stop the import. */
export interface Warning {
  readonly warning: string;
  /** Whether it is only a fact about the source, and no sign of a problem. */
  readonly isNote?: boolean;
}

const NAME_CHARS_MAX = 100;

export const placeOf = (found: FoundKey | Refusal): string =>
  'why' in found ? found.place : (found.place ?? placeOfKey(found.key.key));

/** Collects a batch. If that fails, what was collected still comes before the error. */
export function* batchOf<T>(collect: (batch: T[]) => void): Generator<readonly T[], void> {
  const batch: T[] = [];
  try {
    collect(batch);
  } finally {
    if (batch.length > 0) yield batch;
  }
}

export const placeOfKey = (key: Uint8Array): string => `key ${quoteStart(key, NAME_CHARS_MAX)}`;
