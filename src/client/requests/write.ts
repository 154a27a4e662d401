import { byteString } from '../../base/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { errorCode, isTooNew } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { Session } from '../../protocol/session.ts';
import type { Argument } from './argument.ts';

/** Asks a node for the id of a new session. Every node answers at once. */
export const OPEN_SESSION = encodeRequest(['ONCE', 'OPEN']);

/** How long a client waits before it asks again whether the cluster supports sessions. A new cluster
 *  soon does, one with an old build may not for weeks: each wait is twice the last one. */
const ASK_AGAIN_MIN_MS = 50;
const ASK_AGAIN_MAX_MS = 10_000;

/** After this many lost sessions, send the write without one. */
const RESTARTS_MAX = 3;

/**
 * What an error reply says about the session, not about the command. `lost` and `unsupported`: this
 * copy was not applied. `cancelled`: no copy was, because a leader with full disks has refused an earlier
 * one. `forgotten`: the command was applied, but its reply is gone.
 */
export type SessionRefusal = 'lost' | 'unsupported' | 'cancelled' | 'forgotten';

/** @returns null if the error is that of the command. */
export function sessionRefusal(text: string): SessionRefusal | null {
  const code = errorCode(text);
  if (code === 'NOSESSION') return 'lost';
  if (code === 'CANCELLED') return 'cancelled';
  if (code === 'REPLYTOOLONG' || code === 'ACKNOWLEDGED') return 'forgotten';
  const isUnsupported = code === 'ONCEFULL' || isTooNew(text, 'ONCE');
  return isUnsupported ? 'unsupported' : null;
}

/** The session that new writes of a client use. It is replaced when it was not used for long, or when
 *  the cluster has lost it; writes that were sent keep theirs. */
export class Sessions {
  private readonly clock: Clock;
  private current: Session | null = null;
  /** Until then, writes go without a session. */
  private unsupportedUntilMs = Number.NEGATIVE_INFINITY;
  private askAgainMs = ASK_AGAIN_MIN_MS;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Whether a node should be asked for a session before the next write. */
  get isMissing(): boolean {
    const nowMs = this.clock.now();
    return this.usable(nowMs) === null && nowMs >= this.unsupportedUntilMs;
  }

  /** Takes the reply to OPEN_SESSION. */
  opened(reply: RespValue): void {
    const nowMs = this.clock.now();
    if (this.usable(nowMs) !== null) return;
    if (reply.kind === 'bulk') this.current = new Session(byteString(reply.bytes), nowMs);
    else if (nowMs >= this.unsupportedUntilMs) {
      this.unsupportedUntilMs = nowMs + this.askAgainMs;
      this.askAgainMs = Math.min(2 * this.askAgainMs, ASK_AGAIN_MAX_MS);
    }
  }

  /** For a write that is about to be sent; null: the cluster has no sessions. */
  use(): Session | null {
    const nowMs = this.clock.now();
    const session = this.usable(nowMs);
    if (session !== null) session.usedAtMs = nowMs;
    return session;
  }

  lose(session: Session): void {
    if (this.current === session) this.current = null;
  }

  refused(): void {
    this.current = null;
    this.unsupportedUntilMs = this.clock.now() + ASK_AGAIN_MAX_MS;
  }

  private usable(nowMs: number): Session | null {
    const { current } = this;
    return current?.isUsable(nowMs) === true ? current : null;
  }
}

/**
 * A write of the client. When it is first sent, it gets its place in the session, and from then on it
 * is always the same request: so it can be sent again, and takes effect once.
 */
export class Write {
  readonly sessions: Sessions;
  readonly args: readonly Argument[];
  private session: Session | null = null;
  private sequence = 0;
  private restarts = 0;
  /** All earlier writes of the session that had ended when this one was first sent. */
  private acknowledged = 0;
  private isPlaced = false;

  constructor(sessions: Sessions, args: readonly Argument[]) {
    this.sessions = sessions;
    this.args = args;
  }

  /** Whether it may be sent again after a copy of it may have been applied. */
  get isRepeatable(): boolean {
    return this.session !== null;
  }

  get needsSession(): boolean {
    return !this.isPlaced && this.sessions.isMissing;
  }

  /** What to send. */
  words(): readonly Argument[] {
    if (!this.isPlaced) this.place();
    const { acknowledged, args, sequence, session } = this;
    if (session === null) return args;
    return ['ONCE', session.id, `${sequence}`, 'ACK', `${acknowledged}`, ...args];
  }

  private place(): void {
    this.isPlaced = true;
    this.session = this.sessions.use();
    if (this.session === null) return;
    this.sequence = this.session.begin();
    this.acknowledged = this.session.acknowledged;
  }

  /** The cluster has refused the session, and no copy of this write can have been applied: the next
   *  `words` begins anew. */
  restart(isSupported: boolean): void {
    const { session } = this;
    this.end();
    this.restarts++;
    if (!isSupported || this.restarts > RESTARTS_MAX) this.sessions.refused();
    else if (session !== null) this.sessions.lose(session);
    this.session = null;
    this.isPlaced = false;
  }

  /** The write has its outcome, so the cluster may forget the reply. */
  end(): void {
    this.session?.end(this.sequence);
  }
}
