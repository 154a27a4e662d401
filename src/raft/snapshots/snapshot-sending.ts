import type { Limits } from '../../base/limits.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { TransferWindow } from '../../base/transfer-window.ts';
import type { InstallSnapshotResponse } from '../messages.ts';

/** How many chunks are sent before the first is answered. */
const FIRST_CHUNKS = 3;

/** A snapshot that is being sent to a follower. */
export class SnapshotSending {
  readonly snapshot: SnapshotInfo;
  /** The chunks in flight. Null until the follower has said where to continue: at the start, and after a
   *  chunk was lost. */
  window: TransferWindow | null = null;
  /** When the leader first asked that on this connection; null if it has yet to ask. */
  askedMs: number | null = null;
  /** How long the answer took. */
  roundTripMs = Number.POSITIVE_INFINITY;
  /** When the next chunk was requested from the disk. */
  readMs = 0;
  /** Whether sending pauses until the next heartbeat, because the follower didn't store a chunk. A
   *  follower with a full disk drops every chunk, so the leader doesn't resend at once. */
  isPaused = false;
  /** Whether that has happened. Each new window then starts with a single chunk. */
  hasLost = false;
  /** The offsets while there is no window. */
  private stopped = { offset: 0, sentOffset: 0 };

  constructor(snapshot: SnapshotInfo) {
    this.snapshot = snapshot;
  }

  /** The follower has reported that it has every byte before this offset. */
  get offset(): number {
    return (this.window ?? this.stopped).offset;
  }

  /** The end of the last chunk that was sent. */
  get sentOffset(): number {
    return (this.window ?? this.stopped).sentOffset;
  }

  /** Whether the follower owes an answer: to a question, to a chunk, or to the complete snapshot. */
  get isWaiting(): boolean {
    const { offset, sentOffset, snapshot, window } = this;
    return window === null || offset < sentOffset || offset === snapshot.bytes;
  }

  /** Whether the next chunk may be sent. */
  get isReady(): boolean {
    return this.window?.hasRoom === true && !this.isPaused && this.sentOffset < this.snapshot.bytes;
  }

  /**
   * @returns whether to ask, with an empty chunk, how much the follower has. That is repeated with each
   * heartbeat while there is no answer, so a chunk is sent again only if it was lost.
   */
  beginTurn(nowMs: number, isHeartbeat: boolean): boolean {
    if (isHeartbeat) this.isPaused = false;
    const asks = this.askedMs === null || (this.isWaiting && isHeartbeat);
    this.askedMs ??= nowMs;
    return asks;
  }

  reads(nowMs: number): void {
    this.readMs = nowMs;
  }

  /** The follower has said how much of the snapshot it has. */
  answered(nowMs: number, response: InstallSnapshotResponse, limits: Limits): void {
    const { offset, sentOffset } = response;
    const { askedMs, snapshot, window } = this;
    // Ignore an answer that is about another snapshot, or about a chunk that isn't in flight.
    if (response.snapshotIndex !== snapshot.index || response.snapshotId !== snapshot.id) return;
    if (askedMs === null || sentOffset < this.offset || sentOffset > this.sentOffset) return;
    if (offset > snapshot.bytes) return;
    if (window !== null && offset >= sentOffset) {
      // The follower's offset includes later chunks that it has yet to write. They stay in the window.
      window.acknowledged(nowMs, offset > window.sentOffset ? offset : sentOffset);
      return;
    }
    if (window !== null) this.lost();
    if (sentOffset < this.sentOffset) return;
    this.roundTripMs = Math.min(this.roundTripMs, nowMs - askedMs);
    const firstBytes = this.hasLost ? 1 : FIRST_CHUNKS * limits.snapshotChunkBytesMax;
    this.window = new TransferWindow(offset, this.roundTripMs, firstBytes, limits.inflightBytesMax);
  }

  /** The follower lacks a chunk, so it drops all later ones. The answer to the last one says where to
   *  continue. */
  private lost(): void {
    this.stopped = { offset: this.offset, sentOffset: this.sentOffset };
    this.window = null;
    this.isPaused = true;
    this.hasLost = true;
  }

  /** The connection was lost, and with it the chunks in flight. The follower keeps what it has. */
  interrupted(): void {
    this.stopped = { offset: this.offset, sentOffset: this.offset };
    this.window = null;
    this.askedMs = null;
    this.isPaused = false;
  }
}
