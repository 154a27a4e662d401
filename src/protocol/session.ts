import { assert } from '../base/assert.ts';

/** How long a sender may use a new session id for a first write. The cluster accepts it for 60 s. */
export const NEW_ID_MS = 30_000;
/** How long a sender relies on an idle session. The cluster forgets it after 10 minutes. */
const IDLE_MS = 5 * 60_000;

/** One session in the cluster (kv/sessions/sessions.ts). It numbers the writes of a sender. */
export class Session {
  /** Hexadecimal digits. */
  readonly id: string;
  usedAtMs: number;
  private lastSequence = 0;
  /** Every write up to this one has ended. */
  acknowledged = 0;
  /** Later writes that have ended. */
  private readonly ended: Set<number> = new Set();

  constructor(id: string, nowMs: number) {
    this.id = id;
    this.usedAtMs = nowMs;
  }

  /** Whether the cluster certainly knows the session, or accepts its id. */
  isUsable(nowMs: number): boolean {
    return nowMs - this.usedAtMs < (this.lastSequence === 0 ? NEW_ID_MS : IDLE_MS);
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
