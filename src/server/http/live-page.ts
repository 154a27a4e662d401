import type { ServerResponse } from 'node:http';

/** The interval of keep-alive messages on an idle connection. */
const ALIVE_MS = 10_000;

/**
 * The event stream to one open live page. A slow reader skips states, and gets the newest one next.
 */
export class LivePage {
  private readonly response: ServerResponse;
  private readonly timer: NodeJS.Timeout;
  private isFull = false;
  /** The newest state, to be sent once the page has read the buffered data; null if none is waiting. */
  private waiting: string | null = null;

  constructor(response: ServerResponse) {
    this.response = response;
    response.writeHead(200, { 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' });
    response.flushHeaders();
    response.on('drain', () => {
      this.isFull = false;
      const { waiting } = this;
      this.waiting = null;
      if (waiting !== null) this.send(waiting);
    });
    this.timer = setInterval(() => this.isFull || response.write(':\n\n'), ALIVE_MS).unref();
    response.once('close', () => clearInterval(this.timer));
  }

  /** Ends the connection. The page then connects again. */
  close(): void {
    this.response.destroy();
  }

  /**
   * Sends a state to the page.
   * @param data must not contain line ends
   */
  send(data: string): void {
    if (this.isFull) this.waiting = data;
    else this.isFull = !this.response.write(`data: ${data}\n\n`);
  }
}
