import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { OutputLost } from '../../nodejs/exit.ts';

/**
 * Writes to a stream and keeps track of failures. After the first failure it writes nothing more,
 * because a later write could succeed when the disk has room again, and leave a gap.
 */
export class CheckedStream {
  /** The first failure; null while there is none. */
  failure: NodeJS.ErrnoException | null = null;
  private readonly stream: Writable;
  private readonly isBestEffort: boolean;
  private pendingWrites = 0;
  private waiting: (() => void)[] = [];

  /** @param isBestEffort whether to ignore failures and try every write. */
  constructor(stream: Writable, { isBestEffort = false } = {}) {
    this.stream = stream;
    this.isBestEffort = isBestEffort;
    // Without a listener, an error of the stream would crash the process.
    stream.on('error', (error) => this.failed(error));
  }

  get isSettled(): boolean {
    return this.pendingWrites === 0;
  }

  /** Whether the reader has closed its end, as `head` does after a few lines. */
  get isReaderGone(): boolean {
    const code = this.failure?.code;
    // A socket reports ECONNRESET if its reader has left data unread.
    return code === 'EPIPE' || code === 'ECONNRESET';
  }

  /** Writes data, which must not change until it has been written. */
  write(data: string | Uint8Array): void {
    if (this.failure !== null) return;
    this.pendingWrites++;
    this.stream.write(data, (error) => {
      this.pendingWrites--;
      if (error !== null && error !== undefined) this.failed(error);
      if (this.isSettled) for (const wake of this.waiting.splice(0)) wake();
    });
  }

  /** Resolves when every write has succeeded or failed. */
  async settled(): Promise<void> {
    if (this.isSettled) return;
    await new Promise<void>((resolve) => this.waiting.push(resolve));
  }

  /** Resolves when everything is written. @throws OutputLost */
  async flushed(): Promise<void> {
    await this.settled();
    if (this.failure !== null) throw new OutputLost();
  }

  private failed(error: NodeJS.ErrnoException): void {
    if (!this.isBestEffort) this.failure ??= error;
  }
}

/**
 * The descriptor of a standard stream that is a file or a device; null for a terminal or a pipe.
 */
export function fileOf(stream: Writable): number | null {
  return stream instanceof Socket || !('fd' in stream) ? null : Number(stream.fd);
}

/**
 * An implementation of `_write` for files. When a disk fills up, the system writes only a part of
 * the data, which Node's own implementation takes for success.
 */
export function writeWhole(descriptor: number): NonNullable<Writable['_write']> {
  return (chunk: Uint8Array, _encoding, done) => {
    try {
      for (let at = 0; at < chunk.length;) {
        const written = writeSync(descriptor, chunk, at, chunk.length - at);
        if (written === 0) throw new Error('nothing was written');
        at += written;
      }
    } catch (error) {
      done(error as Error);
      return;
    }
    done();
  };
}
