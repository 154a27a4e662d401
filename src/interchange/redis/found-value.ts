import { type Found, placeOfKey } from '../import/found.ts';
import { longValue, type SizeLimits } from '../import/size-limits.ts';
import type { Content } from '../json-lines.ts';
import { MORE, type ReadingEach } from './byte-input.ts';
import type { RdbReader } from './rdb-reader.ts';
import { readValue } from './values.ts';

export interface ValueOwner {
  readonly key: Uint8Array;
  readonly expiresAtMs: number | null;
}

/**
 * Reads the value of a key to its end, and yields what can be imported, or why it can't.
 * @param code the type number of the value's format
 */
export function* foundValue(
  reader: RdbReader,
  code: number,
  isValkey: boolean,
  owner: ValueOwner,
  limits: SizeLimits,
): ReadingEach<Found> {
  const { key } = owner;
  // Expiry times are capped at the latest one that DKVS can store, which is in the year 287,396.
  const expiresAtMs = owner.expiresAtMs && Math.min(owner.expiresAtMs, Number.MAX_SAFE_INTEGER);
  let isRefused = false;
  reader.tooLongBytes = 0;
  for (const content of readValue(reader, code, isValkey)) {
    if (content === MORE) yield MORE;
    if (content === MORE || isRefused) continue;
    isRefused = content.type === 'unsupported' || reader.tooLongBytes > 0;
    if (content.type === 'unsupported') {
      yield { place: placeOfKey(key), why: `${content.what} can't be imported`, refusedKey: key };
    } else if (isRefused) {
      yield {
        place: placeOfKey(key),
        why: longValue(reader.tooLongBytes, limits),
        refusedKey: key,
      };
    } else {
      yield {
        place: null,
        bytes: key.length + bytesIn(content),
        key: { key, content, expiresAtMs },
      };
    }
  }
}

function bytesIn(content: Content): number {
  if (content.type === 'string') return content.value.length;
  let bytes = 0;
  for (const element of content.elements) for (const text of element) bytes += text.length;
  return bytes;
}
