import type { Clock, Timer } from '../../platform/clock.ts';
import type { Address } from '../address.ts';
import type { Outcome, Recipient } from '../outcome.ts';
import type { BlockingRequest } from '../requests/blocking.ts';
import { type Sessions, Write } from '../requests/write.ts';
import { ABORTED } from './abort-watch.ts';
import type { PendingCall } from './answer.ts';
import type { CallOptions } from './call-plan.ts';
import type { Calls } from './calls.ts';
import type { WaitingLines } from './waiting-lines.ts';

/** The pause after a node has announced an element that wasn't there. It may announce it again. */
const MISS_MS = 10;
/** How often an aborted pop checks whether its attempt was refused, and needn't be retried. */
const SETTLE_CHECK_MS = 20;
/** Programs catch this outcome, which an aborted pop also has without a session. */
const ABORTED_WAIT: Outcome = { kind: 'unknown', reason: ABORTED, tookNothing: true };

interface BlockingOptions extends CallOptions {
  /** The timeout that comes on top of the command's own. */
  readonly deadlineMs: number;
  readonly isWakeUp: boolean;
}

/**
 * The blocking commands of a client, such as BLPOP.
 *
 * With a session, a pop alternates between two steps. An *attempt* is an ordinary write that doesn't
 * wait, so it takes effect once, and its outcome is settled before anything follows. A *wait* is ONCE
 * WAIT on a line. It takes nothing, so it can be given up and retried at any time.
 *
 * Without a session, the command itself waits on the line.
 */
export class BlockingCalls {
  readonly clock: Clock;
  readonly calls: Calls;
  readonly lines: WaitingLines;
  readonly pending = new Set<BlockingCall>();
  private readonly sessions: Sessions | null;

  constructor(clock: Clock, calls: Calls, lines: WaitingLines, sessions: Sessions | null) {
    this.clock = clock;
    this.calls = calls;
    this.lines = lines;
    this.sessions = sessions;
  }

  /** Starts a blocking command. @param recipient gets the outcome later, never at once */
  begin(request: BlockingRequest, options: BlockingOptions, recipient: Recipient): PendingCall {
    const { sessions } = this;
    const call = new BlockingCall(this, request, options, recipient);
    const isPop = !options.isRead && options.route === 'leader';
    this.pending.add(call);
    if (isPop && sessions !== null) call.attempt(sessions);
    else call.sendAsGiven();
    return call;
  }

  /** Ends all waits. An attempt finishes first, because it may have taken an element. */
  endWaits(reason: string): void {
    for (const call of this.pending) call.endWait(reason);
  }

  close(reason: string): void {
    for (const call of this.pending) call.close(reason);
  }
}

class BlockingCall implements PendingCall {
  private readonly all: BlockingCalls;
  private readonly request: BlockingRequest;
  private readonly options: BlockingOptions;
  private readonly deadlineAtMs: number;
  private readonly recipient: Recipient;
  /** The current step, or the last one. */
  private step: PendingCall | null = null;
  /** The current step, if it is an attempt. */
  private attempting: ReturnType<Calls['begin']> | null = null;
  private settling: Timer | null = null;
  /** Why no wait may follow the current attempt; null if one may. */
  private endReason: string | null = null;

  constructor(
    all: BlockingCalls,
    request: BlockingRequest,
    options: BlockingOptions,
    recipient: Recipient,
  ) {
    this.all = all;
    this.request = request;
    this.options = options;
    this.deadlineAtMs = all.clock.now() + request.waitMs + options.deadlineMs;
    this.recipient = recipient;
  }

  get node(): Address | null {
    return this.step?.node ?? null;
  }

  /** Called when the signal is aborted. An attempt that may have taken an element gets one timeout to
   *  settle, so that the element isn't lost. */
  giveUp(reason: string): void {
    const { clock } = this.all;
    const untilMs = clock.now() + (this.options.isWakeUp ? 0 : this.options.deadlineMs);
    const check = () => {
      if (!this.attempting?.mayBeApplied || clock.now() >= untilMs) this.close(reason);
      else this.settling = clock.timer(Math.min(untilMs, clock.now() + SETTLE_CHECK_MS), check);
    };
    this.endReason = reason;
    check();
  }

  endWait(reason: string): void {
    if (this.attempting !== null) this.endReason = reason;
    else this.close(reason);
  }

  close(reason: string): void {
    if (this.all.pending.has(this)) this.step!.giveUp(reason);
  }

  sendAsGiven(): void {
    const { all, deadlineAtMs, options, request } = this;
    this.step = all.lines.begin(request, options, deadlineAtMs, (outcome) => this.end(outcome));
  }

  attempt(sessions: Sessions): void {
    const { all, deadlineAtMs, options, request } = this;
    const isFirst = this.step === null;
    const ended = (outcome: Outcome) => {
      this.attempting = null;
      if (outcome.kind !== 'reply' || outcome.value.kind !== 'null') this.end(outcome);
      else if (this.endReason === ABORTED) this.end(ABORTED_WAIT);
      else if (this.endReason !== null) this.end({ kind: 'unavailable', reason: this.endReason });
      else if (isFirst) this.wait(sessions, outcome);
      else this.pause(() => this.wait(sessions, outcome));
    };
    this.attempting = all.calls.begin(new Write(sessions, request.attempt), options, deadlineAtMs, {
      ended,
    });
    this.step = this.attempting;
  }

  /** Waits until an attempt is worthwhile. @param nothing the outcome if the time runs out */
  private wait(sessions: Sessions, nothing: Outcome): void {
    const { all, options, request } = this;
    if (request.leftMs <= 0) {
      this.end(nothing);
      return;
    }
    const wait = request.withoutTaking();
    const ownDeadlineAtMs = all.clock.now() + wait.waitMs + options.deadlineMs;
    const deadlineAtMs = options.isWakeUp ? ownDeadlineAtMs : this.deadlineAtMs;
    this.step = all.lines.begin(wait, options, deadlineAtMs, (outcome) => {
      if (outcome.kind === 'unavailable' && outcome.reason === ABORTED) {
        this.end(ABORTED_WAIT);
      } else if (outcome.kind !== 'reply' || outcome.value.kind !== 'integer') this.end(outcome);
      else if (Number(outcome.value.value) === 0) this.wait(sessions, nothing);
      else this.attempt(sessions);
    });
  }

  private pause(next: () => void): void {
    const { clock } = this.all;
    const timer = clock.timer(clock.now() + MISS_MS, next);
    const giveUp = (reason: string) => {
      timer.cancel();
      this.end({ kind: 'unavailable', reason });
    };
    this.step = { node: this.node, giveUp };
  }

  private end(outcome: Outcome): void {
    this.settling?.cancel();
    this.all.pending.delete(this);
    this.recipient.ended(outcome);
  }
}
