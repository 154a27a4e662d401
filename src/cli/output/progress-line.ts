import type { Io } from './io.ts';

interface Intervals {
  readonly terminalMs?: number;
  /** How often to print a line if standard error isn't a terminal. Without this, no progress is printed
   *  there. */
  readonly plainMs?: number;
}

/**
 * A line on standard error that says how far a command is. On a terminal it is rewritten in place.
 */
export class ProgressLine {
  private readonly io: Io;
  private readonly intervalMs: number;
  private shownMs = performance.now();
  private isShown = false;

  constructor(io: Io, { terminalMs = 200, plainMs = Number.POSITIVE_INFINITY }: Intervals = {}) {
    this.io = io;
    this.intervalMs = io.stderr.isTty ? terminalMs : plainMs;
  }

  /** Shows the text, unless the last one was shown a moment ago. */
  show(text: string): void {
    const nowMs = performance.now();
    if (nowMs - this.shownMs < this.intervalMs) return;
    this.shownMs = nowMs;
    this.isShown = this.io.stderr.isTty;
    this.io.stderr.write(this.isShown ? `\r\x1b[K${text}` : `${text}\n`);
  }

  clear(): void {
    if (this.isShown) this.io.stderr.write('\r\x1b[K');
    this.isShown = false;
  }
}
