/** The distance and bandwidth of a network link. */
export interface LinkShape {
  readonly roundTripMs: number;
  readonly megabitsPerSecond: number;
}

const SEGMENT_BYTES = 1460;
/** Segments that take this long together travel as one packet, which saves events. */
const PACKET_MS = 2;
/** Linux's defaults: the initial congestion window, the largest send buffer, and the time beyond a round
 *  trip after which an idle connection returns to slow start. */
const FIRST_WINDOW_BYTES = 10 * SEGMENT_BYTES;
const WINDOW_BYTES_MAX = 4 * 1024 * 1024;
const IDLE_MS = 200;

/** One direction of a link with limited bandwidth, which all connections over it share. It has no clock
 *  of its own, so the simulator and the relay for real processes use the same model. */
export class Link {
  readonly oneWayMs: number;
  readonly bytesPerMs: number;
  /** When the last packet has left. */
  freeAtMs = 0;

  constructor({ megabitsPerSecond, roundTripMs }: LinkShape) {
    this.oneWayMs = roundTripMs / 2;
    this.bytesPerMs = megabitsPerSecond * 125;
  }
}

/**
 * One direction of a TCP connection over a `Link`. It begins in slow start, and again after it was idle.
 * A flow queues its next packet only when its last one has left, so the flows of a link take turns.
 */
export class Flow {
  readonly link: Link;
  /** When this flow's last packet has left, so that it may send the next. */
  readyAtMs = Number.NEGATIVE_INFINITY;
  private windowBytes = FIRST_WINDOW_BYTES;
  private inflightBytes = 0;
  /** The window grows only up to twice this, the most that was in flight. So heartbeats don't open it. */
  private usedBytes = 0;

  constructor(link: Link) {
    this.link = link;
  }

  /** The size of the largest packet that may be sent next; 0 while the window is full. */
  room(nowMs: number): number {
    const { bytesPerMs, oneWayMs } = this.link;
    if (nowMs > this.readyAtMs + 2 * oneWayMs + IDLE_MS) {
      this.windowBytes = FIRST_WINDOW_BYTES;
      this.usedBytes = 0;
    }
    const packetBytes = Math.max(SEGMENT_BYTES, Math.floor(PACKET_MS * bytesPerMs));
    return Math.max(0, Math.min(packetBytes, this.windowBytes - this.inflightBytes));
  }

  /** Puts a packet on the link. It arrives `link.oneWayMs` after `readyAtMs`. */
  send(nowMs: number, bytes: number): void {
    const { link } = this;
    link.freeAtMs = Math.max(link.freeAtMs, nowMs) + bytes / link.bytesPerMs;
    this.readyAtMs = link.freeAtMs;
    this.inflightBytes += bytes;
    this.usedBytes = Math.max(this.usedBytes, this.inflightBytes);
  }

  acknowledged(bytes: number): void {
    this.inflightBytes = Math.max(0, this.inflightBytes - bytes);
    const grown = Math.min(this.windowBytes + bytes, 2 * this.usedBytes, WINDOW_BYTES_MAX);
    this.windowBytes = Math.max(this.windowBytes, grown);
  }
}
