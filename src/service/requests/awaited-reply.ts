import type { ErrorReply, Reply } from '../../base/replies/reply.ts';
import { type Deferred, isDeferred } from './deferred-reply.ts';

/**
 * Checks whether an awaited reply is ready. Returns the reply, another deferred reply to await next, or
 * null to be called again in the next turn.
 * @param isLate whether the wait has timed out; the check must not return null then
 */
type Check = (nowMs: number, isLate: boolean) => Reply | Deferred | null;

interface WaitOptions {
  /**
   * Whether the wait can end early: by CLIENT UNBLOCK, in a transaction, or because the client has closed
   * its side. Otherwise the wait continues, so that a command from a pipe still gets its result. Default:
   * false.
   */
  readonly isBlocking?: boolean;
  /** Called if the connection closes during the wait. */
  readonly onAbandon?: () => void;
  /** Tells `Deferred.hasWaitedInVain`. Default: false. */
  readonly isInVain?: () => boolean;
}

/** A deferred reply that is polled until a condition holds, or until a timeout. */
export class AwaitedReply implements Deferred {
  readonly isBlocking: boolean;
  private readonly untilMs: () => number;
  private readonly check: Check;
  private readonly onAbandon: () => void;
  private readonly isInVain: () => boolean;
  private hasEnded = false;
  /** The error to reply with because the wait was ended early; null if `check` provides the reply. */
  private instead: ErrorReply | null = null;
  /** The deferred reply that `check` has returned to be awaited next. */
  private next: Deferred | null = null;

  /** @param untilMs when the time is up; a function if that can change */
  constructor(
    untilMs: number | (() => number),
    check: Check,
    { isBlocking = false, onAbandon = () => {}, isInVain = () => false }: WaitOptions = {},
  ) {
    this.untilMs = typeof untilMs === 'number' ? () => untilMs : untilMs;
    this.check = check;
    this.isBlocking = isBlocking;
    this.onAbandon = onAbandon;
    this.isInVain = isInVain;
  }

  get hasWaitedInVain(): boolean {
    return this.isInVain();
  }

  get isWork(): boolean {
    return this.next?.isWork === true;
  }

  get wakeAtMs(): number {
    if (this.next !== null) return this.next.wakeAtMs;
    return this.hasEnded ? Number.NEGATIVE_INFINITY : this.untilMs();
  }

  proceed(nowMs: number): Reply | null {
    if (this.next !== null) return this.next.proceed(nowMs);
    const found = this.instead ?? this.check(nowMs, nowMs >= this.wakeAtMs);
    if (!isDeferred(found)) return found;
    this.next = found;
    return found.proceed(nowMs);
  }

  endWait(instead: ErrorReply | null = null): void {
    if (this.next !== null) this.next.endWait(instead ?? undefined);
    else if (this.isBlocking) {
      this.hasEnded = true;
      this.instead = instead;
    }
  }

  abandon(): void {
    this.onAbandon();
    this.next?.abandon?.();
  }
}

/** The reply to long work, which is done in slices so that other clients don't have to wait.
 *  @param work does the next slice, and returns the reply after the last one */
export const inSlices = (work: () => Reply | null): Reply | Deferred =>
  work() ?? {
    isWork: true,
    wakeAtMs: Number.POSITIVE_INFINITY,
    proceed: work,
    endWait() {},
  };
