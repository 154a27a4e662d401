import { Queue } from './queue.ts';

/** Besides two round trips, the data in flight may take this long to arrive. */
const SLACK_MS = 100;

interface Chunk {
  readonly end: number;
  readonly sentMs: number;
  /** The bytes that were in flight once this chunk was sent. */
  readonly inflightBytes: number;
}

/**
 * Limits how much of a file is in flight. A fixed limit would be too small for a fast, distant link, or
 * would queue seconds of data before the heartbeats on a narrow one. So each acknowledgement measures the
 * rate of delivery, and the window is what that rate delivers in two round trips and `SLACK_MS`.
 */
export class TransferWindow {
  /** The receiver has every byte before this offset. */
  offset: number;
  /** The end of the last chunk that was sent. */
  sentOffset: number;
  private readonly chunks = new Queue<Chunk>();
  private readonly bytesMax: number;
  private bytes: number;
  private roundTripMs: number;

  /**
   * @param roundTripMs how long a short question took
   * @param firstBytes the window until the first acknowledgement
   */
  constructor(offset: number, roundTripMs: number, firstBytes: number, bytesMax: number) {
    this.offset = offset;
    this.sentOffset = offset;
    this.roundTripMs = roundTripMs;
    this.bytes = firstBytes;
    this.bytesMax = bytesMax;
  }

  /** Whether another chunk may be sent. One is always allowed, whatever its size. */
  get hasRoom(): boolean {
    return this.sentOffset - this.offset < Math.min(this.bytes, this.bytesMax);
  }

  /** Makes the next chunk's delay count as the round trip. */
  forgetRoundTrip(): void {
    this.roundTripMs = Number.POSITIVE_INFINITY;
  }

  sent(nowMs: number, end: number): void {
    this.sentOffset = end;
    this.chunks.push({ end, sentMs: nowMs, inflightBytes: end - this.offset });
  }

  acknowledged(nowMs: number, offset: number): void {
    const { chunks } = this;
    this.offset = Math.max(this.offset, offset);
    this.sentOffset = Math.max(this.sentOffset, offset);
    while (chunks.length > 0 && chunks.peek()!.end <= offset) {
      const { inflightBytes, sentMs } = chunks.shift()!;
      const tookMs = Math.max(1, nowMs - sentMs);
      this.roundTripMs = Math.min(this.roundTripMs, tookMs);
      const fitting = (inflightBytes * (2 * this.roundTripMs + SLACK_MS)) / tookMs;
      // A chunk that was in time never shrinks the window: the sender may have had little to send.
      this.bytes = fitting < inflightBytes ? fitting : Math.max(this.bytes, fitting);
    }
  }
}
