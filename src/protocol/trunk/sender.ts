import { assert } from '../../base/assert.ts';
import { Queue } from '../../base/queue.ts';
import { TransferWindow } from '../../base/transfer-window.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import {
  BORROWED_SHARE,
  Frame,
  type FrameKind,
  FrameWriter,
  NO_LINK,
  PIECE_BYTES,
  WINDOW_BYTES,
} from './frames.ts';

/** While the connection has this many unsent bytes, new data waits in its link's backlog. */
const CONGESTED_BYTES = 512 * 1024;
/** The initial and the highest limit on the bytes of pieces in flight. */
const FLIGHT_BYTES_FIRST = 4 * PIECE_BYTES;
const FLIGHT_BYTES_MAX = 16 * 1024 * 1024;

export type OutflowState =
  | 'open'
  /** `End` will follow the backlog. */
  | 'ending'
  | 'ended'
  /** The link has closed before its `End` was sent. */
  | 'dropped';

export interface OutflowOwner {
  /** Called when the last byte of the backlog has been sent, and when a stall ends. */
  emptied(): void;
}

/** The sending direction of one link. Only the `Sender` changes it. */
export class Outflow {
  readonly link: number;
  readonly owner: OutflowOwner;
  state: OutflowState = 'open';
  /** The writes that aren't completely sent, and their total length. */
  readonly backlog: Queue<Uint8Array> = new Queue();
  backlogBytes = 0;
  /** How many bytes of the first write in the backlog have been sent. */
  offset = 0;
  /** The bytes sent that no `Credit` has confirmed yet. They are in flight, or buffered at the other
   *  side. */
  uncreditedBytes = 0;
  /** Whether the other side takes no more for now, because its own client doesn't read. */
  isStalled = false;
  /** Whether it is in the sender's queue. */
  awaitsTurn = false;

  constructor(link: number, owner: OutflowOwner) {
    this.link = link;
    this.owner = owner;
  }
}

const borrowedBy = ({ uncreditedBytes }: Outflow): number =>
  Math.max(0, uncreditedBytes - WINDOW_BYTES);

/** Decides which bytes of which link are sent next. The guide in trunk.ts explains its rules. */
export class Sender {
  /** The last `Offer` of the other side. */
  offeredBytes = 0;
  private readonly stream: Stream;
  private readonly clock: Pick<Clock, 'now'>;
  /** Called whenever there is something new to send. */
  private readonly flushLater: () => void;
  private readonly frames = new FrameWriter();
  /** The links with a backlog, in the order of their turns. One that lacks credit leaves the queue. */
  private readonly turns = new Queue<Outflow>();
  private readonly flight = new TransferWindow(
    0,
    Number.POSITIVE_INFINITY,
    FLIGHT_BYTES_FIRST,
    FLIGHT_BYTES_MAX,
  );
  /** The sum of `borrowedBy` of all links. */
  borrowedBytes = 0;
  /** The connection's `bufferedBytes` after the last flush. */
  private bufferedBytes = 0;

  constructor(stream: Stream, clock: Pick<Clock, 'now'>, flushLater: () => void) {
    this.stream = stream;
    this.clock = clock;
    this.flushLater = flushLater;
  }

  /** The length of the frames that the operating system hasn't taken yet. */
  get unsentBytes(): number {
    return this.frames.length + this.bufferedBytes;
  }

  /** Sends a frame without data, before all backlogs. */
  signal(kind: FrameKind, link: number, value = 0): void {
    this.frames.head(kind, link, value);
    this.flushLater();
  }

  // Called by the writer of a link.

  write(flow: Outflow, bytes: Uint8Array): void {
    const { length } = bytes;
    if (flow.state !== 'open' || length === 0) return;
    const isShort = length <= PIECE_BYTES && flow.uncreditedBytes + length <= WINDOW_BYTES;
    if (isShort && flow.backlogBytes === 0 && this.unsentBytes < CONGESTED_BYTES) {
      flow.uncreditedBytes += length;
      this.signal(Frame.Data, flow.link, length);
      this.frames.data(bytes, 0, length);
    } else {
      flow.backlog.push(bytes);
      flow.backlogBytes += length;
      this.awaitTurn(flow);
    }
  }

