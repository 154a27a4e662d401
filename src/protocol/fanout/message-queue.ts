import { ByteWriter } from '../../base/bytes/bytes.ts';
import { loopSteps } from '../../base/long-loops.ts';
import { Queue } from '../../base/queue.ts';
import type { Stream } from '../../platform/network.ts';
import type { SharedMessage, SharedMessages } from './shared-messages.ts';

/*
 * One PUBLISH can have thousands of receivers, and a copy for each would fill any memory. So at nodes
 * and gateways, a subscriber's output waits in a queue that only refers to the messages. It is copied to
 * the stream bit by bit, as fast as the stream takes it.
 *
 *     shared-messages.ts                 keeps each message once
 *     service/messages/fanout.ts         decides at a node what is shared, and which queue sends
 *     gateway/connections/output.ts      the same at a gateway
 */

/** The memory of one item of a queue. */
const ITEM_BYTES = 16;
/** Shorter writes are joined. */
const JOINED_BYTES_MAX = 16 * 1024;
/** `sendWhole` sends at least this much, if the queue has it. */
const PORTION_BYTES = 64 * 1024;

const SLICE_BYTES_MIN = 4 * 1024;
const SLICE_BYTES_MAX = 64 * 1024;
/** The slices of all blocked sockets may take this share of the clients' memory. */
const SLICES_SHARE = 1 / 32;
/** TLS without a bridge takes one slice in each pass of the event loop, so a reader would fall behind a
 *  busy process. Its slices grow by this factor while the kernel takes them, up to a share for all. */
const GROWTH = 4;
const GROWN_SHARE = 1 / 4;
const BYTES_PER_LOOP_STEP = 256;

/** How much a socket gets at once. A slice that the kernel doesn't take is its client's own memory. */
export const sliceBytesFor = (blockedSockets: number, clientsBytesMax: number): number =>
  Math.max(
    SLICE_BYTES_MIN,
    Math.min(SLICE_BYTES_MAX, Math.floor((SLICES_SHARE * clientsBytesMax) / (blockedSockets + 1))),
  );

/** Writes until the socket is blocked. @returns the number of bytes */
export function writeSlices(stream: Stream, bytes: Uint8Array, sliceBytes: number): number {
  let at = 0;
  for (stream.flush(); at < bytes.length && stream.bufferedBytes === 0; stream.flush()) {
    // A view would pin the whole message.
    const slice = bytes.slice(at, at + sliceBytes);
    at += slice.length;
    stream.write(slice);
    loopSteps(slice.length / BYTES_PER_LOOP_STEP);
  }
  if (at < bytes.length) stream.requestDrain?.();
  return at;
}

/** A shared message, bytes for this client alone, or null where `sendWhole` may stop. */
type Item = SharedMessage | Uint8Array | null;

const bytesIn = (item: NonNullable<Item>): Uint8Array =>
  item instanceof Uint8Array ? item : item.bytes;

/** The output of one subscriber that its stream hasn't taken yet. */
export class MessageQueue<Client> {
  readonly client: Client;
  readonly stream: Stream;
  /** The length of that output. */
  bytes = 0;
  private readonly store: SharedMessages<Client>;
  private readonly items = new Queue<Item>();
  /** Short writes that follow the items. */
  private tail: ByteWriter | null = null;
  /** How much of the first item has been sent. */
  private offset = 0;
  private unsharedBytes = 0;
  private bytesSinceStop = 0;
  private grownBytes = 0;

  constructor(client: Client, stream: Stream, store: SharedMessages<Client>) {
    this.client = client;
    this.stream = stream;
    this.store = store;
  }

  /** The memory of the references, which are on the JavaScript heap. */
  get heapBytes(): number {
    return ITEM_BYTES * this.items.length;
  }

  /** The memory that only this client takes. */
  get ownBytes(): number {
    return this.unsharedBytes + this.heapBytes;
  }

