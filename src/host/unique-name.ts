import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';

/** Names this process, for people who look at a lock. No two calls return the same. */
export const uniqueName = (): string =>
  `${hostname()}:${process.pid}:${randomBytes(8).toString('hex')}`;
