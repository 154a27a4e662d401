import { assert } from '../../base/assert.ts';
import { concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { Queue } from '../../base/queue.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import {
  BORROWED_SHARE,
  Frame,
  type FrameHandlers,
  FrameReader,
  NO_LINK,
  PIECE_BYTES,
  WINDOW_BYTES,
} from './frames.ts';
import { type Carrier, type Closing, LinkStream, RESET } from './link-stream.ts';
import { Sender } from './sender.ts';

/*
 * A *trunk* is the one connection between a gateway and a node. It carries any number of *links*, each
 * of which is a `Stream` at both ends, so the node sees ordinary clients. A new link needs no DNS lookup
 * and no handshake, one probe checks all links, and one system call carries the frames of a whole turn
 * of the event loop. Both ends run this class, but only the gateway opens links.
 *
 *     greeting.ts                    the command that makes a client's connection a trunk
 *     frames.ts                      the bytes after it
 *     link-stream.ts                 one link: its states, and the input that its reader hasn't taken
 *     sender.ts                      which link may send
 *     gateway/cluster/connector.ts   dials trunks, and replaces silent ones
 *     service/connections/trunks.ts      accepts them, and makes each link a client
 *
 * Separate TCP connections wouldn't block each other. Four rules give links the same independence.
 *
 * 1. **A paused link stops only itself.** The receiver always reads the trunk, holds a paused link's
 *    bytes, and counts them as that client's memory. A `Credit` reports what the reader has taken. A link
 *    may send a small window without credit. That is slow over a long distance, so the receiver also
 *    *offers* memory to all links together, and a link may borrow a quarter of what is still free. Stuck
 *    links therefore hold at most the offer and their windows, and always leave something to borrow.
 *    A gateway also reports when a link *stalls*, because its client doesn't read. The node then computes
 *    no further long reply, and the gateway resets such links if they have borrowed much.
 * 2. **Long transfers take turns.** A short write leaves at the end of the turn. Anything else joins its
 *    link's backlog, and the backlogs send one piece each in rotation. A `Ping` after each piece measures
 *    the network, and only as many pieces are in flight as arrive in two round trips and 100 ms
 *    (base/transfer-window.ts). So the kernel's buffers never hold seconds of data before a short write.
 * 3. **Silence means failure.** A node sends a `Heartbeat` while it reads, and during a long command.
 *    Pieces that are still in its process continue to leave then, so they don't hold the heartbeat back.
 * 4. **A reset can overtake late input.** TCP's reset discards the bytes that a broken network hasn't
 *    delivered, but a `Reset` frame arrives after those bytes. A late command is harmless only in a
 *    session. After a silence, the node therefore holds commands without a session, and all input of
 *    relayed clients, until its `Ping` is answered. Every `Reset` that was sent during the silence
 *    arrives before that answer, and discards the held input of its link.
 *
 * Frames for an unknown link are dropped, because they may have crossed its `Reset`. Any other violation
 * closes the trunk. A new kind of frame needs a new version in the greeting.
 */

/** The most links that open, and the most that get their events, in one pass of the event loop. */
const LINKS_PER_PASS = 512;
/** Link numbers wrap around after this one, so that they stay small integers. */
const LINK_MAX = 2 ** 30 - 1;
/** The trunk closes if more bytes are unsent. That happens only if the other side sends but never
 *  reads. */
const UNSENT_BYTES_MAX = 4 * 1024 * 1024;
/** Only a longer `Data` frame is a sign of life. A short one may answer a command from before the
 *  failure. */
const SHORT_FRAME_BYTES = 1024;

/** The behavior that differs between the gateway's end and the node's. */
export interface TrunkOwner {
  /** How much memory the other side's links may borrow now. */
  readonly spareBytes: number;
  /** Gets the links that the other side opens, and returns null to refuse one. Null at the gateway. */
  readonly accept: ((link: LinkStream) => StreamHandlers | null) | null;
  /** Must call `flush` at the end of this turn. */
  flushLater(): void;
  /** Called for each sign that the other side is running, and receives this side's frames. */
  heard(): void;
  /** Called once. @param violation the rule that the other side has broken, if any */
  closed(violation: string | null): void;
}

type State =
  /** The node hasn't accepted the greeting yet. Links can be opened, and their frames wait. */
  | 'opening'
  | 'open'
  /** The connection ends when the links have sent their backlogs. */
  | 'ending'
  /** This side sends nothing more. */
  | 'ended'
  | 'closed';

const NEXT_STATES: Readonly<Record<State, readonly State[]>> = {
  opening: ['open', 'closed'],
  open: ['ending', 'closed'],
  ending: ['ended', 'closed'],
  ended: ['closed'],
  closed: [],
};

