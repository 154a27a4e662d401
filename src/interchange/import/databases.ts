import { DATABASES } from '../../base/limits.ts';
import type { Findings, Found, Refusal, Warning } from './found.ts';

/** Which databases of a source an import takes, and where it puts them. */
export interface DatabaseChoice {
  /** The one database to take. Null if the user has named none: then all are taken, or with `into` the
   *  only one that has keys. */
  readonly from: number | null;
  /** Where that database goes; null if databases keep their numbers. */
  readonly into: number | null;
}

export function inDatabase(found: Found, database: number): Found {
  if ('warning' in found) return found;
  if ('why' in found) return { ...found, database };
  return (found.key.database ?? 0) === database
    ? found
    : { ...found, key: { ...found.key, database } };
}

/** Whether the keys of a database that is taken have a place in DKVS. */
export const hasPlace = (database: number, { into }: DatabaseChoice): boolean =>
  (into ?? database) < DATABASES;

/**
 * Reports a database that has keys but isn't imported. That stops the import, unless the user has chosen
 * another one.
 * @param taken the one database that is imported; null if all are
 */
export function otherDatabase(
  database: number,
  taken: number | null,
  isChosen: boolean,
): Refusal | Warning {
  const refusal = (why: string) => ({ place: `database ${database}`, why, refusedKey: null });
  if (taken === null || taken === database) {
    return refusal(
      `DKVS has databases 0 to ${DATABASES - 1}; --db ${database} --database NUMBER imports this one`,
    );
  }
  if (isChosen) return { warning: `database ${database} has keys, which --db ${database} imports` };
  return refusal(
    `it has keys, but this import takes one database; choose one with --db, as in --db ${taken}, or name no database to import all`,
  );
}

/** Takes the chosen databases of a file, and reports the others. */
export async function* chosenOf(all: Findings, choice: DatabaseChoice): Findings {
  const { from, into } = choice;
  const seen = new Set<number>();
  let taken = from;
  const chosen = (found: Found): Found | null => {
    const database = databaseIn(found);
    if (database === undefined) return found;
    const isNew = !seen.has(database);
    seen.add(database);
    if (into !== null) taken ??= database;
    if (database === (taken ?? database) && hasPlace(database, choice))
      return inDatabase(found, into ?? database);
    return isNew ? otherDatabase(database, taken, from !== null) : null;
  };
  for await (const batch of all) yield batch.map(chosen).filter((found) => found !== null);
  if (from !== null && !seen.has(from)) yield [{ warning: `database ${from} has no keys` }];
}

/** The keys of an export go back into their databases, unless the user names a source and a target.
 *  The target alone moves no key, because it may come from a URL or a variable. */
export async function* chosenOfExport(all: Findings, { from, into }: DatabaseChoice): Findings {
  if (from !== null) return yield* chosenOf(all, { from, into });
  if (into === null) return yield* all;
  const others = new Set<number>();
  let hasOwn = false;
  const isTaken = (found: Found): boolean => {
    const database = databaseIn(found);
    hasOwn ||= database === into;
    if (database === undefined || database === into) return true;
    others.add(database);
    return false;
  };
  for await (const batch of all) yield batch.filter(isTaken);
  for (const database of others) {
    const place = `database ${database}`;
    const why = `this import takes only database ${into}; --db ${database} would put these keys there`;
    yield [hasOwn ? { warning: `${place}: ${why}` } : { place, why, refusedKey: null }];
  }
}

const databaseIn = (found: Found): number | undefined =>
  'key' in found ? (found.key.database ?? 0) : (found as Refusal).database;
