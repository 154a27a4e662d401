import { assert } from '../base/assert.ts';

/** How long a sender may use a new session id for a first write. The cluster accepts it for 60 s. */
export const NEW_ID_MS = 30_000;
/** How long a sender relies on an idle session. The cluster forgets it after 10 minutes. */
const IDLE_MS = 5 * 60_000;

/** One session in the cluster (kv/sessions/sessions.ts). It numbers the writes of a sender. */
export class Session {
  /** The session's id, in hexadecimal digits. */
  readonly id: string;
  usedAtMs: number;
  private lastSequence = 0;
  /** The sequence number up to which all writes have their outcome, so that the cluster may forget their
   *  replies. */
  acknowledged = 0;
  /** The sequence numbers above `acknowledged` whose writes have their outcome. */
  private readonly ended: Set<number> = new Set();

  constructor(id: string, nowMs: number) {
    this.id = id;
    this.usedAtMs = nowMs;
  }

  /** Whether the session can still be used: the cluster certainly remembers it, or will still accept its
   *  id as new. */
  isUsable(nowMs: number): boolean {
    return nowMs - this.usedAtMs < (this.lastSequence === 0 ? NEW_ID_MS : IDLE_MS);
  }

  /** For how many writes the cluster may have to store a reply. */
  get unacknowledged(): number {
    return this.lastSequence - this.acknowledged;
  }

  begin(): number {
    return ++this.lastSequence;
  }

  end(sequence: number): void {
    // Acknowledging an unused sequence number would make the cluster forget the reply to a future write.
    assert(
      sequence <= this.lastSequence,
      () => `write ${sequence} of a session ended before it began`,
    );
    if (sequence !== this.acknowledged + 1) {
      this.ended.add(sequence);
      return;
    }
    this.acknowledged = sequence;
    while (this.ended.size > 0 && this.ended.delete(this.acknowledged + 1)) this.acknowledged++;
  }
}
