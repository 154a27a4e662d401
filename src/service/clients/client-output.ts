import type { Reply } from '../../base/reply.ts';
import type { Stream } from '../../platform/network.ts';
import { RESULT_MARK } from '../../protocol/cluster-error.ts';
import { RespWriter } from '../../protocol/resp/reply-writer.ts';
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

  constructor(stream: Stream, stats: ClientStats) {
    this.stream = stream;
    this.stats = stats;
  }

  get unsentBytes(): number {
    return this.writer.length + this.stream.bufferedBytes;
  }

  /** A number that changes when the client reads some of its unread replies. */
  get progress(): number {
    return this.sentBytes - this.stream.bufferedBytes - (this.stream.writingBytes ?? 0);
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

  /** Hands all buffered output to the network. */
  send(): void {
    while (this.writer.length > 0) {
      const bytes = this.writer.take();
      this.sentBytes += bytes.length;
      this.stats.outputBytes += bytes.length;
      this.stream.write(bytes);
    }
  }

  discard(): void {
    while (this.writer.length > 0) this.writer.take();
  }
}
