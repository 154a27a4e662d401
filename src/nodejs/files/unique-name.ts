import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';

/**
 * A name for the holder of a lock, from which an operator can tell the process. No two calls return
 * the same.
 */
export const uniqueName = (): string =>
  `${hostname()}:${process.pid}:${randomBytes(8).toString('hex')}`;
