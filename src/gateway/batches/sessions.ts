import { bytesOf } from '../../base/bytes/bytes.ts';
import { isOrderedId, parseSessionId, VOID_SESSION_ID } from '../../kv/sessions/session-id.ts';
import { oncePrefix } from '../../protocol/resp/once-writer.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { SESSIONS_MAX } from '../constants.ts';
import { Semaphore } from '../tasks.ts';

/** How long an idle session is reused. The cluster keeps it for ten minutes, so the rest of that time is
 *  left for the retries of its next write. */
const REUSE_MS = 60_000;

/** Whether a batch can use this reply to GATEWAY SESSION. While its cluster is forming, a node of 0.16
 *  gives out ids whose sessions keep no order. */
export function isUsableId(id: string): boolean {
  const bytes = parseSessionId(bytesOf(id));
  return id === VOID_SESSION_ID || (bytes !== null && isOrderedId(bytes));
}

/** A session of one user. It carries one batch at a time. */
export class Session {
  readonly user: string;
  readonly prefix: Uint8Array;
  /** The session can be reused until this time; never, unless the cluster has accepted it. */
  untilMs = Number.NEGATIVE_INFINITY;
  /** Only `nextSequence` changes it. */
  lastSequence = 0;
  private readonly id: string;

  constructor(id: string, user: string) {
    this.id = id;
    this.user = user;
    this.prefix = oncePrefix(id);
  }

  /** Whether the cluster never accepts this session. */
  get isVoid(): boolean {
    return this.id === VOID_SESSION_ID;
  }

  nextSequence(): number {
    return ++this.lastSequence;
  }

  /** Extends the time of reuse, because a command that was sent after `sinceMs` has succeeded. */
  worked(sinceMs: number): void {
    this.untilMs = sinceMs + REUSE_MS;
  }

  /** The request that returns the reply to a command, or cancels it. */
  inquiry(sequence: number): Uint8Array {
    return encodeRequest(['GATEWAY', 'OUTCOME', this.id, `${sequence}`]);
  }

  /** The request that acknowledges all numbers: it frees their replies, and cancels any late copy. */
  acknowledgeAll(): Uint8Array {
    return this.inquiry(this.nextSequence());
  }
}

/** The idle sessions. All connections of a user share them, so that short connections create none. */
export class SessionPool {
  /** A batch needs a permit before it takes or creates a session. */
  readonly permits: Semaphore = new Semaphore(SESSIONS_MAX);
  /** Until this time, the cluster is assumed to be short of room for stored replies. */
  crowdedUntilMs: number = Number.NEGATIVE_INFINITY;
  /** The idle sessions of each user, with the most recently used one last. */
  private readonly idle = new Map<string, Session[]>();

  get size(): number {
    return [...this.idle.values()].reduce((sum, { length }) => sum + length, this.permits.held);
  }

  take(user: string, nowMs: number): Session | null {
    const session = this.idle.get(user)?.pop();
    return session !== undefined && session.untilMs > nowMs ? session : null;
  }

  giveBack(session: Session): void {
    if (session.untilMs === Number.NEGATIVE_INFINITY) return;
    const sessions = this.idle.get(session.user);
    if (sessions === undefined) this.idle.set(session.user, [session]);
    else sessions.push(session);
  }

  forgetExpired(nowMs: number): void {
    for (const [user, sessions] of this.idle) {
      const usable = sessions.filter(({ untilMs }) => untilMs > nowMs);
      if (usable.length === 0) this.idle.delete(user);
      else this.idle.set(user, usable);
    }
  }
}
