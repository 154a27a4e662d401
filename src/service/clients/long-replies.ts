import { REPLY_BYTES_PER_TURN } from '../../base/shares.ts';
import type { ClientConnection } from './client-connection.ts';
import type { ClientLimits } from './client-limits.ts';

/** Memory is scarce when the clients use this share of their limit. */
const SCARCE_SHARE = 1 / 2;
/** Then the long replies that clients are reading may take this share. */
const MOVING_SHARE = 1 / 8;
/** A client that has read nothing for this time is stuck. */
const STUCK_MS = 500;
const CHECK_MS = 10;

interface Transfer {
  /** `ClientOutput.progress`, and since when it has had that value. */
  progress: number;
  sinceMs: number;
}

/**
 * Watches the long replies on their way to clients, and decides whether there is room for another.
 *
 * While memory is scarce, only a few may be on their way. Those of stuck clients don't count, or such
 * clients could keep all others waiting. If the memory overflows, stuck clients are disconnected first.
 */
export class LongReplies {
  private readonly limits: ClientLimits;
  private readonly transfers = new Map<ClientConnection, Transfer>();
  /** The unsent bytes of the clients that weren't stuck at the last check, and all replies since. */
  private movingBytes = 0;
  private checkedAtMs = 0;

  constructor(limits: ClientLimits) {
    this.limits = limits;
  }

  get hasRoom(): boolean {
    if (this.movingBytes === 0) return true;
    const { bytesMax, usedBytes } = this.limits;
    return usedBytes < SCARCE_SHARE * bytesMax || this.movingBytes < MOVING_SHARE * bytesMax;
  }

  /** Whether so much is on its way that further replies should not hold up the log. */
  get areMany(): boolean {
    return this.movingBytes > REPLY_BYTES_PER_TURN;
  }

  wrote(connection: ClientConnection, bytes: number, nowMs: number): void {
    this.movingBytes += bytes;
    if (!this.transfers.has(connection))
      this.transfers.set(connection, { progress: Number.NaN, sinceMs: nowMs });
  }

  left(connection: ClientConnection): void {
    this.transfers.delete(connection);
  }

  /** For how long the client has been stuck; 0 if it isn't. */
  readonly stuckMsOf = (connection: ClientConnection): number => {
    const idleMs = this.checkedAtMs - (this.transfers.get(connection)?.sinceMs ?? this.checkedAtMs);
    return idleMs >= STUCK_MS || (idleMs > 0 && connection.socket.isStalled) ? idleMs : 0;
  };

  /** Called in each turn. */
  check(nowMs: number): void {
    if (this.transfers.size + this.movingBytes === 0) return;
    if (nowMs < this.checkedAtMs + CHECK_MS && this.hasRoom) return;
    this.checkedAtMs = nowMs;
    this.movingBytes = 0;
    for (const [connection, transfer] of this.transfers) {
      const { progress, unsentBytes } = connection.output;
      if (progress !== transfer.progress) Object.assign(transfer, { progress, sinceMs: nowMs });
      if (unsentBytes === 0) this.transfers.delete(connection);
      else if (this.stuckMsOf(connection) === 0) this.movingBytes += unsentBytes;
    }
  }
}
