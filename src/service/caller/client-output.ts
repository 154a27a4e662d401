import type { Reply } from '../../base/replies/reply.ts';
import type { Stream } from '../../platform/network.ts';
import { RESULT_MARK } from '../../protocol/cluster-error.ts';
import type { MessageQueue } from '../../protocol/fanout/message-queue.ts';
import { RespWriter } from '../../protocol/resp/reply-writer.ts';
import type { Fanout, Receiver } from '../messages/fanout.ts';
import type { ClientStats } from './client.ts';

/** What one connection sends: replies, and the messages of its subscriptions between them. */
export class ClientOutput {
  /** The number of replies to skip; Infinity skips all until CLIENT REPLY ON. Pub/sub messages are always
   *  written. */
  repliesToSkip = 0;
  /** Whether a command's own errors are marked as results (protocol/cluster-error.ts). The client asks
   *  for that with CLIENT CAPA results. */
  marksResults = false;
  /** The bytes handed to the network since the connection opened. */
  sentBytes = 0;
  readonly writer = new RespWriter();
  private readonly stream: Stream;
  private readonly stats: ClientStats;
  private readonly client: Receiver;
  private readonly fanout: Fanout;
  /** The output between the stream's and the writer's; null if the client has never shared a message. */
  private queue: MessageQueue<Receiver> | null = null;
  /** The network has taken at least this much of `sentBytes`. */
  private takenBytes = 0;

  constructor(client: Receiver, stream: Stream, stats: ClientStats, fanout: Fanout) {
    this.client = client;
    this.fanout = fanout;
    this.stream = stream;
    this.stats = stats;
  }

  get unsentBytes(): number {
    return this.writer.length + this.queuedBytes + this.stream.bufferedBytes;
  }

  /** Whether `unsentBytes` is above this. It rarely has to ask the stream, which is slow. */
  exceeds(bytes: number): boolean {
    const writtenBytes = this.sentBytes + this.writer.length;
    if (writtenBytes - this.takenBytes <= bytes) return false;
    const { unsentBytes } = this;
    this.takenBytes = writtenBytes - unsentBytes;
    return unsentBytes > bytes;
  }

  /** The memory of the unsent bytes, without the messages that other clients share. */
  get ownBytes(): number {
    return this.writer.length + (this.queue?.ownBytes ?? 0) + this.stream.bufferedBytes;
  }

  get heapBytes(): number {
    return this.queue?.heapBytes ?? 0;
  }

  get queuedBytes(): number {
    return this.queue?.bytes ?? 0;
  }

  /** Whether output waits for the node, and not for the client. */
  get awaitsTurn(): boolean {
    return this.queuedBytes > 0 && this.stream.bufferedBytes === 0;
  }

  /** A number that changes when the client reads some of its unread replies. */
  get progress(): number {
    const { queuedBytes, sentBytes, stream } = this;
    const { bufferedBytes, writingBytes = 0 } = stream;
    const kernelBytes = bufferedBytes === 0 ? 0 : (stream.kernelBytes ?? 0);
    return sentBytes - queuedBytes - bufferedBytes - writingBytes - kernelBytes;
  }

  /**
   * Writes a reply.
   * @returns how many bytes were written
   */
  write(reply: Reply): number {
    const isSkipped = this.repliesToSkip > 0;
    if (isSkipped) this.repliesToSkip--;
    const before = this.writer.length;
    if (isSkipped) this.writePushes(reply);
    else {
      if (reply.kind === 'error' && reply.isResult && this.marksResults) {
        this.writer.writeEncoded(RESULT_MARK);
      }
      this.writer.write(reply);
    }
    return this.writer.length - before;
  }

  /** As in Redis, the confirmations of subscriptions are never skipped, even in the reply to EXEC. */
  private writePushes(skipped: Reply): void {
    for (const reply of skipped.kind === 'array' ? skipped.items : [skipped])
      if (reply.kind === 'push') this.writer.write(reply);
  }

  /** Writes encoded messages. @returns `unsentBytes` */
  deliver(messages: Uint8Array): number {
    const { fanout, queuedBytes, stream, writer } = this;
    const { bufferedBytes } = stream;
    const unsentBytes = writer.length + queuedBytes + bufferedBytes + messages.length;
    const shared = fanout.share(messages, stream, queuedBytes > 0, bufferedBytes);
    if (shared === null) writer.writeEncoded(messages);
    else {
      const queue = (this.queue ??= fanout.newQueue(this.client, stream));
      while (writer.length > 0) queue.add(this.counted(writer.take()));
      queue.share(shared);
      this.counted(messages);
    }
    return unsentBytes;
  }

  /** Hands all buffered output to the network, or to the queue if that has earlier output. */
  send(): void {
    const { queue, stream, writer } = this;
    if (queue === null || queue.bytes === 0) {
      while (writer.length > 0) stream.write(this.counted(writer.take()));
      return;
    }
    while (writer.length > 0) queue.add(this.counted(writer.take()));
    queue.allowStop();
    this.fanout.send(queue);
  }

  /** Hands the whole queue to the stream. */
  sendQueue(): void {
    while (this.queuedBytes > 0) this.queue!.sendWhole();
  }

  private counted(bytes: Uint8Array): Uint8Array {
    this.sentBytes += bytes.length;
    this.stats.outputBytes += bytes.length;
    return bytes;
  }

  /** Drops the output that the stream hasn't got. */
  discard(): void {
    if (this.queue !== null) this.fanout.drop(this.queue);
    while (this.writer.length > 0) this.writer.take();
  }
}
