import type { Database } from '../../../src/api/index.ts';
import { ReplyError } from '../../../src/client/errors.ts';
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
  const command = caller.command.bind(caller);
  caller.command = (args, options) =>
    args.at(-1) === 'ATOMIC'
      ? Promise.reject(new ReplyError('ERR ATOMIC needs feature level 8: upgrade n2'))
      : command(args, options);
  return () => {
    caller.command = command;
  };
}
