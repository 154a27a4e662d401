import { byteString } from '../../base/bytes/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { errorCode, NOT_APPLIED_CODES, needsNewerNodes } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { Session } from '../../protocol/session.ts';
import type { Argument } from './argument.ts';

/** Asks a node for the id of a new session. Every node answers at once. */
export const OPEN_SESSION = encodeRequest(['ONCE', 'OPEN']);

/**
 * How long a client waits before it asks again for a session that was refused. The wait doubles each
 * time, because a refusal such as a missing permission can last.
 */
const ASK_AGAIN_MIN_MS = 50;
const ASK_AGAIN_MAX_MS = 10_000;

/** After this many lost sessions, send the write without one. */
const RESTARTS_MAX = 3;

/**
 * What an error reply says about the session, not about the command. `lost` and `unsupported`: this
 * copy was not applied. `cancelled`: no copy was, and none will be: a leader with full disks has
 * refused an earlier one, or the client has asked for the outcome first. `forgotten`: the command
 * was applied, or may have been, but its reply is gone.
 */
export type SessionRefusal = 'lost' | 'unsupported' | 'cancelled' | 'forgotten';

/**
 * Classifies an error reply that is about the session.
 * @param isRetry whether an earlier copy may have been applied, which a lagging node can't tell
 * @returns null if the error is that of the command.
 */
export function sessionRefusal(reply: RespValue, isRetry: boolean): SessionRefusal | null {
  const code = clusterErrorCode(reply);
  if (reply.kind !== 'error' || code === '') return null;
  if (code === 'NOSESSION') return 'lost';
  if (code === 'CANCELLED') return 'cancelled';
  if (code === 'REPLYTOOLONG' || code === 'ACKNOWLEDGED') return 'forgotten';
  // The node has refused this copy without looking at the session.
  if (isRetry && code === 'OOM') return 'forgotten';
  if (isRetry && needsNewerNodes(reply.text)) return 'unsupported';
  return code === 'ONCEFULL' ? 'unsupported' : null;
}

/** The session that new writes of a client use. It is replaced when it was not used for long, or when
 *  the cluster has lost it; writes that were sent keep theirs. */
export class Sessions {
  private readonly clock: Clock;
  private current: Session | null = null;
  /** The cluster has refused sessions. Until this time, writes go without one. */
  private unsupportedUntilMs = Number.NEGATIVE_INFINITY;
  private askAgainMs = ASK_AGAIN_MIN_MS;
  /** The error with which the cluster has refused sessions; empty if no write can succeed anyway. */
  private refusal = '';
  /** Warns the program that writes go without a session; null once it was called. */
  private warn: ((message: string) => void) | null;

  /** @param warn called when the first write has to go without a session */
  constructor(clock: Clock, warn: (message: string) => void) {
    this.clock = clock;
    this.warn = warn;
  }

  /** Whether a node should be asked for a session before the next write. */
  get isMissing(): boolean {
    const nowMs = this.clock.now();
    return this.usable(nowMs) === null && nowMs >= this.unsupportedUntilMs;
  }

  /** Whether the cluster has given this client a session that it can still use. */
  get isOpen(): boolean {
    return this.usable(this.clock.now()) !== null;
  }

  /**
   * Takes the reply to OPEN_SESSION.
   * @returns false if writes must wait: the node has no session yet, as in a new cluster
   */
  opened(reply: RespValue): boolean {
    const nowMs = this.clock.now();
    if (this.usable(nowMs) !== null) return true;
    const code = clusterErrorCode(reply);
    if (NOT_APPLIED_CODES.has(code)) return false;
    if (reply.kind === 'bulk') this.current = new Session(byteString(reply.bytes), nowMs);
    else if (nowMs >= this.unsupportedUntilMs) {
      this.unsupportedUntilMs = nowMs + this.askAgainMs;
      this.askAgainMs = Math.min(2 * this.askAgainMs, ASK_AGAIN_MAX_MS);
      this.refusal = reply.kind === 'error' && code !== 'NOAUTH' ? reply.text : '';
    }
    return true;
  }