export class Trunk implements StreamHandlers, FrameHandlers, Carrier {
  readonly sender: Sender;
  hasOpened = false;
  private readonly stream: Stream;
  private readonly clock: Pick<Clock, 'now' | 'soon'>;
  private readonly owner: TrunkOwner;
  /** Only `enter` changes it. */
  private state: State = 'opening';
  private readonly links = new Map<number, LinkStream>();
  private lastLink = NO_LINK;
  private awaitsFlush = false;
  /** This side's last `Offer`, and its largest. */
  private offeredBytes = 0;
  private offeredBytesMax = 0;
  /** The number of pings from `doubtInput` that are still unanswered. */
  private doubts = 0;

  private readonly reader: FrameReader = new FrameReader(this);
  /** The link of the last `Data` frame, and whether that frame is long. */
  private receiver: LinkStream | null = null;
  private isFrameLong = false;
  private opensLeft = LINKS_PER_PASS;
  /** Input left for the next pass, because this pass has opened `LINKS_PER_PASS` links; else null. */
  private unread: Uint8Array | null = null;
  /** The links that have events for their handlers. */
  private readonly woken = new Queue<LinkStream>();
  private awaitsPass = false;

  constructor(stream: Stream, clock: Pick<Clock, 'now' | 'soon'>, owner: TrunkOwner) {
    this.stream = stream;
    this.clock = clock;
    this.owner = owner;
    this.sender = new Sender(stream, clock, () => this.flushLater());
  }

  private enter(next: State): void {
    const { state } = this;
    assert(NEXT_STATES[state].includes(next), () => `a trunk went from ${state} to ${next}`);
    this.state = next;
  }

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  private get maySend(): boolean {
    return this.state === 'open' || this.state === 'ending';
  }

  get linkCount(): number {
    return this.links.size;
  }

  get remoteIp(): string | undefined {
    return this.stream.remoteIp;
  }

  get isInputInDoubt(): boolean {
    return this.doubts > 0;
  }

  // Called by the owner.

  /** Called when the greeting is accepted. From then on, the connection carries only frames. */
  start(): void {
    this.enter('open');
    this.hasOpened = true;
    for (const link of this.links.values()) link.wake();
    this.flushLater();
  }

  /** Opens a link, as `Network.connect` opens a connection. */
  connect(handlers: StreamHandlers): Stream {
    assert(this.owner.accept === null && !this.isClosed, () => "this trunk can't open a link");
    do this.lastLink = (this.lastLink % LINK_MAX) + 1;
    while (this.links.has(this.lastLink));
    const link = new LinkStream(this, this.lastLink, 'opening');
    link.reportTo(handlers);
    this.links.set(link.id, link);
    this.sender.signal(Frame.Open, link.id);
    link.wake();
    return link;
  }

  flush(): void {
    if (this.maySend) {
      this.offer();
      this.sender.flush();
    }
    this.awaitsFlush = false;
    if (this.sender.unsentBytes > UNSENT_BYTES_MAX) this.violated("it doesn't read");
    if (this.state !== 'ending') return;
    for (const link of this.links.values()) if (link.bufferedBytes > 0) return;
    this.enter('ended');
    this.stream.end();
  }

  /** Sends a sign of life with the next flush. */
  sendHeartbeat(): void {
    this.sender.signal(Frame.Heartbeat, NO_LINK);
  }

  /** Sends a sign of life immediately. It is safe in the middle of other work. */
  sendHeartbeatNow(): void {
    if (!this.maySend) return;
    this.sendHeartbeat();
    this.sender.writeFrames();
  }

  /** Called before input that follows a silence (rule 4). */
  doubtInput(): void {
    this.doubts++;
    this.sender.signal(Frame.Ping, NO_LINK, 0);
  }

  /** Ends the connection once the links' backlogs are sent. */
  end(): void {
    if (this.state !== 'open') return;
    this.enter('ending');
    this.flush();
  }

  /** Closes the connection and all links immediately. */
  destroy(): void {
    this.close(this.hasOpened ? RESET : ['unreachable'], null);
  }

  private flushLater(): void {
    if (this.awaitsFlush) return;
    this.awaitsFlush = true;
    this.owner.flushLater();
  }

  /** An offer is a power of two, so that it rarely changes. */
  private offer(): void {
    const bytes = Math.min(this.owner.spareBytes, LINK_MAX);
    if (bytes >= this.offeredBytes && bytes < 2 * this.offeredBytes) return;
    const offeredBytes = bytes < 1 ? 0 : 2 ** (31 - Math.clz32(bytes));
    if (offeredBytes === this.offeredBytes) return;
    this.offeredBytes = offeredBytes;
    this.offeredBytesMax = Math.max(this.offeredBytesMax, offeredBytes);
    this.sender.signal(Frame.Offer, NO_LINK, offeredBytes);
  }

  // Called by the links.

  wake(link: LinkStream): void {
    this.woken.push(link);
    this.awaitPass();
  }

  forget(link: LinkStream): void {
    assert(this.links.delete(link.id), () => `link ${link.id} is forgotten twice`);
    if (this.state === 'ending') this.flushLater();
  }

  private awaitPass(): void {
    if (this.awaitsPass) return;
    this.awaitsPass = true;
    this.clock.soon(this.pass);
  }

