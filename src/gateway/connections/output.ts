import type { Stream } from '../../platform/network.ts';
import { MessageQueue, sliceBytesFor, writeSlices } from '../../protocol/fanout/message-queue.ts';
import { sharedBytesMinOf } from '../../protocol/fanout/shared-messages.ts';
import type { BufferUser, GatewayLedger } from './gateway-ledger.ts';

/** The replies on their way to one client. */
export class Output {
  private readonly stream: Stream;
  /** Whether the stream has closed, so that replies are dropped. Only `discard` changes it. */
  isDiscarded = false;
  /** For how long the client has left the same replies unread, or has had none. */
  private quietMs = 0;
  private lastUnsentBytes = 0;
  private writtenBytes = 0;
  private readonly client: BufferUser;
  private readonly buffers: GatewayLedger;
  /** The output after the stream's, from the first long message that didn't fit there; else null. */
  private queue: MessageQueue<BufferUser> | null = null;
  private isEnding = false;

  constructor(client: BufferUser, stream: Stream, buffers: GatewayLedger) {
    this.client = client;
    this.stream = stream;
    this.buffers = buffers;
  }

  /** The length of the output that waits for the client. */
  get bufferedBytes(): number {
    return this.isDiscarded ? 0 : this.stream.bufferedBytes + (this.queue?.bytes ?? 0);
  }

  /** The part of that whose memory counts among the shared messages. */
  get sharedBytes(): number {
    return this.queue === null ? 0 : this.queue.bytes - this.queue.ownBytes;
  }

  /** The bytes that the operating system hasn't taken yet. */
  get unsentBytes(): number {
    return this.bufferedBytes + (this.stream.writingBytes ?? 0);
  }

  /** A number that changes when the client reads; null if it has read everything. */
  get progress(): number | null {
    if (this.bufferedBytes === 0) return null;
    return this.writtenBytes - this.unsentBytes - (this.stream.kernelBytes ?? 0);
  }

  write(bytes: Uint8Array): void {
    this.writtenBytes += bytes.length;
    if (this.queue === null) this.stream.write(bytes);
    else this.queue.add(bytes);
  }

  /** Writes pub/sub messages. If long ones have to wait, all their subscribers share one copy. */
  deliver(messages: Uint8Array): void {
    const { buffers, queue, sliceBytes, stream } = this;
    const { length } = messages;
    if (
      length < sharedBytesMinOf(buffers.limits) ||
      (queue === null && stream.bufferedBytes + length <= sliceBytes)
    ) {
      this.write(messages);
      return;
    }
    this.writtenBytes += length;
    const sentBytes = queue === null ? writeSlices(stream, messages, sliceBytes) : 0;
    if (sentBytes === length) return;
    this.queue ??= new MessageQueue(this.client, stream, buffers.messages);
    this.queue.share(buffers.messages.find(messages), sentBytes);
  }

  private get sliceBytes(): number {
    const { limits, messages } = this.buffers;
    return sliceBytesFor(messages.queues.size, limits.clientsBytesMax);
  }

  /** Passes queued output to the stream, as far as that takes it. */
  proceed(): void {
    const { queue } = this;
    if (queue === null) return;
    queue.sendSlices(this.sliceBytes, this.buffers.limits.clientsBytesMax);
    if (queue.bytes > 0) return;
    this.queue = null;
    if (this.isEnding) this.stream.end();
  }

  /** Ends the stream after all output. */
  end(): void {
    this.isEnding = true;
    if (this.queue === null) this.stream.end();
  }

  /** Called when the stream has closed. */
  discard(): void {
    this.isDiscarded = true;
    this.queue?.clear();
    this.queue = null;
  }

  /**
   * Called regularly.
   * @param isWatched whether the gateway waits for the client to read, or to close
   * @returns for how long the client has done neither
   */
  measureQuiet(elapsedMs: number, isWatched: boolean): number {
    const unsentBytes = isWatched ? this.unsentBytes : 0;
    this.quietMs = isWatched && unsentBytes === this.lastUnsentBytes ? this.quietMs + elapsedMs : 0;
    this.lastUnsentBytes = unsentBytes;
    return this.quietMs;
  }
}
