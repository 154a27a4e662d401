import type { Database } from '../../../src/api/index.ts';
import { pause } from '../../../src/client/pause.ts';

export const nowOf = (db: Database): number => db['client'].transport.clock.now();

/** Waits for a simulated time. */
export const sleep = (db: Database, ms: number): Promise<void> =>
  pause(db['client'].transport.clock, ms);

export const forever = (): Promise<never> => new Promise(() => {});

export const allKeys = async (db: Database): Promise<string[]> =>
  (await db.call<string[]>('KEYS', '*')).sort();

/** Makes the cluster look as if it were below feature level 8. @returns a function that upgrades it */
export function belowLevel8(db: Database): () => void {
  const caller = db['caller'];
  const ask = caller.ask.bind(caller);
  // To an older build, ATOMIC is an unknown word.
  caller.ask = (args, ...rest) =>
    ask(args.at(-1) === 'ATOMIC' ? args.with(-1, 'UNKNOWN') : args, ...rest);
  return () => {
    caller.ask = ask;
  };
}
