import type { Socket } from 'node:net';
import { encodeRequests, type RequestWords } from '../../src/protocol/resp/request-writer.ts';
import { RespCounter } from '../load/resp-counter.ts';

const HEAD_BYTES = 64;

/** A connection that counts replies and their bytes, and fails at an error reply, even a nested one. */
export class Link {
  receivedBytes = 0;
  /** The start of the first reply to the latest commands. */
  head = '';
  private readonly socket: Socket;
  private readonly counter = new RespCounter(() => this.owed--);
  /** Negative if values have arrived before anything waited for them. */
  private owed = 0;
  private waiting: PromiseWithResolvers<void> | null = null;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.receivedBytes += chunk.length;
      if (this.head.length < HEAD_BYTES) this.head += chunk.toString('latin1', 0, HEAD_BYTES);
      this.counter.feed(chunk);
      this.settle();
    });
    // 'close' follows.
    socket.on('error', () => {});
    socket.on('close', () => this.waiting?.reject(new Error('the connection was closed')));
  }

  /** Sends commands in one write, and waits for their replies. */
  ask(commands: readonly RequestWords[]): Promise<void> {
    this.head = '';
    this.socket.write(encodeRequests(commands));
    return this.receive(commands.length);
  }

  /** Waits for further values, such as a subscriber's messages. */
  receive(count: number): Promise<void> {
    this.owed += count;
    const waiting = Promise.withResolvers<void>();
    this.waiting = waiting;
    this.settle();
    return waiting.promise;
  }

  close(): void {
    this.waiting = null;
    this.socket.destroy();
  }

  private settle(): void {
    if (this.owed > 0) return;
    if (this.counter.firstError === '') this.waiting?.resolve();
    else this.waiting?.reject(new Error(this.counter.firstError));
  }
}
