import fs from 'node:fs';
import { isatty } from 'node:tty';

/**
 * The size of the queue for output that can't be written yet. When it is full, output is dropped.
 */
const QUEUE_BYTES_MAX = 256 * 1024;
/**
 * The time until a failed write is retried. A full pipe usually empties soon; other causes last
 * longer.
 */
const RETRY_FULL_PIPE_MS = 50;
const RETRY_MS = 1000;
/** How long an exiting process waits for a slow reader. */
const FINISH_MS = 500;
const FINISH_RETRY_MS = 5;

/** Called when an output works again after `count` writes were dropped. */
export type LossReporter = (count: number, reason: string) => void;

/**
 * Standard output or standard error of a process that must keep running if its output fails: a file
 * on a full disk, a pipe whose reader is stopped or gone, a paused terminal. A write never blocks
 * or throws. Data that can't be written yet is queued. When the queue is full, whole writes are
 * dropped and counted.
 */
export class LongRunningOutput {
  private readonly reportLoss: LossReporter;
  private readonly queue: Buffer[] = [];
  private queuedBytes = 0;
  private dropped = 0;
  /** Why the last attempt to write has failed. */
  private reason = '';
  private retry: NodeJS.Timeout | null = null;
  private fd: number;
  /** The path of a regular file when the process started; null for any other output. */
  private readonly path: string | null;

  constructor(fd: number, reportLoss: LossReporter) {
    this.reportLoss = reportLoss;
    this.path = pathOfFile(fd);
    this.fd = this.path === null ? openWithoutBlocking(fd) : fd;
  }

  /** Writes all of `data`, now or later, or drops all of it. */
  write(data: string | Uint8Array): void {
    // The data is copied, because the caller may reuse its buffer.
    const bytes = Buffer.from(data as Uint8Array);
    if (bytes.length === 0) return;
    // After the first dropped write, all are dropped until the queue is empty, so that there is
    // only one gap.
    const isFull = this.queuedBytes > 0 && this.queuedBytes + bytes.length > QUEUE_BYTES_MAX;
    if (this.dropped > 0 || isFull) {
      this.dropped++;
      return;
    }
    this.queue.push(bytes);
    this.queuedBytes += bytes.length;
    if (this.retry === null) this.flush();
  }

  /**
   * Writes the rest of the queue at the end of the process, and waits briefly for a slow reader.
   */
  finish(): void {
    const deadlineMs = performance.now() + FINISH_MS;
    const pause = new Int32Array(new SharedArrayBuffer(4));
    while (this.writeQueue() === 'EAGAIN' && performance.now() < deadlineMs) {
      Atomics.wait(pause, 0, 0, FINISH_RETRY_MS);
    }
  }

  /** If the log file was moved, continues in a new file at the old path. */
  reopen(): void {
    if (this.path === null) return;
    try {
      const fd = fs.openSync(this.path, 'a');
      const isMoved = fs.fstatSync(fd).ino !== fs.fstatSync(this.fd).ino;
      const unused = isMoved ? this.fd : fd;
      if (isMoved) this.fd = fd;
      if (unused > 2) fs.closeSync(unused);
    } catch {
      // If the new file can't be opened, the output continues in the old one.
    }
  }

  private flush(): void {
    const error = this.writeQueue();
    if (error !== null) {
      this.reason = error;
      this.retry = setTimeout(
        () => {
          this.retry = null;
          this.flush();
        },
        error === 'EAGAIN' ? RETRY_FULL_PIPE_MS : RETRY_MS,
      ).unref();
    } else if (this.dropped > 0) {
      const count = this.dropped;
      this.dropped = 0;
      this.reportLoss(count, reasons[this.reason] ?? this.reason);
    }
  }

  /**
   * Writes as much of the queue as possible.
   * @returns null if it is empty now, otherwise the error code.
   */
  private writeQueue(): string | null {
    try {
      for (let next = this.queue[0]; next !== undefined; next = this.queue[0]) {
        const written = fs.writeSync(this.fd, next);
        if (written === 0) return 'no progress';
        this.queuedBytes -= written;
        if (written < next.length) this.queue[0] = next.subarray(written);
        else this.queue.shift();
      }
      return null;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? 'unknown error';
    }
  }
}

const reasons: Readonly<Record<string, string>> = {
  EAGAIN: "the reader didn't keep up",
  EPIPE: 'the reader was gone',
  ENOSPC: 'the disk was full',
  EDQUOT: 'the disk quota was used up',
  EIO: 'the terminal was gone, or the disk failed',
};

function pathOfFile(fd: number): string | null {
  try {
    return fs.fstatSync(fd).isFile() ? fs.readlinkSync(`/proc/self/fd/${fd}`) : null;
  } catch {
    return null;
  }
}

/**
 * Opens a pipe or a terminal again with O_NONBLOCK, so that a write fails instead of waiting when
 * it is full. Setting the flag on the existing descriptor isn't enough, because other processes
 * share it and may change it. A socket, or a pipe of another user, can't be opened again. Then the
 * original descriptor is used, on which Node has set O_NONBLOCK when it created `process.stdout`.
 */
function openWithoutBlocking(fd: number): number {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = fs.constants;
  // After `su`, the terminal belongs to another user, but it can still be opened as /dev/tty.
  const names = [`/proc/self/fd/${fd}`, ...(isatty(fd) ? ['/dev/tty'] : [])];
  for (const name of names) {
    try {
      return fs.openSync(name, O_WRONLY | O_NONBLOCK | O_NOCTTY);
    } catch {}
  }
  return fd;
}
