import type { Revision } from '../../base/log/ids.ts';
import { mix, unmix } from '../murmur3.ts';

/** How many type codes a cell can have (`Cells.type`). */
export const TYPE_CODES = 16;

/** An item's type and database as one number. Snapshots store it, and it seeds the hash of the key. */
export const itemCode = (type: number, database: number): number => type + TYPE_CODES * database;

/** Snapshots add this to the `itemCode` of a summed string (memory/word-sum.ts). It seeds no hash. */
export const SUMMED_CODE = 1024;

/**
 * The share of one item in the digest of a keyspace: a signed 32-bit hash of the whole item. The
 * digest is the sum of all shares, so it doesn't depend on the order of the items.
 * @param content the hash of its value, seeded with the hash of its key.
 * @param expiresAtMs 0 for none, which leaves the share as in the first release.
 */
export function itemShare(
  content: number,
  modRevision: number,
  serial: number,
  expiresAtMs = 0,
): number {
  const share = mix(mix(content, modRevision), serial);
  return expiresAtMs === 0 ? share : mix(share, expiresAtMs);
}

/** The inverse of `itemShare`: the `content` from which a share was made. */
export function contentIn(
  share: number,
  modRevision: number,
  serial: number,
  expiresAtMs: number,
): number {
  return unmix(unmix(expiresAtMs === 0 ? share : unmix(share, expiresAtMs), serial), modRevision);
}

/** The hash of the whole state: a signed 32-bit number. */
export function stateHash(digest: number, revision: Revision, keysCreated: number): number {
  return mix(mix(digest, revision), keysCreated);
}
