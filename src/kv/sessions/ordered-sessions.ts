import type { SessionLimits } from '../../base/limits.ts';
import { REPLY_BYTES, SHORT_REPLY_BYTES } from './follower-sessions.ts';

/*
 * A gateway applies no log, so a reply that isn't stored is lost in a failover. But its ordered session
 * can refuse a command without harm, because the gateway sends it again. So:
 *
 * - Ordered sessions have their own room, and don't crowd out the sessions of other clients.
 * - A command whose reply doesn't fit is undone and refused. A session takes at most half of the room
 *   that the others leave, so shorter replies still fit. The shortest replies have a reserve.
 * - A gateway acknowledges its replies immediately, unless it is dead or cut off. So a command that needs
 *   room takes it from sessions that have been idle for `ABANDONED_MS`. Those sessions may keep
 *   `keptBytes` in total.
 * - Replies above `longestReply` have a separate room, so that they delay no shorter ones.
 */

/** The idle time after which a session may lose its replies. It is longer than a failover, and shorter
 *  than the time for which a gateway retries. */
export const ABANDONED_MS = 5000;
/** A pause between two entries counts as at most this much idle time, because the cluster may have been
 *  down. */
export const PAUSE_MS = 1000;

export const keptBytes = ({ bytesMax }: SessionLimits): number => bytesMax / 2;

/** The longest reply in the usual room. The longest value fits. Below feature level 16, a longer reply
 *  isn't stored. */
export const longestReply = (limits: SessionLimits): number =>
  Math.min(limits.sessionBytesMax + limits.replyBytesMax, limits.bytesMax / 2);

/**
 * The room for a reply above `longestReply`. Any reply fits once the abandoned ones are dropped.
 * @param longBytes the stored replies of that kind
 */
export const longRoom = (limits: SessionLimits, longBytes: number): number =>
  longBytes <= keptBytes(limits) ? Number.POSITIVE_INFINITY : 4 * limits.bytesMax - longBytes;

/**
 * The longest reply that fits into an ordered session now.
 * @param allBytes the stored replies of all ordered sessions
 */
export function orderedRoom(
  { bytesMax }: SessionLimits,
  ownBytes: number,
  allBytes: number,
): number {
  return Math.max((1.5 * bytesMax - allBytes - ownBytes) / 2, SHORT_REPLY_BYTES);
}

/**
 * The room below feature level 14, where a longer reply is dropped.
 * @param allBytes the stored replies of all sessions
 */
export function earlierOrderedRoom(limits: SessionLimits, allBytes: number): number {
  const room = Math.max(limits.bytesMax / 2 - allBytes - REPLY_BYTES, SHORT_REPLY_BYTES);
  return Math.min(limits.sessionBytesMax + limits.replyBytesMax, room);
}
