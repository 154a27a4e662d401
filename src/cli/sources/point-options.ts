import { END, type Point } from '../../backup/replay/point.ts';
import type { Selection } from '../../backup/replay/skip.ts';
import { formatTime } from '../../backup/times.ts';
import { parseDuration } from '../../base/duration.ts';
import { type Index, index } from '../../base/log/ids.ts';
import { usageError } from '../../nodejs/exit.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { parseTime } from '../arguments/times.ts';
import type { Io } from '../output/io.ts';

export const pointOption = (name: string, summary: string): OptionSpec => ({
  ...option(`${name} POINT`, `${summary}: a log index, a time, or an age such as 10m`),
  flagOnly: true,
});

export const skipOptions: readonly OptionSpec[] = [
  {
    ...option('skip INDEX', 'leave out this entry of the log; can be repeated'),
    flagOnly: true,
    repeats: true,
  },
  {
    ...flag('no-compare', 'never run a skipped entry, not even to compare outcomes'),
    flagOnly: true,
  },
];

/** The options that select which entries of a source are replayed. */
export const selectionOptions: readonly OptionSpec[] = [
  pointOption('until', 'use the data of this point'),
  ...skipOptions,
];

/** Whether the settings select another state than the last one of the source. */
export const needsLog = (settings: Settings): boolean =>
  settings.has('until') || settings.has('skip');

/** @throws CliError */
export const selectionOf = (settings: Settings, io: Io): Selection => ({
  until: pointOf(settings, 'until', io),
  skipped: settings.texts('skip').map(skippedIndex),
  compares: !settings.flag('no-compare'),
});

function skippedIndex(text: string): Index {
  const at = parseIndex(text);
  if (at !== null) return at;
  throw usageError(
    `--skip needs the index of an entry, not "${text}"`,
    '"dkvs history" or the log of a node names it',
  );
}

const parseIndex = (text: string): Index | null =>
  /^[1-9]\d{0,14}$/.test(text) ? index(Number(text)) : null;

/** The age in the value of an option, in ms; null if it is none. */
export const ageIn = (text: string): number | null =>
  parseDuration(text.trim().replace(/ +ago$/, ''));

/**
 * The point in an option, or `END` without that option. Says on standard error how it has read a time.
 * @throws CliError
 */
export function pointOf(settings: Settings, name: string, io: Io): Point {
  if (!settings.has(name)) return END;
  const text = settings.text(name).trim();
  const at = parseIndex(text);
  if (at !== null) return { kind: 'index', index: at };
  const given = `--${name} ${JSON.stringify(text)}`;
  const { timeMs, basis } = timeIn(text, given);
  io.stderr.write(`${given} is ${formatTime(timeMs)}${basis}\n`);
  return { kind: 'time', timeMs, nowMs: Date.now() };
}

function timeIn(text: string, given: string): { readonly timeMs: number; readonly basis: string } {
  const nowMs = Date.now();
  const ageMs = ageIn(text);
  if (ageMs !== null)
    return { timeMs: Math.max(0, nowMs - ageMs), basis: ", by this machine's clock" };
  const time = parseTime(text, nowMs);
  if (time === null) {
    // A date alone is refused: without quotes, the time of day after it would pass for a file name.
    throw usageError(
      `${given} is neither a log index, a time nor an age`,
      'for example 5011, 10m, 10:15, "2026-12-27 10:15" in quotes, or 2026-12-27T10:15:00+01:00',
    );
  }
  const { instants, isLocal } = time;
  const zone = `this machine's time zone (${Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'unnamed'})`;
  if (instants.length === 1)
    return { timeMs: instants[0]!, basis: isLocal ? `, read in ${zone}` : '' };
  if (instants.length === 0) {
    throw usageError(`${given} doesn't exist in ${zone}`, 'add a zone, such as Z or +01:00');
  }
  throw usageError(
    `${given} occurs twice in ${zone}`,
    `use ${instants.map(formatTime).join(' or ')}`,
  );
}
