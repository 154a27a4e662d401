import type { Database } from '../../../src/api/index.ts';
import { pause } from '../../../src/client/pause.ts';

export const nowOf = (db: Database): number => db['client'].transport.clock.now();

/** Waits for a simulated time. */
export const sleep = (db: Database, ms: number): Promise<void> =>
  pause(db['client'].transport.clock, ms);

export const forever = (): Promise<never> => new Promise(() => {});

export const allKeys = async (db: Database): Promise<string[]> =>
  (await db.call<string[]>('KEYS', '*')).sort();
