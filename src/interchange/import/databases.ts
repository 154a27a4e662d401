import { DATABASES } from '../../base/limits.ts';
import type { Found, Refusal, Warning } from './found.ts';

/** Which databases of a source an import takes, and where it puts them. */
export interface DatabaseChoice {
  /** With `all`, each keeps its number. Null: the user has named none. */
  readonly from: number | 'all' | null;
  /** Where a single database goes; null if the user has named none, which means 0. */
  readonly into: number | null;
}

export function inDatabase(found: Found, database: number): Found {
  if ('warning' in found) return found;
  if ('why' in found) return { ...found, database };
  return (found.key.database ?? 0) === database
    ? found
    : { ...found, key: { ...found.key, database } };
}

/**
 * Reports a database that has keys but isn't imported. That stops the import, unless the user has chosen
 * another one.
 * @param choice the option or address with which the user can import this database
 */
export function otherDatabase(
  database: number,
  imported: number | 'all',
  isChosen: boolean,
  choice: string,
): Refusal | Warning {
  const refusal = (why: string) => ({ place: `database ${database}`, why, refusedKey: null });
  if (imported === 'all')
    return refusal(
      `DKVS has databases 0 to ${DATABASES - 1}; ${choice} imports this one into --database`,
    );
  if (isChosen) return { warning: `database ${database} has keys, which ${choice} imports` };
  return refusal(
    `this import takes database ${imported}; ${choice} imports this one, and --all-databases each`,
  );
}

/** Warns if the keys of a database go into database 0 only because the user has named no target. */
export function* renumbering(
  database: number,
  { from, into }: DatabaseChoice,
): Generator<Warning, void> {
  if (database === 0 || from === 'all' || into !== null) return;
  const flag = from === null ? '--all-databases' : `--database ${database}`;
  const advice =
    database < DATABASES
      ? `to keep the number, pass ${flag}`
      : `DKVS has databases 0 to ${DATABASES - 1}, and --database chooses one`;
  yield {
    warning: `the keys of database ${database} go into database 0, so a program at /${database} won't find them; ${advice}`,
  };
}

/** Takes the chosen databases of a file, by default the first with keys, and reports the others. */
export async function* chosenOf(
  all: AsyncGenerator<Found, void>,
  { from, into }: DatabaseChoice,
): AsyncGenerator<Found, void> {
  const seen = new Set<number>();
  let wanted = from;
  for await (const found of all) {
    const database = databaseIn(found);
    if (database === undefined) {
      yield found;
      continue;
    }
    wanted ??= database;
    if (database === wanted && !seen.has(database)) yield* renumbering(database, { from, into });
    if (wanted === 'all' && database < DATABASES) yield found;
    else if (database === wanted) yield inDatabase(found, into ?? 0);
    else if (!seen.has(database))
      yield otherDatabase(database, wanted, from !== null, `--db ${database}`);
    seen.add(database);
  }
  if (typeof from === 'number' && !seen.has(from))
    yield { warning: `database ${from} has no keys` };
}

/** The keys of an export go back into their databases, unless the user names a source and a target.
 *  The target alone moves no key, because it may come from a URL or a variable. */
export async function* chosenOfExport(
  all: AsyncGenerator<Found, void>,
  { from, into }: DatabaseChoice,
): AsyncGenerator<Found, void> {
  if (from !== null)
    return yield* chosenOf(all, { from, into: into ?? (from === 'all' ? null : from) });
  if (into === null) return yield* all;
  const others = new Set<number>();
  let hasOwn = false;
  for await (const found of all) {
    const database = databaseIn(found);
    hasOwn ||= database === into;
    if (database === undefined || database === into) yield found;
    else others.add(database);
  }
  for (const database of others) {
    const place = `database ${database}`;
    const why = `this import takes only database ${into}; --db ${database} would put these keys there`;
    yield hasOwn ? { warning: `${place}: ${why}` } : { place, why, refusedKey: null };
  }
}

const databaseIn = (found: Found): number | undefined =>
  'key' in found ? (found.key.database ?? 0) : (found as Refusal).database;
