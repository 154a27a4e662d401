import { writevSync } from 'node:fs';
import type { Socket } from 'node:net';
import { realTimers } from '../time/real-timers.ts';

/** The pause before the kernel is asked again. It doubles while the kernel takes nothing. */
const RETRY_MS_MIN = 1;
const RETRY_MS_MAX = 16;

type Done = (error?: Error | null) => void;

const descriptorOf = (tcp: Socket): number =>
  (tcp as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;

/**
 * Lets a blocked thread continue a long write.
 *
 * If the kernel takes only a part of a write, libuv keeps the rest until the event loop runs, and with it
 * all later bytes. During a long command, the other side would hear nothing, not even heartbeats. This
 * class takes libuv's place below the socket's stream, and keeps the rest where `proceed` can send it.
 * The stream's length, drain and end work as before.
 *
 * Node.js doesn't report when a descriptor has room, so a timer tries again. That suits the few
 * connections that have a window of their own, not those of all clients.
 */
export class SendQueue {
  private readonly tcp: Socket;
  private readonly writeByLibuv: NonNullable<Socket['_writev']>;
  /** The unsent part of the stream's current write, and its callback. The stream begins no other write
   *  before that is called. */
  private rest: Uint8Array[] = [];
  private done: Done | null = null;
  private timer: NodeJS.Timeout | null = null;
  private retryMs = RETRY_MS_MIN;

  /** @returns null if the socket has no descriptor, as on Windows */
  static below(tcp: Socket): SendQueue | null {
    return descriptorOf(tcp) < 0 ? null : new SendQueue(tcp);
  }

  private constructor(tcp: Socket) {
    this.tcp = tcp;
    this.writeByLibuv = tcp._writev!.bind(tcp);
    tcp._write = (chunk, _encoding, done) => this.begin([chunk], done);
    tcp._writev = (writes, done) =>
      this.begin(
        writes.map(({ chunk }) => chunk),
        done,
      );
  }

  /** Sends as much as the kernel takes. If that completes a write, the stream begins its next one, and
   *  may emit `drain`. */
  proceed(): void {
    const { done } = this;
    if (done === null) return;
    const isUsable = this.sendRest();
    if (isUsable && this.rest.length > 0) {
      this.timer ??= realTimers().setTimeout(this.retry, this.retryMs).unref();
      return;
    }
    const { rest } = this;
    this.rest = [];
    this.done = null;
    if (isUsable) done();
    // The socket's own write reports the failure in the usual way.
    else
      this.writeByLibuv(
        rest.map((chunk) => ({ chunk, encoding: 'buffer' as BufferEncoding })),
        done,
      );
  }

  private begin(chunks: Uint8Array[], done: Done): void {
    this.rest = chunks.filter(({ length }) => length > 0);
    this.done = done;
    this.proceed();
  }

  private readonly retry = (): void => {
    this.timer = null;
    this.retryMs = Math.min(2 * this.retryMs, RETRY_MS_MAX);
    this.proceed();
  };

  /** @returns false if the connection has failed or is closed */
  private sendRest(): boolean {
    const { rest } = this;
    const descriptor = descriptorOf(this.tcp);
    if (descriptor < 0) return false;
    if (rest.length === 0) return true;
    let sentBytes: number;
    try {
      sentBytes = writevSync(descriptor, rest);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'EAGAIN';
    }
    this.retryMs = RETRY_MS_MIN;
    let whole = 0;
    while (whole < rest.length && rest[whole]!.length <= sentBytes)
      sentBytes -= rest[whole++]!.length;
    rest.splice(0, whole);
    if (sentBytes > 0) rest[0] = rest[0]!.subarray(sentBytes);
    return true;
  }
}