  /** The session for a write that is about to be sent; null if the cluster has none. */
  use(): Session | null {
    const nowMs = this.clock.now();
    const session = this.usable(nowMs);
    if (session !== null) session.usedAtMs = nowMs;
    else if (this.warn !== null && this.refusal !== '') {
      this.warn(
        `writes are sent without a session, so one can end with UnknownOutcomeError when a node fails: ${this.refusal}`,
      );
      this.warn = null;
    }
    return session;
  }

  lose(session: Session): void {
    if (this.current === session) this.current = null;
  }

  /**
   * Notes that the cluster has refused sessions, so that writes go without one for a while.
   * @param refusal the error reply
   */
  refused(refusal: string): void {
    this.refusal = refusal;
    this.current = null;
    this.unsupportedUntilMs = this.clock.now() + ASK_AGAIN_MAX_MS;
  }

  private usable(nowMs: number): Session | null {
    const { current } = this;
    return current?.isUsable(nowMs) === true ? current : null;
  }
}

/**
 * A write with a session. When it is first sent, it gets its sequence number. Every retry has the
 * same one, so the write takes effect once.
 */
export class Write {
  readonly sessions: Sessions;
  readonly args: readonly Argument[];
  private session: Session | null = null;
  /** 0 until the write is first sent. */
  protected sequence = 0;
  private restarts = 0;
  /** The sequence number up to which all writes of the session had ended when this one was first sent. */
  private acknowledged = 0;
  private isPlaced = false;
  /** Whether a retry only asks for the outcome of earlier copies. If none was applied, the session
   *  cancels them all. */
  onlyQueriesOutcome = false;

  constructor(sessions: Sessions, args: readonly Argument[]) {
    this.sessions = sessions;
    this.args = args;
  }

  /** Whether the write may be sent again although a copy of it may have been applied. */
  get isRetryable(): boolean {
    return this.session !== null;
  }

  get needsSession(): boolean {
    return !this.isPlaced && this.sessions.isMissing;
  }

  /** The words to send, wrapped in ONCE if there is a session. */
  words(): readonly Argument[] {
    if (!this.isPlaced) this.place();
    const { acknowledged, args, sequence, session } = this;
    if (session === null) return args;
    if (this.onlyQueriesOutcome)
      return ['ONCE', session.id, `${sequence}`, 'ACK', `${this.acknowledgedIn(session)}`];
    return ['ONCE', session.id, `${sequence}`, 'ACK', `${acknowledged}`, ...args];
  }

  private place(): void {
    this.isPlaced = true;
    this.session = this.chooseSession();
    if (this.session === null) return;
    this.sequence = this.session.begin();
    this.acknowledged = this.acknowledgedIn(this.session);
  }

  protected chooseSession(): Session | null {
    return this.sessions.use();
  }

  protected acknowledgedIn(session: Session): number {
    return session.acknowledged;
  }

  /** Prepares the write to start anew after the cluster has refused its session. No copy of the write may
   *  have been applied. */
  restart(isSupported: boolean, refusal: string): void {
    const { session } = this;
    // A full session needn't be replaced if the next copy acknowledges more replies, because that makes
    // room.
    const findsRoom =
      errorCode(refusal) === 'ONCEFULL' && session!.acknowledged > this.acknowledged;
    this.end();
    if (!findsRoom) {
      this.restarts++;
      if (!isSupported || this.restarts > RESTARTS_MAX) this.sessions.refused(refusal);
      else if (session !== null) this.sessions.lose(session);
    }
    this.renew();
  }

  /**
   * Resets a write that has ended without being applied. The next `words` takes a new sequence
   * number.
   */
  renew(): void {
    this.session = null;
    this.isPlaced = false;
    this.onlyQueriesOutcome = false;
  }

  /** Marks the write as finished, so that the cluster may forget its reply. */
  end(): void {
    this.session?.end(this.sequence);
  }
}
