import type { Clock } from '../platform/clock.ts';
import type { CancelSignal } from './transport.ts';

/** Sleeps for this many ms. @param signal ends the pause early, without an error */
export function pause(
  clock: Pick<Clock, 'now' | 'timer'>,
  ms: number,
  signal?: CancelSignal,
): Promise<void> {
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
