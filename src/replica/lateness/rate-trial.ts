import type { NodeId } from '../../base/log/ids.ts';
import { TransferWindow } from '../../base/transfer-window.ts';
import { encodeSmall, PADDING } from '../../protocol/peer/frame-encoder.ts';
import { type Delivery, RATE_WINDOW_MS } from '../peers/delivery.ts';
import type { Peers } from '../peers/peers.ts';

/** The first second doesn't count: TCP starts slowly, and a rate limiter lets a burst through. */
export const TRIAL_MS: number = 1000 + RATE_WINDOW_MS;
const SEND_EVERY_MS = 20;

interface Flow {
  readonly peer: NodeId;
  readonly delivery: Delivery;
  readonly window: TransferWindow;
  paddingBytes: number;
}

/**
 * Measures for the leader how fast this follower would replicate: it sends padding to all other members
 * at once, and reports the rate that each has received. The leader's figure limits the cost on a fast
 * link. On a narrow one, a window keeps the padding from delaying acknowledgements.
 */
export class RateTrial {
  /** When `run` has to be called next. */
  nextDeadlineMs: number;
  readonly leader: NodeId;
  private readonly peers: Peers;
  private readonly bytesPerSecondMax: number;
  private readonly sinceMs: number;
  private readonly flows: Flow[] = [];

  constructor(
    peers: Peers,
    others: readonly NodeId[],
    leader: NodeId,
    bytesPerSecondMax: number,
    nowMs: number,
  ) {
    this.peers = peers;
    this.leader = leader;
    this.bytesPerSecondMax = bytesPerSecondMax;
    this.sinceMs = nowMs;
    this.nextDeadlineMs = nowMs;
    for (const peer of others) {
      const delivery = peers.deliveryTo(peer);
      if (delivery === null) continue;
      const unknownMs = Number.POSITIVE_INFINITY;
      const window = new TransferWindow(delivery.sentBytes, unknownMs, 1, bytesPerSecondMax);
      this.flows.push({ peer, delivery, window, paddingBytes: 0 });
    }
  }

  /** Sends what is due. @returns false when the trial is over */
  run(nowMs: number): boolean {
    const { peers } = this;
    const flows = this.flows.filter(({ delivery, peer }) => peers.deliveryTo(peer) === delivery);
    if (nowMs >= this.sinceMs + TRIAL_MS) {
      for (const { delivery, peer } of flows) {
        const bytesPerSecond = Math.round(delivery.bytesPerSecond(nowMs));
        peers.sendFrame(this.leader, encodeSmall({ kind: 'Measured', peer, bytesPerSecond }));
      }
      return false;
    }
    const dueBytes = (this.bytesPerSecondMax * (nowMs - this.sinceMs)) / 1000;
    for (const flow of flows) {
      const { delivery, peer, window } = flow;
      window.acknowledged(nowMs, delivery.arrivedBytes);
      while (window.hasRoom && flow.paddingBytes <= dueBytes) {
        peers.sendFrame(peer, PADDING);
        flow.paddingBytes += PADDING.length;
        window.sent(nowMs, delivery.sentBytes);
      }
    }
    this.nextDeadlineMs = nowMs + SEND_EVERY_MS;
    return true;
  }
}
