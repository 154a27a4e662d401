import { bytesOf } from '../../../base/bytes.ts';
import { quoteStart } from '../../../host/quoting.ts';
import type { Refusal, Warning } from '../found.ts';

/* What files and servers of Redis have besides the keys of one database. */

const NAME_CHARS_MAX = 100;

/** @param name of the library, as a byte string */
export const refusedFunctions = (name: string): Refusal => ({
  place: `function library ${quoteStart(bytesOf(name), NAME_CHARS_MAX)}`,
  why: 'functions are not supported; use scripts with EVAL',
  refusedKey: null,
});

/**
 * Reports a database that has keys and isn't imported. It stops the import unless the user has chosen
 * one.
 * @param choice how the user can choose this one
 */
export function otherDatabase(
  database: number,
  imported: number,
  isChosen: boolean,
  choice: string,
): Refusal | Warning {
  if (isChosen) return { warning: `database ${database} has keys, which ${choice} imports` };
  const why = `DKVS has one database, and this import takes database ${imported}; ${choice} imports this one`;
  return { place: `database ${database}`, why, refusedKey: null };
}
