import { utf8Decode } from '../../base/bytes/utf8.ts';
import { counted } from '../../base/texts.ts';
import { queueOfKey } from '../../client/jobs/queue-layout.ts';
import {
  type Findings,
  type FoundKey,
  placeOf,
  type Refusal,
} from '../../interchange/import/found.ts';
import {
  type ImportCounts,
  Importer,
  type ImportOptions,
  type Target,
} from '../../interchange/import/importer.ts';
import { OpenCollections } from '../../interchange/import/open-collections.ts';
import { whyTooLong } from '../../interchange/import/size-limits.ts';
import type { ExportedKey } from '../../interchange/json-lines.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { quote } from '../../nodejs/quoting.ts';
import { asCliError } from '../output/client-errors.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';

const JOBS_NOT_IMPORTED =
  'warning: no job of that queue was imported; to bring back deleted jobs, see docs/operating/undo.md';

interface OpenDatabase {
  readonly collections: OpenCollections;
  readonly importer: Importer;
}

/** Imports all keys of a source, each into the target for its database. @throws CliError */
export async function runImport(
  found: Findings,
  targetOf: (database: number) => Target,
  options: ImportOptions,
  io: Io,
): Promise<ImportCounts> {
  const progress = new ProgressLine(io);
  const interruption = new Interruption(io);
  const counts: ImportCounts = { set: 0, kept: 0, differing: 0, unsure: 0, expired: 0, refused: 0 };
  const databases = new Map<number, OpenDatabase>();
  let current = open(0);

  function open(database = 0): OpenDatabase {
    if (!databases.has(database)) {
      const importer = new Importer(targetOf(database), options, counts, { leaveOut, differs });
      databases.set(database, { collections: new OpenCollections(), importer });
    }
    return databases.get(database)!;
  }

  function print(line: string): void {
    progress.clear();
    io.stderr.write(`${line}\n`);
  }

  function leaveOut(place: string, why: string): void {
    print(`left out: ${place}: ${why}`);
    counts.refused++;
  }

  function differs({ database = 0, key }: ExportedKey, doubt: string | null): void {
    const name = `${quote(key)}${database === 0 ? '' : ` in database ${database}`}`;
    print(
      `kept: ${name} ${doubt === null ? 'has another value' : `may have another value: ${doubt}`}`,
    );
    if (queueOfKey(utf8Decode(key))?.part === 'jobs') print(JOBS_NOT_IMPORTED);
    counts.differing++;
  }

  async function refuse(refusal: Refusal): Promise<void> {
    const { database, hint, place, why, refusedKey } = refusal;
    for (const { collections, importer } of refusedKey === null
      ? databases.values()
      : [open(database)]) {
      collections.refuse(refusal);
      if (refusedKey !== null) await importer.drop(refusedKey);
    }
    if (!options.skips) throw refusalError(refusal);
    leaveOut(place, hint === undefined ? why : `${why}; ${hint}`);
  }

  /** @returns a promise if the next key has to wait */
  function take(chunk: FoundKey): Promise<void> | null {
    const { database = 0, key, content } = chunk.key;
    // Only one database has keys in flight, so its limits apply to all, and its failure ends the import.
    if (open(database) !== current) {
      return current.importer.end().then(async () => {
        current = open(database);
        await take(chunk);
      });
    }
    const { collections, importer } = current;
    if (collections.skips(chunk)) return null;
    const why = whyTooLong(chunk.key, options.limits) ?? collections.add(chunk);
    if (why === null) return importer.take(chunk);
    const hasMore = content.type !== 'string' && content.hasMore;
    return refuse({ place: placeOf(chunk), why, refusedKey: key, database, hasMore });
  }

  try {
    let last: FoundKey | Refusal | null = null;
    const interrupted = () =>
      new CliError(
        ExitCode.Other,
        `interrupted after ${last === null ? 'the start' : placeOf(last)}`,
      );
    for (;;) {
      // Ctrl-C must be able to end this wait, because the next line of standard input may never come.
      const next = await interruption.before(found.next());
      if (next === null) throw interrupted();
      if (next.done === true) break;
      for (const value of next.value) {
        if ('warning' in value) {
          print(`${value.isNote ? 'note' : 'warning'}: ${value.warning}`);
          continue;
        }
        last = value;
        const taking = 'why' in value ? refuse(value) : take(value);
        if (taking === null) continue;
        await taking;
        if (interruption.signal.aborted) throw interrupted();
      }
      progress.show(`${total(counts)} keys`);
    }
    await current.importer.end();
    const all = [...databases.values()];
    for (const { collections } of all) collections.end();
    const forgotten = all.reduce((sum, { importer }) => sum + importer.forgottenPending, 0);
    if (forgotten > 0) print(forgottenText(forgotten));
  } catch (error) {
    for (const { importer } of databases.values()) await importer.abandon();
    // The error says how many keys were set, except in a dry run, which sets none.
    throw targetOf(0).completed === undefined ? withCounts(asCliError(error), counts) : error;
  } finally {
    progress.clear();
    interruption.release();
  }
  return counts;
}

const forgottenText = (count: number): string =>
  `warning: forgot ${counted(count, 'pending entry', 'pending entries')} that the source had deleted ` +
  'from the stream';

const refusalError = ({ hint, place, why }: Refusal): CliError =>
  new CliError(ExitCode.Other, `${place}: ${why}`, hint ?? 'nothing after it was sent; see --skip');

const total = ({ set, kept, unsure, expired }: ImportCounts): number =>
  set + kept + unsure + expired;

/** Adds to an error how many keys were set before it. */
function withCounts(error: unknown, counts: ImportCounts): unknown {
  if (!(error instanceof CliError)) return error;
  const hint = error.hint === '' ? '' : `; ${error.hint}`;
  return new CliError(error.exitCode, error.message, `${summaryOf(counts)}${hint}`);
}

export function summaryOf({ set, kept, differing, unsure, expired }: ImportCounts): string {
  const parts = [`${counted(set, 'key')} set`];
  if (kept > 0) parts.push(`${kept} skipped because they exist`);
  if (differing > 0) parts.push(`${differing} of them with another value`);
  if (expired > 0) parts.push(`${expired} skipped because they have expired`);
  if (unsure > 0)
    parts.push(`${unsure} with either the old or the new value because a reply was lost`);
  return parts.join(', ');
}
