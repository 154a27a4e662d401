import { loopObservers } from '../../base/long-loops.ts';
import { BUSY_HEARTBEAT_MS } from '../../base/shares.ts';
import type { Clock } from '../../platform/clock.ts';

/**
 * Calls `whileBlocked` regularly while long loops (base/long-loops.ts) hold up the event loop.
 * @returns a function that ends the calls
 */
export function watchLongLoops(
  clock: Pick<Clock, 'now'>,
  whileBlocked: (blockedMs: number) => void,
): () => void {
  /** The time of the first report in this pass of the event loop; null if there was none. */
  let sinceMs: number | null = null;
  const observer = () => {
    const nowMs = clock.now();
    if (sinceMs === null) {
      sinceMs = nowMs;
      setImmediate(() => (sinceMs = null));
    } else if (nowMs - sinceMs > BUSY_HEARTBEAT_MS / 2) whileBlocked(nowMs - sinceMs);
  };
  loopObservers.add(observer);
  return () => loopObservers.delete(observer);
}
