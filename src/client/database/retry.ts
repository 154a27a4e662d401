import type { Clock } from '../../platform/clock.ts';
import type { Client } from '../client.ts';
import type { CancelSignal } from '../transport.ts';

/** How often an update or a transaction is tried while other clients change its keys. */
export const RETRIES_MAX = 100;
const PAUSE_MAX_MS = 100;

/** Waits for a random time that grows with each try, so that one of many clients wins each time. */
export function pauseBeforeRetry({ transport }: Client, tries: number): Promise<void> {
  const longestMs = Math.min(PAUSE_MAX_MS, 2 ** Math.min(tries, 10));
  return pause(transport.clock, longestMs * transport.random());
}

/** Sleeps for this many ms. @param signal ends the pause early, without an error */
export function pause(clock: Clock, ms: number, signal?: CancelSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.timer(clock.now() + ms, end);
    signal?.addEventListener('abort', end);
  });
}
