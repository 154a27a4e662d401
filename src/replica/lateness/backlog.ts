import { indexPlus } from '../../base/ids.ts';
import type { RaftStatus } from '../../raft/status.ts';

/** How long a backlog is observed before it counts as lasting. */
const OBSERVE_MS = 3000;
/** A backlog is more than one large entry if it has this many times the size of its largest. */
const SEVERAL = 1.5;
/** A backlog isn't shrinking while new entries replace this share of the committed ones. */
const REPLACED_SHARE = 0.9;

/** Observes a leader's uncommitted entries from one moment on, to tell a burst that will pass from more
 *  writes than the links can carry. */
export class Backlog {
  /** Whether it was more than one large entry, with perhaps some small ones beside it. */
  private readonly hasSeveralEntries: boolean;
  private readonly raft: RaftStatus;
  private readonly sinceMs: number;
  private readonly firstBytes: number;
  /** The size of the longest message. A link can deliver this much before any commit shows it. */
  private readonly messageBytes: number;
  private appendedBytes = 0;

  constructor(raft: RaftStatus, nowMs: number) {
    const { commitIndex, limits, log } = raft;
    const from = indexPlus(commitIndex, 1);
    const entries = log.entriesInMemory(from, limits.uncommittedBytesMax, log.lastIndex) ?? [];
    let [bytes, largest] = [0, 0];
    for (const { record } of entries) {
      bytes += record.length;
      largest = Math.max(largest, record.length);
    }
    this.raft = raft;
    this.sinceMs = nowMs;
    this.firstBytes = raft.uncommittedBytes;
    this.hasSeveralEntries = bytes > SEVERAL * largest;
    this.messageBytes = Math.max(largest, Math.min(bytes, limits.appendEntriesBytesMax));
  }

  appended(bytes: number): void {
    this.appendedBytes += bytes;
  }

  /** After `passing`, a new observation has to begin. */
  trend(nowMs: number): 'unknown' | 'passing' | 'lasting' {
    if (nowMs < this.sinceMs + OBSERVE_MS) return 'unknown';
    const { appendedBytes, messageBytes } = this;
    const shrunkBytes = this.firstBytes - this.raft.uncommittedBytes;
    if (!this.hasSeveralEntries || shrunkBytes > 2 * messageBytes) return 'passing';
    const deliveredBytes = Math.max(appendedBytes + shrunkBytes, messageBytes);
    return appendedBytes >= REPLACED_SHARE * deliveredBytes ? 'lasting' : 'unknown';
  }
}
