import { concatBytes, EMPTY_BYTES, readU32 } from '../base/bytes/bytes.ts';
import type { Limits } from '../base/limits.ts';
import type {
  Accept,
  Address,
  Listener,
  Network,
  Stream,
  StreamHandlers,
} from '../platform/network.ts';
import { FrameReader } from '../protocol/peer/frame-reader.ts';
import { FRAME_HEADER_BYTES, FrameType } from '../protocol/peer/frames.ts';
import type { Message } from '../raft/messages.ts';
import type { SimProcess } from '../sim/platform/process.ts';
import type { Scheduler } from '../sim/platform/scheduler.ts';

/** What happens to a message when it arrives. */
export type Delivery =
  | 'delivered'
  | 'dropped'
  /** The message arrives after the next one from its sender. */
  | 'overtaken'
  /** The message arrives this much later, in ms. */
  | number;

/** A filter that sees every message between nodes, and decides whether it is delivered, dropped or
 *  delayed. */
export interface MessageFilter {
  messageSent(message: Message): void;
  /** Decides the fate of the next message. It is called in the order in which a connection's messages
   *  were sent. */
  arriving(from: number, to: number): Delivery;
  /** A message that was delayed or overtaken has now been delivered. */
  arrived(from: number, to: number): void;
  /** A connection has broken, and its messages in flight are lost. */
  broken(fromHost: string, toHost: string): void;
  /** How much longer packets take between these hosts than between others. */
  extraMs(fromHost: string, toHost: string): number;
}

/**
 * Wraps the simulated network of the nodes, so that single messages can be dropped, delayed or reordered.
 * TCP never does that, but Raft tolerates it. Until the user interferes, the nodes receive exactly the
 * same bytes at the same time as without this wrapper.
 */
export class PeerWire implements Network {
  private readonly inner: Network;
  private readonly host: string;
  private readonly process: SimProcess;
  private readonly scheduler: Scheduler;
  private readonly limits: Limits;
  private readonly filter: MessageFilter;

  constructor(
    inner: Network,
    host: string,
    process: SimProcess,
    scheduler: Scheduler,
    limits: Limits,
    filter: MessageFilter,
  ) {
    this.inner = inner;
    this.host = host;
    this.process = process;
    this.scheduler = scheduler;
    this.limits = limits;
    this.filter = filter;
  }

  /** A connection between nodes carries messages in one direction only, from the node that dialed. */
  connect(address: Address, handlers: StreamHandlers, timeoutMs?: number): Stream {
    if (!isForPeers(address)) return this.inner.connect(address, handlers, timeoutMs);
    const reader = new FrameReader(this.limits);
    reader.allowMessages();
    const onWrite = (bytes: Uint8Array) => {
      reader.feed(bytes);
      for (let frame = reader.next(); frame !== null; frame = reader.next()) {
        if ('from' in frame) this.filter.messageSent(frame);
      }
    };
    const onClose = () => this.filter.broken(this.host, address.host);
    const watched = { ...forwarded(handlers), ...closing(handlers, onClose) };
    return new ObservedStream(this.inner.connect(address, watched, timeoutMs), onWrite);
  }

  listen(address: Address, accept: Accept, done: (error: string | null) => void): Listener {
    const accepting: Accept = isForPeers(address)
      ? (stream, remote) => this.receiver(accept(stream, remote), remote.host)
      : accept;
    return this.inner.listen(address, accepting, done);
  }

  private receiver(handlers: StreamHandlers, from: string): StreamHandlers {
    const { host, filter, process, scheduler } = this;
    let isOpen = true;
    const later = (delayMs: number, act: () => void) => {
      scheduler.after(delayMs, () => isOpen && act(), process);
    };
    const gate = new Gate(filter, (bytes) => handlers.onBytes(bytes), later);
    const onBytes = (chunk: Uint8Array) => {
      const extraMs = filter.extraMs(from, host);
      if (extraMs === 0) gate.take(chunk);
      else later(extraMs, gate.take.bind(gate, chunk.slice()));
    };
    const onClose = () => {
      isOpen = false;
      filter.broken(from, host);
    };
    return { ...forwarded(handlers), onBytes, ...closing(handlers, onClose) };
  }
}

const forwarded = (handlers: StreamHandlers): Omit<StreamHandlers, 'onClose'> => ({
  onOpen: () => handlers.onOpen(),
  onBytes: (chunk) => handlers.onBytes(chunk),
  onEnd: () => handlers.onEnd(),
  onDrain: () => handlers.onDrain(),
});

