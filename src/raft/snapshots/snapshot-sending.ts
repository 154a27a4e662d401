import type { SnapshotInfo } from '../../base/snapshot.ts';
import type { TransferWindow } from '../../base/transfer-window.ts';

/** A snapshot that is being sent to a follower. */
export class SnapshotSending {
  readonly snapshot: SnapshotInfo;
  /** The pieces in flight. Null until the follower has said where to continue: at the start, and after a
   *  piece was lost. */
  window: TransferWindow | null = null;
  /** When the leader first asked that on this connection; null if it has yet to ask. */
  askedMs: number | null = null;
  /** How long the answer took. */
  roundTripMs = Number.POSITIVE_INFINITY;
  /** When the next piece was requested from the disk. */
  readMs = 0;
  /** Whether sending pauses until the next heartbeat, because the follower didn't store a piece. A
   *  follower with a full disk drops every piece, so the leader doesn't resend at once. */
  isPaused = false;
  /** Whether that has happened. Each new window then starts with a single piece. */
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

  /** The end of the last piece that was sent. */
  get sentOffset(): number {
    return (this.window ?? this.stopped).sentOffset;
  }

  /** Whether the follower owes an answer: to a question, to a piece, or to the complete snapshot. */
  get isWaiting(): boolean {
    const { offset, sentOffset, snapshot, window } = this;
    return window === null || offset < sentOffset || offset === snapshot.bytes;
  }

  /** Whether the next piece may be sent. */
  get isReady(): boolean {
    return this.window?.hasRoom === true && !this.isPaused && this.sentOffset < this.snapshot.bytes;
  }

  /** The follower lacks a piece, so it drops all later ones. The answer to the last one says where to
   *  continue. */
  lost(): void {
    this.stopped = { offset: this.offset, sentOffset: this.sentOffset };
    this.window = null;
    this.isPaused = true;
    this.hasLost = true;
  }

  /** The connection was lost, and with it the pieces in flight. The follower keeps what it has. */
  interrupted(): void {
    this.stopped = { offset: this.offset, sentOffset: this.offset };
    this.window = null;
    this.askedMs = null;
    this.isPaused = false;
  }
}
