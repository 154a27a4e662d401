import { concatBytes } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';
import { Queue } from '../../base/queue.ts';
import { LentBytes } from './lent-bytes.ts';
import type { Flow } from './link.ts';
import type { Scheduled, Scheduler } from './scheduler.ts';

/** How the simulated network behaves without faults. */
export interface PipeOptions {
  /** The delay in one direction, drawn for each packet. The order is kept. */
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** The largest piece that is sent or read at once. */
  readonly chunkBytesMax: number;
  /** How many bytes the two kernels can buffer in one direction, that is, sent but not yet read. */
  readonly windowBytes: number;
  /** The probability that sent data is split at a random place into two packets. */
  readonly splitChance: number;
  /** The probability that a delay is up to `delayLongMs`, as when a lost packet is sent again. */
  readonly longChance: number;
  readonly delayLongMs: number;
  /**
   * When a process dies, its kernel closes the connections first, and the listening sockets this
   * much later. A connection attempt in between is accepted, and then reset.
   */
  readonly closingMs: number;
}

/** The two hosts that a pipe connects. */
export interface PipeEnds {
  /** Whether packets from the sender's host reach the receiver's. */
  passesForward(): boolean;
  /** Whether packets from the receiver's host reach the sender's. */
  passesBack(): boolean;
  /** Until when the link delays all packets; 0 if it doesn't. */
  cloggedUntilMs(): number;
  /** The sender's share of a link with limited bandwidth; null if the link has no limit. */
  flow(): Flow | null;
  /** Whether the receiving end is closed, so that the receiver's host answers with a reset. */
  receiverGone(): boolean;
  /** The sender's host has received a reset. */
  onReset(): void;
  /** The sender's host has given up its retransmissions. */
  onGiveUp(): void;
  /** The buffer is empty, after it was above the high-water mark. */
  onDrain(): void;
  /** The sender's kernel has taken all data, including the end of the stream. */
  onEndSent(): void;
  /** New data can be `read`. */
  onArrival(): void;
}

/** What arrives through a pipe: first the opening of the connection, then bytes, and last its end. */
export type Segment = 'open' | 'end' | Uint8Array;

/** Segments that arrive together. */
interface Flight {
  readonly sentAtMs: number;
  readonly arrivesAtMs: number;
  readonly segments: Segment[];
  /** The event at which the segments arrive; null from the loss of the packet until it is sent again. */
  arrival: Scheduled | null;
}

/** Once the send buffer has exceeded this size, `onDrain` follows when it is empty. It is Node's
 *  default. */
const HIGH_WATER_MARK_BYTES = 16 * 1024;
/**
 * Linux sends again after 200 ms, and doubles this each time up to 2 min. After 15 retransmissions,
 * 924.6 s in all, it gives up the connection (tcp(7), tcp_retries2).
 */
const RETRANSMIT_MIN_MS = 200;
const RETRANSMIT_MAX_MS = 120_000;
const GIVE_UP_MS = 924_600;

/**
 * One direction of a simulated TCP connection. Data arrives complete and in order, but delayed,
 * split and joined at any place. The window fills when the receiver doesn't read. Lost data is sent
 * again after TCP's timeouts, so a connection may need long to recover from a long cut.
 */
export class Pipe {
  private readonly scheduler: Scheduler;
  private readonly random: Prng;
  private readonly options: PipeOptions;
  private readonly ends: PipeEnds;

  /**
   * Data that is written, but not yet in the sender's kernel, which may have taken part of the first
   * piece.
   */
  private readonly buffered = new Queue<Uint8Array>();
  private bufferedFrom = 0;
  private bufferedTotal = 0;
  private needsDrain = false;
  private ending: 'no' | 'asked' | 'sent' = 'no';
  private isOpen = false;
  /** Whether sending continues when the last packet has left a link with limited bandwidth. */
  private awaitsLink = false;

  /** The packets in flight, in order. */
  private readonly transit = new Queue<Flight>();
  private youngest: Flight | null = null;
  /** Whether the next data is sent in a packet of its own. */
  private isSplit = false;
  private lastArrivalMs = 0;
  private readonly onDue = (): void => this.arrive();
  /** Whether a packet was lost, so that everything in flight waits for the retransmission. */
  private dataLost = false;
  private abandoned = false;
  private retransmission: Scheduled | null = null;
  private retransmitMs = RETRANSMIT_MIN_MS;
  private silentSinceMs = 0;

  /** The segments that have arrived, but haven't been read yet. */
  private readonly arrived = new Queue<Segment>();
  private sentBytes = 0;
  private readBytes = 0;
  private acknowledgedBytes = 0;

  /** The writes that the receiver hasn't read completely. The first one begins at byte `lentFrom`. */
  private readonly lent = new Queue<LentBytes>();
  private lentFrom = 0;

  constructor(scheduler: Scheduler, random: Prng, options: PipeOptions, ends: PipeEnds) {
    this.scheduler = scheduler;
    this.random = random;
    this.options = options;
    this.ends = ends;
  }

