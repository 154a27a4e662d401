import { spawnSync } from 'node:child_process';

/**
 * Records the count so far. Cachegrind writes its counts only when a process ends, and a forked process
 * inherits them. So this starts a child, which ends at once because its program doesn't exist.
 */
export function markCount(): void {
  // Otherwise a count would depend on whether a collection falls just before or after a mark. It takes
  // two, because V8 copies a surviving object twice.
  globalThis.gc?.({ type: 'minor' });
  globalThis.gc?.({ type: 'minor' });
  spawnSync('/dev/null/mark', { stdio: 'ignore' });
}
