/**
 * What a key adds to `dataBytes` besides its own length and that of its value: about what its cell, the
 * table and both orders take. All nodes must count alike, so it can only change with the feature level.
 */
export const KEY_OVERHEAD_BYTES = 64;

/** About how much memory a key takes outside its cell: in the table and both orders, and with a TTL. */
const INDEX_BYTES = 48;
const EXPIRY_INDEX_BYTES = 16;

export const indexBytesOf = (keys: number, expiringKeys: number): number =>
  keys * INDEX_BYTES + expiringKeys * EXPIRY_INDEX_BYTES;