  get bufferedBytes(): number {
    return this.bufferedTotal;
  }

  get endSent(): boolean {
    return this.ending === 'sent';
  }

  /** Sends the segment that opens the connection, and then everything written so far. */
  open(): void {
    this.establish();
    this.send('open');
    this.pump();
  }

  /** The connection is established, so written data is sent. */
  establish(): void {
    this.isOpen = true;
  }

  write(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.ending !== 'no') return;
    const lent = new LentBytes([bytes]);
    this.lent.push(lent);
    this.buffered.push(lent.copy);
    this.bufferedTotal += bytes.length;
    if (this.bufferedTotal >= HIGH_WATER_MARK_BYTES) this.needsDrain = true;
    if (this.isOpen) this.pump();
  }

  /** Ends the data. `onEndSent` follows as a later event. */
  end(): void {
    if (this.ending !== 'no') return;
    this.ending = 'asked';
    if (this.isOpen) this.pumpSoon();
  }

  /** The sender has closed the connection: data that its kernel doesn't have yet is lost. */
  reset(): void {
    this.buffered.clear();
    this.bufferedTotal = 0;
    this.ending = 'sent';
    this.abandoned = true;
    this.retransmission?.cancel();
  }

  /** When data that is sent now will arrive. Later data never arrives earlier. */
  arrivalMs(): number {
    const leavesMs = Math.max(this.scheduler.nowMs, this.ends.flow()?.readyAtMs ?? 0);
    const atMs = Math.max(leavesMs + this.delayMs(), this.ends.cloggedUntilMs());
    this.lastArrivalMs = Math.max(this.lastArrivalMs, atMs);
    return this.lastArrivalMs;
  }

  /** Reads the next segment, with adjacent bytes joined; null if nothing has arrived. */
  read(): Segment | null {
    const first = this.arrived.shift();
    if (first === undefined) return null;
    if (typeof first === 'string') return first;
    const bytes = this.arrived.length === 0 ? first : this.joined(first);
    this.acknowledge(bytes.length);
    this.checkEndedWrites();
    return bytes;
  }

  /** A sender isn't told when a write ends, so the check waits as long as it can: until all of it is read. */
  private checkEndedWrites(): void {
    for (;;) {
      const first = this.lent.peek();
      if (first === undefined || this.lentFrom + first.copy.length > this.readBytes) return;
      this.lent.shift();
      this.lentFrom += first.copy.length;
      first.assertUnchanged('a socket');
    }
  }

  /** Adds the bytes that arrived next, up to `chunkBytesMax`. */
  private joined(first: Uint8Array): Uint8Array {
    const parts = [first];
    let length = first.length;
    for (;;) {
      const next = this.arrived.peek();
      if (next === undefined || typeof next === 'string') break;
      if (length + next.length > this.options.chunkBytesMax) break;
      parts.push(next);
      length += next.length;
      this.arrived.shift();
    }
    return parts.length === 1 ? first : concatBytes(parts);
  }

  get readable(): boolean {
    return this.arrived.length > 0;
  }

  private pumpSoon(): void {
    this.scheduler.after(0, () => this.pump());
  }

  /**
   * Passes data to the kernel: usually all that fits, sometimes only a few bytes, so that messages
   * are split at every place.
   */
  private pump(): void {
    const { splitChance, chunkBytesMax } = this.options;
    const flow = this.ends.flow();
    if (flow !== null) this.sendPacket(flow);
    while (flow === null && this.bufferedTotal > 0 && this.windowLeft() > 0) {
      const max = Math.min(this.bufferedTotal, this.windowLeft(), chunkBytesMax);
      const isCut = splitChance > 0 && this.random.chance(splitChance);
      const few = isCut && this.random.chance(0.5) ? Math.min(max, 64) : max;
      this.send(this.take(isCut ? 1 + this.random.below(few) : max));
      this.isSplit = isCut;
    }
    if (this.bufferedTotal > 0) return;
    if (this.needsDrain) {
      this.needsDrain = false;
      this.ends.onDrain();
    }
    if (this.ending === 'asked') {
      this.ending = 'sent';
      this.send('end');
      this.ends.onEndSent();
    }
  }

  private sendPacket(flow: Flow): void {
    const { nowMs } = this.scheduler;
    const bytes = Math.min(this.bufferedTotal, flow.room(nowMs), this.options.chunkBytesMax);
    if (this.awaitsLink || bytes === 0) return;
    flow.send(nowMs, bytes);
    this.send(this.take(bytes));
    this.awaitsLink = true;
    this.scheduler.at(flow.readyAtMs, () => {
      this.awaitsLink = false;
      this.pump();
    });
  }

  private windowLeft(): number {
    return this.options.windowBytes - (this.sentBytes - this.acknowledgedBytes);
  }

  private delayMs(): number {
    const { delayMinMs, delayMaxMs, longChance, delayLongMs } = this.options;
    const maxMs = longChance > 0 && this.random.chance(longChance) ? delayLongMs : delayMaxMs;
    const distanceMs = this.ends.flow()?.link.oneWayMs ?? 0;
    return distanceMs + delayMinMs + this.random.float() * (maxMs - delayMinMs);
  }

  /** Takes bytes from the send buffer. Written bytes never change, so a whole piece needs no copy. */
  private take(length: number): Uint8Array {
    const whole = this.buffered.peek()!;
    if (this.bufferedFrom === 0 && whole.length === length) {
      this.buffered.shift();
      this.bufferedTotal -= length;
      return whole;
    }
    const taken = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const first = this.buffered.peek()!;
      const part = first.subarray(this.bufferedFrom, this.bufferedFrom + length - at);
      taken.set(part, at);
      at += part.length;
      this.bufferedFrom += part.length;
      if (this.bufferedFrom === first.length) {
        this.buffered.shift();
        this.bufferedFrom = 0;
      }
    }
    this.bufferedTotal -= length;
    return taken;
  }

  private send(segment: Segment): void {
    if (typeof segment !== 'string') this.sentBytes += segment.length;
    const { youngest, isSplit } = this;
    const { nowMs } = this.scheduler;
    this.isSplit = false;
    if (youngest !== null && youngest.sentAtMs === nowMs && !isSplit) {
      youngest.segments.push(segment);
      return;
    }
    const arrivesAtMs = this.arrivalMs();
    if (youngest !== null && youngest.arrivesAtMs === arrivesAtMs) {
      youngest.segments.push(segment);
      return;
    }
    const arrival = this.dataLost ? null : this.scheduler.at(arrivesAtMs, this.onDue);
    const flight: Flight = { sentAtMs: nowMs, arrivesAtMs, segments: [segment], arrival };
    this.youngest = flight;
    this.transit.push(flight);
  }

  private forgetArrivals(): void {
    for (let i = 0; i < this.transit.length; i++) {
      const flight = this.transit.at(i);
      flight.arrival?.cancel();
      flight.arrival = null;
    }
  }

  private arrive(): void {
    if (!this.ends.passesForward()) {
      this.forgetArrivals();
      this.dataLost = true;
      this.retransmitLater();
      return;
    }
    const clearMs = this.ends.cloggedUntilMs();
    if (clearMs > this.scheduler.nowMs) {
      this.transit.peek()!.arrival = this.scheduler.at(clearMs, this.onDue);
      return;
    }
    const flight = this.transit.shift()!;
    if (this.youngest === flight) this.youngest = null;
    if (this.ends.receiverGone()) {
      this.answerReset();
      return;
    }
    for (const segment of flight.segments) this.arrived.push(segment);
    this.ends.onArrival();
  }

  private answerReset(): void {
    this.forgetArrivals();
    this.transit.clear();
    this.youngest = null;
    this.scheduler.after(this.options.delayMinMs, () => {
      if (this.ends.passesBack()) this.ends.onReset();
    });
  }

  /**
   * Tells the sender's kernel how much has been read, after a delay. If the sender isn't waiting
   * for space, no event is needed.
   */
  private acknowledge(bytes: number): void {
    this.readBytes += bytes;
    if (this.bufferedTotal === 0 && this.ends.passesBack() && this.ends.flow() === null) {
      this.acknowledgedBytes = this.readBytes;
      return;
    }
    const upTo = this.readBytes;
    this.scheduler.after(this.delayMs(), () => {
      if (this.ends.passesBack()) this.acknowledged(upTo);
      else this.retransmitLater();
    });
  }

  private acknowledged(upTo: number): void {
    if (upTo <= this.acknowledgedBytes) return;
    this.ends.flow()?.acknowledged(upTo - this.acknowledgedBytes);
    this.acknowledgedBytes = upTo;
    this.pump();
  }

  private retransmitLater(): void {
    if (this.retransmission !== null || this.abandoned) return;
    if (this.retransmitMs === RETRANSMIT_MIN_MS) this.silentSinceMs = this.scheduler.nowMs;
    this.retransmission = this.scheduler.after(this.retransmitMs, () => {
      this.retransmission = null;
      this.retransmit();
    });
    this.retransmitMs = Math.min(2 * this.retransmitMs, RETRANSMIT_MAX_MS);
  }

  private retransmit(): void {
    if (!this.ends.passesForward() || !this.ends.passesBack()) {
      if (this.scheduler.nowMs - this.silentSinceMs >= GIVE_UP_MS) this.ends.onGiveUp();
      else this.retransmitLater();
      // If only the way back is cut, the data still arrives.
      if (!this.ends.passesForward()) return;
    } else {
      this.retransmitMs = RETRANSMIT_MIN_MS;
      this.acknowledged(this.readBytes);
    }
    if (!this.dataLost) return;
    this.dataLost = false;
    for (let i = 0; i < this.transit.length; i++) {
      this.transit.at(i).arrival = this.scheduler.at(this.arrivalMs(), this.onDue);
    }
  }
}
