import type { Client } from '../client.ts';

/** How often an update or a transaction is tried while other clients change its keys. */
export const RETRIES_MAX = 100;
const PAUSE_MAX_MS = 100;

/** A random time that grows with each try, so that one of many clients wins each time. */
export function retryPauseMs({ transport }: Client, tries: number): number {
  return Math.min(PAUSE_MAX_MS, 2 ** Math.min(tries, 10)) * transport.random();
}
