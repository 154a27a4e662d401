import { bytesOf } from '../../../base/bytes.ts';
import { quoteStart } from '../../../host/quoting.ts';
import type { Refusal, Warning } from '../found.ts';

/* Reports what an import from Redis leaves behind: functions, and the keys of other databases. */

const NAME_CHARS_MAX = 100;

/**
 * Reports a library of Redis functions as unsupported.
 * @param name the library's name, as a byte string
 */
export const refusedFunctions = (name: string): Refusal => ({
  place: `function library ${quoteStart(bytesOf(name), NAME_CHARS_MAX)}`,
  why: 'functions are not supported; use scripts with EVAL',
  refusedKey: null,
});

/**
 * Reports a database that has keys but isn't imported. That stops the import, unless the user has chosen
 * a database explicitly.
 * @param choice the option or address with which the user can import this database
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