  /** Adds bytes for this client alone. They must not change afterwards. */
  add(bytes: Uint8Array): void {
    this.grow(bytes.length);
    this.unsharedBytes += bytes.length;
    if (bytes.length + (this.tail?.length ?? 0) > JOINED_BYTES_MAX) this.endTail();
    if (bytes.length > JOINED_BYTES_MAX) this.items.push(bytes);
    else this.tail = (this.tail ?? new ByteWriter(bytes.length)).raw(bytes);
  }

  /** @param sentBytes how much of the message the stream has got already; the queue is empty then */
  share(message: SharedMessage, sentBytes = 0): void {
    this.grow(message.bytes.length - sentBytes);
    this.offset += sentBytes;
    this.endTail();
    this.store.hold(message);
    this.items.push(message);
  }

  /** Called where the output so far consists of whole replies and deliveries. */
  allowStop(): void {
    if (this.bytesSinceStop < PORTION_BYTES) return;
    this.bytesSinceStop = 0;
    this.endTail();
    this.items.push(null);
  }

  private grow(bytes: number): void {
    if (this.bytes === 0) this.store.queues.add(this);
    this.bytes += bytes;
    this.bytesSinceStop += bytes;
  }

  private endTail(): void {
    if (this.tail !== null) this.items.push(this.tail.view());
    this.tail = null;
  }

  /** Sends to a socket until that is blocked. */
  sendSlices(usualBytes: number, clientsBytesMax: number): void {
    const { items, store, stream } = this;
    stream.flush();
    while (this.bytes > 0 && stream.bufferedBytes === 0) {
      const shareBytes = Math.floor((GROWN_SHARE * clientsBytesMax) / store.queues.size);
      const sliceBytes = Math.max(usualBytes, Math.min(this.grownBytes, shareBytes));
      const slice = new ByteWriter(Math.min(sliceBytes, this.bytes));
      const { length } = slice.bytes;
      while (slice.length < length) {
        if (items.length === 0) this.endTail();
        if (items.peek() === null) items.shift();
        else slice.raw(this.take(length - slice.length));
      }
      stream.write(slice.bytes);
      stream.flush();
      if (stream.bufferedBytes > 0 && stream.writingBytes === 0) this.grownBytes = GROWTH * length;
      loopSteps(length / BYTES_PER_LOOP_STEP);
    }
    if (this.bytes > 0) stream.requestDrain?.();
  }

  /** Sends to a link, up to the next stop. A gateway passes on only whole deliveries, so it would have to
   *  keep any part of one. @returns the number of bytes */
  sendWhole(): number {
    const { bytes: before, items, stream } = this;
    let joined: ByteWriter | null = null;
    this.endTail();
    while (items.length > 0 && items.peek() !== null) {
      const bytes = this.take(Number.POSITIVE_INFINITY);
      if (bytes.length <= JOINED_BYTES_MAX) joined = (joined ?? new ByteWriter()).raw(bytes);
      else {
        if (joined !== null) stream.write(joined.view());
        joined = null;
        stream.write(bytes);
      }
    }
    items.shift();
    if (joined !== null) stream.write(joined.view());
    return before - this.bytes;
  }

  /** Drops all output. */
  clear(): void {
    const { items } = this;
    this.endTail();
    while (this.bytes > 0) {
      if (items.peek() === null) items.shift();
      else this.take(Number.POSITIVE_INFINITY);
    }
  }

  /** Removes up to this many bytes of the first item, which isn't a stop. */
  private take(bytesMax: number): Uint8Array {
    const { items, offset, store } = this;
    const item = items.peek()!;
    const whole = bytesIn(item);
    const part = whole.subarray(offset, Math.min(whole.length, offset + bytesMax));
    this.bytes -= part.length;
    this.offset += part.length;
    if (this.offset < whole.length) return part;
    this.offset = 0;
    items.shift();
    if (item instanceof Uint8Array) this.unsharedBytes -= whole.length;
    else store.release(item);
    if (this.bytes > 0) return part;
    items.clear();
    this.bytesSinceStop = 0;
    store.queues.delete(this);
    return part;
  }
}
