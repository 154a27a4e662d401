import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type { Leader } from '../leader.ts';
import type { Progress } from '../progress.ts';

/** How long a commit waits for the next entry to carry it. A client near the leader that writes again
 *  immediately is quicker than this, and so causes no extra message. */
export const ANNOUNCE_AFTER_MS = 1;

/**
 * In Figure 2, a follower learns of a commit from the next entry or heartbeat. But its subscribers,
 * readers and blocked clients wait for that commit. So a quiet leader *announces* it with an early
 * heartbeat. That is an ordinary AppendEntries, so no rule of safety is involved.
 *
 * Only a follower that has acknowledged the whole log gets one. A follower that is being probed, is
 * catching up, or has a busy link gets no extra message until it has caught up.
 */
export class Announcements {
  private commitIndex: Index = INDEX_ZERO;
  private committedAtMs = 0;

  beginTurn(nowMs: number, commitIndex: Index): void {
    if (commitIndex === this.commitIndex) return;
    this.commitIndex = commitIndex;
    this.committedAtMs = nowMs;
  }

  /** When this follower gets its announcement; Infinity if it needs none. */
  dueMsOf(progress: Progress, lastIndex: Index): number {
    const { lastAnswerMs, matchIndex, state, toldIndex } = progress;
    if (toldIndex >= this.commitIndex || matchIndex < lastIndex || state !== 'replicate')
      return Number.POSITIVE_INFINITY;
    return Math.max(this.committedAtMs + ANNOUNCE_AFTER_MS, lastAnswerMs);
  }

  /** When the first announcement is due. */
  dueMs({ followers, state }: Leader): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < followers.length; i++) {
      const progress = followers[i]!;
      if (progress.toldIndex >= this.commitIndex) continue;
      dueMs = Math.min(dueMs, this.dueMsOf(progress, state.log.lastIndex));
    }
    return dueMs;
  }
}
