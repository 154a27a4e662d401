import { firstBlock } from './block.ts';
import { Element, NO_EXPIRY } from './element.ts';
import { readExpiry } from './sort-keys.ts';
import type { Stored } from './stored.ts';

/** When the first field of a hash expires, in ms since 1970; null if none does. */
export function firstExpiry(stored: Stored): number | null {
  if (stored instanceof Uint8Array) {
    // A plain loop avoids the cost of a generator, because this function runs after each change of a
    // small hash.
    const element = new Element();
    let earliestMs = Number.POSITIVE_INFINITY;
    for (let at = 0; at < stored.length; at = element.to) {
      element.read(stored, at);
      if (element.expiresAtMs !== NO_EXPIRY) earliestMs = Math.min(earliestMs, element.expiresAtMs);
    }
    return earliestMs === Number.POSITIVE_INFINITY ? null : earliestMs;
  }
  if (stored.index === null) return null;
  const first = new Element();
  const { bytes } = firstBlock(stored.index);
  first.read(bytes, 0);
  return readExpiry(bytes, first.keyFrom);
}
