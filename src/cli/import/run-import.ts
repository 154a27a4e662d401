import { CliError, ExitCode } from '../../host/exit.ts';
import { counted } from '../../host/texts.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import type { Found, FoundKey } from './found.ts';
import type { ImportCounts } from './importer.ts';
import { type SizeLimits, whyTooLong } from './size-limits.ts';

/** Takes the keys of an import. */
export interface KeySink {
  readonly counts: ImportCounts;
  /** @throws CliError */
  take(found: FoundKey): Promise<void>;
  /** Called if the rest of a key's elements can't be imported. */
  drop(key: Uint8Array): Promise<void>;
  /** Called after the last key. @throws CliError */
  end(): Promise<void>;
  /** Called instead of `end` if the import has failed. */
  abandon(): Promise<void>;
}

export interface RunOptions {
  readonly limits: SizeLimits;
  /** Whether to report what can't be imported and continue, instead of stopping there. */
  readonly skips: boolean;
}

/** @returns how many keys and other things can't be imported. @throws CliError */
export async function runImport(
  found: AsyncGenerator<Found, void>,
  sink: KeySink,
  { limits, skips }: RunOptions,
  io: Io,
): Promise<number> {
  const progress = new ProgressLine(io);
  const interruption = new Interruption(io);
  let refused = 0;
  try {
    for (let last = 'the start'; ; ) {
      // The next line of standard input may never come.
      const next = await interruption.before(found.next());
      if (next === null) throw new CliError(ExitCode.Other, `interrupted after ${last}`);
      if (next.done === true) break;
      const { value } = next;
      last = value.place;
      const why = 'why' in value ? value.why : whyTooLong(value.key, limits);
      if (why === null) await sink.take(value as FoundKey);
      else {
        const key = 'why' in value ? value.refusedKey : value.key.key;
        if (key !== null) await sink.drop(key);
        if (!skips) throw refusalError(value.place, why);
        progress.clear();
        io.stderr.write(`left out: ${value.place}: ${why}\n`);
        refused++;
      }
      progress.show(`${total(sink.counts)} keys`);
    }
    await sink.end();
  } catch (error) {
    await sink.abandon();
    throw withCounts(error, sink.counts);
  } finally {
    progress.clear();
    interruption.release();
  }
  return refused;
}

const refusalError = (place: string, why: string): CliError =>
  new CliError(ExitCode.Other, `${place}: ${why}`, 'nothing after it was sent; see --skip');

const total = ({ set, kept, unsure, expired }: ImportCounts): number =>
  set + kept + unsure + expired;

/** Adds to an error how many keys were set before it. */
function withCounts(error: unknown, counts: ImportCounts): unknown {
  if (!(error instanceof CliError)) return error;
  const hint = error.hint === '' ? '' : `; ${error.hint}`;
  return new CliError(error.exitCode, error.message, `${summaryOf(counts)}${hint}`);
}

export function summaryOf({ set, kept, unsure, expired }: ImportCounts): string {
  const parts = [`${counted(set, 'key')} set`];
  if (kept > 0) parts.push(`${kept} skipped because they exist`);
  if (expired > 0) parts.push(`${expired} skipped because they have expired`);
  if (unsure > 0)
    parts.push(`${unsure} with either the old or the new value because a reply was lost`);
  return parts.join(', ');
}
