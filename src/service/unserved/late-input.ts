import type { Sender } from '../requests/request.ts';
import { InputHold, QUIET_BYTES_MAX, STEP_MS } from './input-hold.ts';
import { OUTAGE_MS } from './outage-detector.ts';
import type { Outages } from './outages.ts';

/**
 * Gives one connection a review of its own, if a command from the time of an outage may have missed the
 * node's review (outages.ts). There are two such delays:
 *
 * - The command is long, and was still arriving.
 * - The network has lost it, as when the node's whole machine is paused, and the client's kernel
 *   retransmits it seconds later. Then it is the connection's first command after a silence.
 */
export class LateInput {
  /** Whether the review is running, or has found the end of the connection. */
  isOld = false;
  private readonly outages: Outages;
  private readonly sender: Sender;
  private hold: InputHold | null = null;
  private commandAtMs = Number.NEGATIVE_INFINITY;

  constructor(outages: Outages, sender: Sender) {
    this.outages = outages;
    this.sender = sender;
  }

  /** The connection has delivered this many bytes, or its end. */
  read(bytes: number): void {
    this.outages.read(this.sender, bytes);
    this.hold?.read(bytes);
  }

  /**
   * Must be told of each command.
   * @param beganAtMs when it began to arrive; null if it came in one piece
   * @returns whether it has to wait for a review
   */
  arrived(args: readonly Uint8Array[], beganAtMs: number | null, atMs: number): boolean {
    const { commandAtMs, outages, sender } = this;
    this.commandAtMs = atMs;
    const wasSilent = atMs - commandAtMs > OUTAGE_MS;
    if (wasSilent && outages.missesReview(sender, commandAtMs, 'retransmission')) return true;
    if (beganAtMs === null || !outages.missesReview(sender, beganAtMs, 'upload')) return false;
    return args.reduce((sum, { length }) => sum + length, 0) > QUIET_BYTES_MAX;
  }

  /** @returns a function that must be called regularly, and tells whether the review continues */
  beginReview(beganAtMs: number): (nowMs: number) => boolean {
    const hold = new InputHold();
    let stepAtMs = beganAtMs + STEP_MS;
    this.hold = hold;
    this.isOld = true;
    return (nowMs) => {
      if (nowMs < stepAtMs) return true;
      stepAtMs += STEP_MS;
      hold.step();
      if (!hold.isOver) return true;
      this.hold = null;
      this.isOld = this.sender.hasEnded;
      return false;
    };
  }
}
