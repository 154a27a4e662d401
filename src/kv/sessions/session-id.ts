import { hex, readU32, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { defaultLimits, type SessionLimits } from '../../base/limits.ts';
import type { Index } from '../../base/log/ids.ts';

/*
 * The id of a session says when it was made, by the log of the node that made it: never by a clock.
 *
 *     seconds u32 of the log's clock · lastApplied u46 · kind, 2 bits · random u48
 *
 * Numbers are little-endian.
 *
 * The first command with a fresh id creates the session, so a client needs no round trip for that.
 * A session is remembered for as long as its id is fresh. So once it is forgotten, no late copy of a
 * command can create it again and be applied a second time.
 */
export const SESSION_ID_BYTES = 16;
/** An id from the future, which opens no session. */
export const VOID_SESSION_ID: string = 'ff'.repeat(SESSION_ID_BYTES);
/** The bit of byte 9 that marks the session of a forwarding follower (follower-sessions.ts). */
const FOLLOWER_BIT = 0x80;
/** The bits of an *ordered* session, which gateways and the library use. It shares the reserve of
 *  followers, and applies a command only after the one before it. So no retry can reorder a pipeline. */
const ORDERED_BITS = 0xc0;

/** Creates a session id from the log's clock and position. @param random two random numbers below 2^32 */
export function newSessionId(
  clockMs: number,
  lastApplied: Index,
  random: readonly [number, number],
): Uint8Array {
  const id = new Uint8Array(SESSION_ID_BYTES);
  writeU32(id, 0, Math.floor(clockMs / 1000));
  writeU64(id, 4, lastApplied);
  writeU32(id, 10, random[0]);
  id[14] = random[1];
  id[15] = random[1] >>> 8;
  return id;
}

export const asFollowerId = (id: Uint8Array): Uint8Array => id.with(9, id[9]! | FOLLOWER_BIT);

export const isFollowerId = (id: Uint8Array): boolean => id[9]! >= FOLLOWER_BIT;

export const asOrderedId = (id: Uint8Array): Uint8Array => id.with(9, id[9]! | ORDERED_BITS);

export const isOrderedId = (id: Uint8Array): boolean => id[9]! >= ORDERED_BITS;

/** The last entry that was applied when the id was made. */
export const indexIn = (id: Uint8Array): number =>
  readU32(id, 4) +
  (id[8]! + (id[9]! & ~(isOrderedId(id) ? ORDERED_BITS : FOLLOWER_BIT)) * 256) * 2 ** 32;

/** Whether the id may create a session at this point of the log. */
export function isFresh(
  id: Uint8Array,
  clockMs: number,
  index: Index,
  { freshEntries, freshSeconds }: SessionLimits = defaultLimits.sessions,
): boolean {
  const entries = index - indexIn(id);
  const seconds = Math.floor(clockMs / 1000) - readU32(id, 0);
  // A node makes ids from the entries that it has applied, so an id from the future is forged. It is
  // refused, because it could become fresh again later.
  if (entries <= 0 || seconds < 0) return false;
  return entries <= freshEntries || seconds <= freshSeconds;
}

export const formatSessionId = hex;

/** The value of a lower-case hexadecimal digit; -1 for any other byte. */
function digitOf(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  return byte >= 0x61 && byte <= 0x66 ? byte - 0x61 + 10 : -1;
}

/** @returns null if the word isn't the id of a session. */
export function parseSessionId(word: Uint8Array): Uint8Array | null {
  if (word.length !== 2 * SESSION_ID_BYTES) return null;
  const id = new Uint8Array(SESSION_ID_BYTES);
  for (let i = 0; i < SESSION_ID_BYTES; i++) {
    const high = digitOf(word[2 * i]!);
    const low = digitOf(word[2 * i + 1]!);
    if (high < 0 || low < 0) return null;
    id[i] = 16 * high + low;
  }
  return id;
}
