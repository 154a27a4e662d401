import { MessageChannel } from 'node:worker_threads';

/**
 * `setImmediate` for code that runs inside the tests of other programs. Their fake timers replace
 * every timer function, perhaps before this module is loaded, but they leave message ports alone.
 *
 * A message goes there and back, because a port delivers up to a thousand messages in a row: with one
 * port, the program's sockets and timers would have to wait for all of them.
 */
export class LoopTurns {
  private readonly channel = new MessageChannel();
  private readonly waiting: (() => void)[] = [];

  constructor() {
    const { port1, port2 } = this.channel;
    port2.on('message', () => port2.postMessage(null)).unref();
    port1.on('message', () => this.callBack()).unref();
  }

  /** Calls back in a later turn of the event loop, and keeps the process running until then. */
  next(callback: () => void): void {
    if (this.waiting.push(callback) > 1) return;
    this.channel.port1.ref();
    this.channel.port1.postMessage(null);
  }

  /** Runs the waiting callbacks at once. `next` must not be called afterwards. */
  close(): void {
    this.callBack();
    this.channel.port1.close();
    this.channel.port2.close();
  }

  private callBack(): void {
    this.channel.port1.unref();
    for (const callback of this.waiting.splice(0)) callback();
  }
}
