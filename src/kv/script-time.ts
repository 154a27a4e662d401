/*
 * The time that scripts get from TIME, in µs since 1970.
 *
 * The log's clock has whole milliseconds, and hundreds of scripts can run in one. But programs use the
 * time as a unique name, for example for the members of a sliding window. So from feature level 8, TIME
 * is the log's clock, or 1 µs more than its previous reply if that is later. The previous reply is
 * therefore a part of the state. It is a bigint, because a leader's wrong clock may take it beyond 2^53.
 */

/** The value of the last TIME reply while no script has called TIME yet. */
export const NO_SCRIPT_TIME = 0n;

export const microsecondsOf = (ms: number): bigint => BigInt(ms) * 1000n;

export function nextScriptTime(previousUs: bigint, clockMs: number): bigint {
  const clockUs = microsecondsOf(clockMs);
  return clockUs > previousUs ? clockUs : previousUs + 1n;
}

/** Encodes the last TIME reply for a snapshot, as a little-endian u64. */
export function encodeScriptTime(timeUs: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, timeUs, true);
  return bytes;
}

/** @returns null if the bytes are malformed */
export const decodeScriptTime = (bytes: Uint8Array): bigint | null =>
  bytes.length === 8 ? new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(0, true) : null;
