import type { Address } from '../address.ts';
import {
  Attempt,
  type AttemptOutcome,
  type ClientRequest,
  type Connection,
} from '../nodes/connection.ts';
import type { Recipient } from '../outcome.ts';
import { Read } from '../requests/read.ts';
import type { Call } from './call.ts';
import type { CallOptions } from './call-plan.ts';
import type { Calls } from './calls.ts';

/** A wait in the client's queue restarts the timeout only if it is longer than this. */
const WAIT_MS = 100;

/**
 * The fast path: a command that is sent to a node which is known to be the right one. If that node
 * replies with a result, the command is done. Otherwise a `Call` takes over. Almost every command
 * ends here, so this class decides how much CPU time a command costs the program.
 */
export class DirectCall extends Attempt {
  readonly options: CallOptions;
  deadlineAtMs: number;
  /** This call's index in the list of direct calls; -1 once it has ended or was handed over. */
  place = -1;
  /** The connection that carries the command; null until the client has found a node. */
  connection: Connection | null = null;
  private readonly calls: Calls;
  private readonly recipient: Recipient;
  private successor: Call | null = null;

  constructor(
    calls: Calls,
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ) {
    super(request, conclude, claim);
    this.calls = calls;
    this.options = options;
    this.deadlineAtMs = deadlineAtMs;
    this.recipient = recipient;
  }

  /** The node that has decided the outcome, if one has. */
  get node(): Address | null {
    return this.successor === null ? (this.connection?.address ?? null) : this.successor.node;
  }

  /** The connection on which the command awaits its reply; null once it has ended, or a `Call` has taken
   *  over. */
  get pendingAt(): Connection | null {
    return this.place >= 0 ? this.connection : null;
  }

  get mayBeApplied(): boolean {
    return this.successor?.mayBeApplied ?? (this.isSent && !this.options.isRead);
  }

  /**
   * Whether the command is unsent and may outlast its deadline while earlier ones of its burst are
   * answered.
   */
  get mayWait(): boolean {
    return this.options.timeoutFromSendMs !== undefined && !this.isSent;
  }

  /**
   * Called just before the command is sent.
   * @returns false if it would overtake a command that has to be retried
   */
  leave(): boolean {
    if (this.recipient.position?.isInterrupted) {
      this.handOver(null);
      return false;
    }
    this.restartClock();
    return true;
  }

  /** Restarts the timeout if the command had to wait in the client's queue. */
  private restartClock(): void {
    if (this.options.timeoutFromSendMs === undefined) return;
    const fullMs = this.calls.nowMs + this.options.timeoutFromSendMs;
    if (fullMs - this.deadlineAtMs > WAIT_MS) this.deadlineAtMs = fullMs;
  }

  sendTo(connection: Connection): void {
    this.connection = connection;
    connection.submit(this);
  }

  /** Ends the call at once. Its outcome is unknown if a write may have been sent. */
  giveUp(reason: string): void {
    this.successor ??= this.handOver(null);
    this.successor.giveUp(reason);
  }

  hurry(): void {
    this.successor ??= this.handOver(null);
    this.successor.hurry();
  }

  /**
   * Hands the command over to a `Call`.
   * @param outcome how this attempt ended; null if it is still pending
   */
  handOver(outcome: AttemptOutcome | null): Call {
    this.calls.remove(this);
    if (this.mayWait) this.restartClock();
    const { connection, deadlineAtMs, options, recipient, request } = this;
    const handedOver = connection === null ? null : { attempt: this, connection, outcome };
    this.successor = this.calls.search(request, options, deadlineAtMs, recipient, handedOver);
    return this.successor;
  }

  conclude(outcome: AttemptOutcome): void {
    if (outcome.kind !== 'reply' || outcome.value.kind === 'error') {
      this.handOver(outcome);
      return;
    }
    const { request } = this;
    const { value } = outcome;
    this.calls.remove(this);
    this.calls.replied(request, this.connection!);
    const isRead = request instanceof Read;
    this.recipient.ended(isRead ? { kind: 'reply', ...request.resultOf(value) } : outcome);
  }
}

/** Asks a direct call whether its command may still be sent. All calls share this function, which saves a
 *  closure for each. */
function claim(this: Attempt): boolean {
  return (this as DirectCall).leave();
}

function conclude(this: Attempt, outcome: AttemptOutcome): void {
  (this as DirectCall).conclude(outcome);
}
