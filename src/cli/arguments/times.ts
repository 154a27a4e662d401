import { formatTime } from '../../backup/times.ts';
import { DAY_MS, MINUTE_MS } from '../../base/duration.ts';

// Times of day as people type them.

const DAY = String.raw`(?:(\d{4}-\d\d-\d\d|today|yesterday)(?:t| +))?`;
const TIME_OF_DAY = String.raw`([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:[.,](\d+))?)?`;
const ZONE = String.raw`(z|utc|gmt)?(?:([+-])([01]?\d)(?::?([0-5]\d))?)?`;
const TIME = new RegExp(`^${DAY}${TIME_OF_DAY} *${ZONE}$`);

export interface ParsedTime {
  /** In ms since 1970. Where daylight saving time begins or ends, a local time has none, or two. */
  readonly instants: readonly number[];
  /** Whether the text has no zone, so that this machine's applies. */
  readonly isLocal: boolean;
}

/** Parses a time of day, with or without a day and a zone. @returns null if the text is none */
export function parseTime(text: string, nowMs: number): ParsedTime | null {
  const match = TIME.exec(with24Hours(text.toLowerCase()));
  if (match === null) return null;
  const [, day = 'today', hours, minutes, seconds = '0', fraction = '', utc, sign, ...offset] =
    match;
  const isLocal = utc === undefined && sign === undefined;
  const givenMs = (sign === '-' ? -1 : 1) * durationMs(offset[0], offset[1]);
  const offsetAt = (ms: number) =>
    isLocal ? -new Date(ms).getTimezoneOffset() * MINUTE_MS : givenMs;
  const midnightMs = midnightOf(day, nowMs + offsetAt(nowMs));
  if (midnightMs === null) return null;
  const wallMs =
    midnightMs + durationMs(hours, minutes) + Number(seconds + fraction.padEnd(3, '0').slice(0, 3));
  const candidates = new Set([-DAY_MS, DAY_MS].map((ms) => wallMs - offsetAt(wallMs + ms)));
  return { instants: [...candidates].filter((ms) => ms + offsetAt(ms) === wallMs), isLocal };
}

/** Turns `7:15 pm` into `19:15`. */
const with24Hours = (text: string): string =>
  text.replace(
    /(?<![\d:])(0?[1-9]|1[0-2])(:[\d:.,]+)\s*([ap])m\b/,
    (_, hours: string, rest: string, half: string) =>
      `${(Number(hours) % 12) + (half === 'p' ? 12 : 0)}${rest}`,
  );

const durationMs = (hours = '0', minutes = '0'): number =>
  (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;

/** The start of a day as if its zone were UTC; null if the calendar has no such day. */
function midnightOf(day: string, wallNowMs: number): number | null {
  const todayMs = wallNowMs - (wallNowMs % DAY_MS);
  if (day === 'today') return todayMs;
  if (day === 'yesterday') return todayMs - DAY_MS;
  const ms = Date.parse(day);
  return Number.isNaN(ms) || !formatTime(ms).startsWith(day) ? null : ms;
}
