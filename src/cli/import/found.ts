import { quoteStart } from '../../host/quoting.ts';
import type { ExportedKey } from '../backup/json-lines.ts';

/** What an import finds in its source, in order. */
export type Found = FoundKey | Refusal | Warning;

/** Where an import reads. */
export interface Source {
  readonly found: AsyncGenerator<Found, void>;
  readonly close: () => void;
}

/** A key, or some elements of a large collection. */
export interface FoundKey {
  readonly key: ExportedKey;
  /** The position in the source, for errors: `line 3`, `key "user:7"`. */
  readonly place: string;
  /** The approximate size of the key and its value. */
  readonly bytes: number;
}

/** Something that DKVS can't store exactly, or that the source lacks. */
export interface Refusal {
  readonly place: string;
  readonly why: string;
  /** The key that it is about. Some of its elements may have been found before. */
  readonly refusedKey: Uint8Array | null;
  /** The source may have more elements of this key. */
  readonly hasMore?: boolean;
  /** It can't be read, so it may have had elements of any collection. */
  readonly isUnreadable?: boolean;
}

/** Something that the user should know, and that doesn't stop the import. */
export interface Warning {
  readonly warning: string;
}

const NAME_CHARS_MAX = 100;

export const placeOfKey = (key: Uint8Array): string => `key ${quoteStart(key, NAME_CHARS_MAX)}`;
