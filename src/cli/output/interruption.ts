import { setTimeout as sleep } from 'node:timers/promises';
import type { Io } from './io.ts';

/** Handles Ctrl-C and SIGTERM for a command that may wait forever. */
export class Interruption {
  private readonly controller = new AbortController();
  private wake = () => {};
  /** Stops handling SIGINT and SIGTERM. */
  readonly release: () => void;

  constructor(io: Io) {
    this.release = io.onStop(() => {
      this.controller.abort();
      this.wake();
    });
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Waits for a promise. Only one such wait may be pending. @returns null if interrupted first. */
  async before<T>(promise: Promise<T>): Promise<T | null> {
    if (this.signal.aborted) {
      promise.catch(() => {});
      return null;
    }
    // Promise.race would leak memory here: a promise that never settles keeps the callbacks of every
    // race.
    return await new Promise((resolve, reject) => {
      this.wake = () => resolve(null);
      promise.then(resolve, reject);
    });
  }

  /** Waits for this time, or until interrupted. */
  async pause(ms: number): Promise<void> {
    await sleep(Math.max(0, ms), null, { signal: this.signal }).catch(() => {});
  }
}
