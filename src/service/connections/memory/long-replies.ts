import { REPLY_BYTES_PER_TURN } from '../../../base/shares.ts';

/** Memory is scarce when the clients use this share of their limit. */
const SCARCE_SHARE = 1 / 2;
/** Then the long replies that have just begun their way may take this share. */
const MOVING_SHARE = 1 / 8;
/** A reply counts as just begun for this time. */
const MOVING_MS = 1000;
/** A client that has read nothing for this time is stuck. */
const STUCK_MS = 500;
const CHECK_MS = 10;

export interface Receiver {
  readonly output: { readonly progress: number; readonly unsentBytes: number };
  readonly socket: { readonly isStalled: boolean };
}

/** The memory of all clients. */
export interface ClientsMemory {
  readonly bytesMax: number;
  readonly usedBytes: number;
}

interface Transfer {
  /** When the last long reply was written. */
  beganMs: number;
  /** `ClientOutput.progress`, and since when it has had that value. */
  progress: number;
  sinceMs: number;
}

/**
 * Watches the long replies on their way to clients, and decides whether there is room for another.
 *
 * While memory is scarce, only a few may be on their way. Those of slow or stuck clients soon stop
 * counting, or such clients could keep all others waiting. If the memory then overflows, stuck clients
 * are disconnected first.
 */
export class LongReplies {
  private readonly memory: ClientsMemory;
  private readonly transfers = new Map<Receiver, Transfer>();
  /** The unsent bytes that counted at the last check, and all long replies since. */
  private movingBytes = 0;
  private checkedAtMs = 0;

  constructor(memory: ClientsMemory) {
    this.memory = memory;
  }

  get hasRoom(): boolean {
    if (this.movingBytes === 0) return true;
    const { bytesMax, usedBytes } = this.memory;
    return usedBytes < SCARCE_SHARE * bytesMax || this.movingBytes < MOVING_SHARE * bytesMax;
  }

  /** Whether so much is on its way that further replies should not hold up the log. */
  get areMany(): boolean {
    return this.movingBytes > REPLY_BYTES_PER_TURN;
  }

  wrote(client: Receiver, bytes: number, nowMs: number): void {
    this.movingBytes += bytes;
    this.transfers.set(client, { beganMs: nowMs, progress: Number.NaN, sinceMs: nowMs });
  }

  left(client: Receiver): void {
    this.transfers.delete(client);
  }

  /** For how long the client has been stuck; 0 if it isn't. */
  readonly stuckMsOf = (client: Receiver): number => {
    const idleMs = this.checkedAtMs - (this.transfers.get(client)?.sinceMs ?? this.checkedAtMs);
    return idleMs >= STUCK_MS || (idleMs > 0 && client.socket.isStalled) ? idleMs : 0;
  };

  /** Called in each turn. */
  check(nowMs: number): void {
    if (this.transfers.size + this.movingBytes === 0) return;
    if (nowMs < this.checkedAtMs + CHECK_MS && this.hasRoom) return;
    this.checkedAtMs = nowMs;
    this.movingBytes = 0;
    for (const [client, transfer] of this.transfers) {
      const { progress, unsentBytes } = client.output;
      if (progress !== transfer.progress) Object.assign(transfer, { progress, sinceMs: nowMs });
      if (unsentBytes === 0) this.transfers.delete(client);
      else if (nowMs < transfer.beganMs + MOVING_MS && this.stuckMsOf(client) === 0)
        this.movingBytes += unsentBytes;
    }
  }
}