const closing = (
  handlers: StreamHandlers,
  onClose: () => void,
): Pick<StreamHandlers, 'onClose'> => ({
  onClose: (...reason) => {
    onClose();
    handlers.onClose(...reason);
  },
});

/** Ports from this one on are for other nodes. Lower ones are for clients. */
const PEER_PORT_FIRST = 17_000;
const isForPeers = ({ port }: Address): boolean =>
  port >= PEER_PORT_FIRST && port < PEER_PORT_FIRST + 1000;

class ObservedStream implements Stream {
  private readonly inner: Stream;
  private readonly onWrite: (bytes: Uint8Array) => void;

  constructor(inner: Stream, onWrite: (bytes: Uint8Array) => void) {
    this.inner = inner;
    this.onWrite = onWrite;
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes;
  }

  write(bytes: Uint8Array): void {
    this.onWrite(bytes);
    this.inner.write(bytes);
  }

  flush(): void {
    this.inner.flush();
  }

  end(): void {
    this.inner.end();
  }

  destroy(): void {
    this.inner.destroy();
  }

  pause(): void {
    this.inner.pause();
  }

  resume(): void {
    this.inner.resume();
  }
}

/** The length of a Raft frame up to the end of its sender, receiver and term. */
const ADDRESSED_BYTES = FRAME_HEADER_BYTES + 16;

type Later = (delayMs: number, act: () => void) => void;

/** Splits an incoming byte stream into frames, so that a single message can be delayed or dropped. */
class Gate {
  private readonly filter: MessageFilter;
  private readonly pass: (bytes: Uint8Array) => void;
  private readonly later: Later;
  /** The start of an incomplete frame. These bytes were already passed on to the receiver. */
  private begun: Uint8Array = EMPTY_BYTES;
  /** Complete frames that are held back until the next frame, or the incomplete one, has passed. */
  private waiting: Uint8Array[] = [];

  constructor(filter: MessageFilter, pass: (bytes: Uint8Array) => void, later: Later) {
    this.filter = filter;
    this.pass = pass;
    this.later = later;
  }

  take(chunk: Uint8Array): void {
    const known = this.begun.length;
    const bytes = known === 0 ? chunk : concatBytes([this.begun, chunk]);
    const parts: Uint8Array[] = [];
    let isWhole = true;
    let passedTo = known;
    let at = 0;
    for (let end = frameEnd(bytes, at); end > 0; end = frameEnd(bytes, at)) {
      const frame = bytes.subarray(at, end);
      const delivery = this.fateOf(frame);
      // The first frame can't be held back if the receiver already has its beginning.
      if (delivery !== 'delivered' && at >= known) {
        isWhole = false;
        parts.push(bytes.subarray(passedTo, at));
        passedTo = end;
        this.putOff(frame, delivery);
      } else if (this.waiting.length > 0) {
        isWhole = false;
        parts.push(bytes.subarray(passedTo, end), ...this.waiting.splice(0));
        passedTo = end;
      }
      at = end;
    }
    parts.push(bytes.subarray(passedTo));
    this.begun = at === bytes.length ? EMPTY_BYTES : bytes.slice(at);
    if (isWhole) {
      this.pass(chunk);
      return;
    }
    const rest = concatBytes(parts);
    if (rest.length > 0) this.pass(rest);
  }

  private fateOf(frame: Uint8Array): Delivery {
    if (frame[8]! < FrameType.PreVote || frame.length < ADDRESSED_BYTES) return 'delivered';
    return this.filter.arriving(readU32(frame, 12), readU32(frame, 16));
  }

  private putOff(frame: Uint8Array, delivery: Delivery): void {
    if (delivery === 'dropped' || delivery === 'delivered') return;
    const copy = frame.slice();
    const deliver = () => this.filter.arrived(readU32(copy, 12), readU32(copy, 16));
    if (delivery === 'overtaken') {
      this.waiting.push(copy);
      deliver();
      return;
    }
    this.later(delivery, () => {
      deliver();
      if (this.begun.length === 0) this.pass(copy);
      else this.waiting.push(copy);
    });
  }
}

/** The offset at which the frame at `at` ends; 0 if it is incomplete. */
function frameEnd(bytes: Uint8Array, at: number): number {
  if (at + FRAME_HEADER_BYTES > bytes.length) return 0;
  const end = at + readU32(bytes, at + 4);
  return end > at && end <= bytes.length ? end : 0;
}
