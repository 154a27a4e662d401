import { type Index, index } from '../../base/ids.ts';
import type { Io } from '../../cli/output/io.ts';
import { usageError } from '../../host/exit.ts';
import { type OptionSpec, option } from '../../host/settings/options.ts';
import type { Settings } from '../../host/settings/settings.ts';
import { formatTime, parseAge, parseTime } from '../times.ts';

/** A point in a cluster's past. A time stands for the last entry that isn't later. */
export type Point =
  | { readonly kind: 'index'; readonly index: Index }
  | { readonly kind: 'time'; readonly timeMs: number }
  | { readonly kind: 'end' };

export const END: Point = { kind: 'end' };

/** Whether a point is later than another. An index and a time can't be compared. */
export function isAfter(a: Point, b: Point): boolean {
  if (a.kind === 'index') return b.kind === 'index' && a.index > b.index;
  return a.kind === 'time' && b.kind === 'time' && a.timeMs > b.timeMs;
}

export const pointOption = (name: string, summary: string): OptionSpec => ({
  ...option(`${name} POINT`, `${summary}: a log index, a time, or an age such as 10m`),
  flagOnly: true,
});

export const untilOption: OptionSpec = pointOption('until', 'use the data of this point');

export const parseIndex = (text: string): Index | null =>
  /^[1-9]\d{0,14}$/.test(text) ? index(Number(text)) : null;

/** The age in the value of an option, in ms; null if it is none. */
export const ageIn = (text: string): number | null => parseAge(text.trim().replace(/ +ago$/, ''));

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
  return { kind: 'time', timeMs };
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

/** Names the entry that a state ends with, as in "entry 5011 at 2026-12-27T10:14:59.870Z". */
export const entryText = (at: number, clockMs: number): string =>
  clockMs === 0 ? `entry ${at}` : `entry ${at} at ${formatTime(clockMs)}`;