  end(flow: Outflow): void {
    if (flow.state !== 'open') return;
    flow.state = 'ending';
    if (flow.backlogBytes === 0) this.sendEnd(flow);
  }

  /** Forgets a link that has closed. */
  drop(flow: Outflow): void {
    if (flow.state !== 'ended') flow.state = 'dropped';
    flow.backlog.clear();
    flow.backlogBytes = 0;
    flow.offset = 0;
    this.setUncredited(flow, 0);
  }

  // Called for the other side's frames. Both return false if the frame reports more bytes than were sent.

  credited(flow: Outflow, bytes: number): boolean {
    if (bytes > flow.uncreditedBytes) return false;
    if (bytes === 0) flow.isStalled = !flow.isStalled;
    if (bytes === 0 && !flow.isStalled) flow.owner.emptied();
    this.setUncredited(flow, flow.uncreditedBytes - bytes);
    this.awaitTurn(flow);
    return true;
  }

  pieceArrived(bytes: number): boolean {
    const { flight } = this;
    if (flight.offset + bytes > flight.sentOffset) return false;
    flight.acknowledged(this.clock.now(), flight.offset + bytes);
    // A busy node answers all pings late. That delay must not be mistaken for low bandwidth.
    if (flight.offset === flight.sentOffset) flight.forgetRoundTrip();
    if (this.turns.length > 0) this.flushLater();
    return true;
  }

  // Sending.

  /** Writes the pending frames, and as many pieces as the network can take. */
  flush(): void {
    this.bufferedBytes = this.stream.bufferedBytes;
    do {
      while (this.maySendPiece) this.takeTurn();
      this.writeFrames();
    } while (this.maySendPiece);
  }

  /** Writes only the pending frames. It calls no link, so it is safe in the middle of other work. */
  writeFrames(): void {
    const { frames, stream } = this;
    if (frames.length === 0) return;
    for (const part of frames.take()) stream.write(part);
    stream.flush();
    this.bufferedBytes = stream.bufferedBytes;
  }

  private get maySendPiece(): boolean {
    return this.turns.length > 0 && this.flight.hasRoom && this.unsentBytes < CONGESTED_BYTES;
  }

  private awaitTurn(flow: Outflow): void {
    if (flow.awaitsTurn || flow.backlogBytes === 0) return;
    flow.awaitsTurn = true;
    this.turns.push(flow);
    this.flushLater();
  }

  private takeTurn(): void {
    const flow = this.turns.shift();
    assert(flow !== undefined, () => 'no link waits for its turn');
    flow.awaitsTurn = false;
    const length = Math.min(PIECE_BYTES, flow.backlogBytes - flow.offset);
    const freeBytes = Math.max(0, this.offeredBytes - this.borrowedBytes);
    // A link without room has over a piece uncredited, so a `Credit` will come and queue the link again.
    const hasRoom = flow.uncreditedBytes + length <= WINDOW_BYTES + BORROWED_SHARE * freeBytes;
    if (length === 0 || !hasRoom) return;
    this.sendPiece(flow, length);
    this.awaitTurn(flow);
    if (flow.backlogBytes > 0) return;
    if (flow.state === 'ending') this.sendEnd(flow);
    flow.owner.emptied();
  }

  private sendPiece(flow: Outflow, length: number): void {
    const { flight, frames } = this;
    frames.head(Frame.Data, flow.link, length);
    for (let left = length; left > 0;) {
      const bytes = flow.backlog.at(0);
      const to = Math.min(bytes.length, flow.offset + left);
      frames.data(bytes, flow.offset, to);
      left -= to - flow.offset;
      flow.offset = to;
      if (to < bytes.length) continue;
      flow.backlog.shift();
      flow.backlogBytes -= bytes.length;
      flow.offset = 0;
    }
    frames.head(Frame.Ping, NO_LINK, length);
    flight.sent(this.clock.now(), flight.sentOffset + length);
    this.setUncredited(flow, flow.uncreditedBytes + length);
  }

  private sendEnd(flow: Outflow): void {
    flow.state = 'ended';
    this.signal(Frame.End, flow.link);
  }

  private setUncredited(flow: Outflow, bytes: number): void {
    this.borrowedBytes -= borrowedBy(flow);
    flow.uncreditedBytes = bytes;
    this.borrowedBytes += borrowedBy(flow);
  }
}
