import type { Socket } from 'node:net';
import { Queue } from '../../src/base/queue.ts';
import { CallCounter } from './etcd/call-counter.ts';
import type { LoadOrder } from './load.ts';
import { openSocket } from './open-socket.ts';
import { RespCounter } from './resp-counter.ts';

export interface LoadSocketEvents {
  /** Called for each reply, with the `dueMs` that `send` got for its command. */
  onReply(dueMs: number, isError: boolean): void;
  onIdle(socket: LoadSocket): void;
  onFailure(reason: string): void;
}

/** One connection of a load, with its unanswered commands in order. */
export class LoadSocket {
  private readonly socket: Socket;
  private readonly due: Queue<number> = new Queue();
  private readonly replies: RespCounter | CallCounter;
  private isClosed = false;

  private constructor(socket: Socket, events: LoadSocketEvents, order: LoadOrder) {
    this.socket = socket;
    // WAIT has a reply of its own.
    const repliesEach = order.replicas === 0 ? 1 : 2;
    let replies = 0;
    let hasFailed = false;
    const onReply = (isError: boolean) => {
      hasFailed ||= isError;
      if (++replies < repliesEach) return;
      events.onReply(this.due.shift()!, hasFailed);
      replies = 0;
      hasFailed = false;
    };
    this.replies =
      order.protocol === 'resp'
        ? new RespCounter(onReply)
        : new CallCounter(onReply, (bytes) => socket.write(bytes));
    socket.on('data', (chunk: Buffer) => {
      const hasWaited = this.due.length > 0;
      this.replies.feed(chunk);
      // HTTP/2 also has frames that answer nothing.
      if (hasWaited && this.due.length === 0) events.onIdle(this);
    });
    const failed = (reason: string) => {
      if (!this.isClosed) events.onFailure(reason);
    };
    socket.on('error', (error) => failed(error.message));
    socket.on('close', () => failed('the server closed the connection'));
  }

  static async open(order: LoadOrder, events: LoadSocketEvents): Promise<LoadSocket> {
    const { port, access, firstCommand, protocol } = order;
    const socket = await openSocket(port, access, firstCommand, protocol === 'etcd' ? ['h2'] : []);
    return new LoadSocket(socket, events, order);
  }

  get firstError(): string {
    return this.replies.firstError;
  }

  /** When each unanswered command was due. */
  get unanswered(): readonly number[] {
    return Array.from({ length: this.due.length }, (_, i) => this.due.at(i));
  }

  /**
   * @param commands one for each element of `dueMs`. The caller must not use the bytes later.
   */
  send(commands: Uint8Array, dueMs: readonly number[]): void {
    for (const due of dueMs) this.due.push(due);
    const { replies } = this;
    this.socket.write(replies instanceof CallCounter ? replies.begin(commands) : commands);
  }

  close(): void {
    this.isClosed = true;
    this.socket.destroy();
  }
}
