import { byteString } from '../../base/bytes/bytes.ts';
import type { Collection } from '../json-lines.ts';

/*
 * An entry of a stream must be added by one XADD. It may have more words than a script can pass to a
 * command, or leave no room in its command for the script. So the XADD of a large entry is sent as it is.
 */

/** Lua's `unpack` returns fewer than 8,000 values, in DKVS and in Redis. */
export const SCRIPT_WORDS_MAX = 7990;
const SCRIPT_BYTES_MAX = 1024 * 1024;

/** Matches the errors of an XADD whose entry is in the stream already. */
export const ADDED_BEFORE = /equal or smaller|exhausted/;

/**
 * Finds the large entry of which a part consists. `partsOf` gives each a part of its own.
 * @returns the words of its XADD after the key; null for any other part
 */
export function largeEntryIn({ type, elements }: Collection): readonly Uint8Array[] | null {
  if (type !== 'stream' || elements.length !== 1) return null;
  const [name, ...words] = elements[0]!;
  const bytes = words.reduce((sum, { length }) => sum + length, 0);
  const isLarge = words.length > SCRIPT_WORDS_MAX || bytes > SCRIPT_BYTES_MAX;
  return isLarge && byteString(name!) === 'XADD' ? words : null;
}
