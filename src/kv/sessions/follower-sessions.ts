import type { SessionLimits } from '../../base/limits.ts';

/*
 * All clients of a forwarding follower share one session, and a refused write would be overtaken by the
 * next one of its client. But a follower applies the log itself, so it needs a stored reply only if a
 * snapshot skips the entry. Where a client's session refuses a write, a follower's therefore applies it
 * and stores REPLYTOOLONG.
 *
 * Long replies may fill half of the session. The other half has room for a short reply to each write,
 * because the follower never has more than `followerWritesMax` unacknowledged.
 */

/** The fixed overhead, in bytes, that is counted for each stored reply. */
export const REPLY_BYTES = 64;
/** A reply of this length is always stored. REPLYTOOLONG is shorter. */
export const SHORT_REPLY_BYTES = 128;

export const followerWritesMax = ({ sessionBytesMax }: SessionLimits): number =>
  Math.max(1, Math.floor(sessionBytesMax / 2 / (REPLY_BYTES + SHORT_REPLY_BYTES)));

/** The size of all sessions up to which followers store short replies. It is above `bytesMax`, so that
 *  other clients can't crowd them out. */
export const withReserve = ({ bytesMax }: SessionLimits): number => 2 * bytesMax;

/** The longest reply that a follower's session stores next. */
export function followerReplyBudget(
  limits: SessionLimits,
  ownBytes: number,
  allBytes: number,
): number {
  const room = Math.min(limits.sessionBytesMax / 2 - ownBytes, limits.bytesMax / 2 - allBytes);
  return Math.min(limits.replyBytesMax, Math.max(room - REPLY_BYTES, SHORT_REPLY_BYTES));
}