  private readonly pass = (): void => {
    const { unread, woken } = this;
    for (let left = LINKS_PER_PASS; left > 0 && woken.length > 0; left--) woken.shift()?.proceed();
    this.awaitsPass = false;
    if (woken.length > 0) this.awaitPass();
    this.opensLeft = LINKS_PER_PASS;
    if (unread === null || this.isClosed) return;
    this.unread = null;
    this.onBytes(unread);
    if (this.unread === null) this.stream.resume();
  };

  // The events of the connection.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    if (this.isClosed) return;
    assert(this.hasOpened, () => 'a trunk has input before its greeting is accepted');
    const readBytes = this.unread === null ? this.reader.read(chunk) : 0;
    if (this.opensLeft > 0 || this.isClosed) return;
    this.unread = concatBytes([this.unread ?? EMPTY_BYTES, chunk.subarray(readBytes)]);
    this.stream.pause();
  }

  onDrain(): void {
    this.flushLater();
  }

  onEnd(): void {
    this.destroy();
  }

  onClose(...why: Parameters<StreamHandlers['onClose']>): void {
    this.close(why[0] === 'closed' ? RESET : why, null);
  }

  private violated(rule: string): void {
    this.close(RESET, rule);
  }

  private close(why: Closing, violation: string | null): void {
    if (this.isClosed) return;
    this.enter('closed');
    this.stream.destroy();
    for (const link of this.links.values()) link.lost(why);
    this.owner.closed(violation);
  }

  // The frames.

  onHead(kind: number, id: number, value: number): boolean {
    if (this.isClosed) return false;
    const violation =
      id === NO_LINK ? this.onTrunkFrame(kind, value) : this.onLinkFrame(kind, id, value);
    if (violation !== null) this.violated(violation);
    return !this.isClosed && this.opensLeft > 0;
  }

  onData(bytes: Uint8Array): void {
    if (this.isFrameLong) this.owner.heard();
    this.receiver?.received(bytes);
  }

  /** @returns the rule that the frame breaks; null if it is valid */
  private onTrunkFrame(kind: number, value: number): string | null {
    const { sender } = this;
    // Offers follow the other side's memory, and also come if it receives nothing.
    if (kind !== Frame.Offer) this.owner.heard();
    switch (kind) {
      case Frame.Offer:
        sender.offeredBytes = value;
        return null;
      case Frame.Ping:
        sender.signal(Frame.Pong, NO_LINK, value);
        return null;
      case Frame.Pong:
        return (value === 0 ? this.endDoubt() : sender.pieceArrived(value))
          ? null
          : 'it has answered a ping that was never sent';
      case Frame.Heartbeat:
        return null;
      default:
        return `it has sent a frame of kind ${kind} without a link`;
    }
  }

  /** @returns the rule that the frame breaks; null if it is valid */
  private onLinkFrame(kind: number, id: number, value: number): string | null {
    const link = this.links.get(id) ?? null;
    switch (kind) {
      case Frame.Data:
        return this.beginData(link, value);
      case Frame.Open:
        return link === null ? this.accept(id) : 'it has opened a link twice';
      case Frame.End:
        if (link?.hasInputEnded) return 'it has ended a link twice';
        link?.receivedEnd();
        return null;
      case Frame.Reset:
        link?.lost(RESET);
        return null;
      case Frame.Credit:
        return link === null || this.sender.credited(link.outflow, value)
          ? null
          : 'it has credited bytes that were never sent';
      default:
        return `it has sent a frame of kind ${kind} for a link`;
    }
  }

  private beginData(link: LinkStream | null, length: number): string | null {
    this.receiver = link;
    this.isFrameLong = length > SHORT_FRAME_BYTES;
    if (length === 0 || length > PIECE_BYTES) return `it has sent a frame of ${length} bytes`;
    if (link === null) return null;
    if (link.hasInputEnded) return "it has sent bytes after a link's end";
    const allowedBytes = WINDOW_BYTES + BORROWED_SHARE * this.offeredBytesMax;
    return link.uncreditedBytes + length > allowedBytes ? 'it has exceeded its credit' : null;
  }

  private accept(id: number): string | null {
    const { accept } = this.owner;
    if (accept === null) return 'it has opened a link, which only a gateway may';
    this.opensLeft--;
    this.awaitPass();
    const link = new LinkStream(this, id, 'open');
    this.links.set(id, link);
    const handlers = this.state === 'open' ? accept(link) : null;
    link.reportTo(handlers ?? IGNORING);
    if (handlers === null) link.destroy();
    return null;
  }

  private endDoubt(): boolean {
    if (this.doubts === 0) return false;
    if (--this.doubts > 0) return true;
    for (const link of this.links.values()) link.wakeIfHolding();
    return true;
  }
}

const ignore = (): void => {};

const IGNORING: StreamHandlers = {
  onOpen: ignore,
  onBytes: ignore,
  onEnd: ignore,
  onDrain: ignore,
  onClose: ignore,
};
