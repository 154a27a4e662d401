const DAY_MS = 86_400_000;
/** The calendar repeats after 400 years. */
const CYCLE_DAYS = 146_097;
/** The latest time that JavaScript can parse. */
const TIME_MS_MAX = 8.64e15;

/** If the cluster's time is further ahead of a clock than this, the operator is told. */
export const AHEAD_MS_MAX = 5000;

const isLeap = (year: number): boolean => year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
const daysOf = (year: number): number => (isLeap(year) ? 366 : 365);
const padded = (value: number, digits = 2): string => `${Math.floor(value)}`.padStart(digits, '0');

/** Formats ms since 1970 as in 2026-12-27T10:14:59.870Z. */
export function formatTime(timeMs: number): string {
  if (timeMs > TIME_MS_MAX) return `${timeMs} ms`;
  let day = Math.floor(timeMs / DAY_MS);
  const ms = timeMs - day * DAY_MS;
  const cycles = Math.floor(day / CYCLE_DAYS);
  let year = 1970 + 400 * cycles;
  day -= cycles * CYCLE_DAYS;
  while (day >= daysOf(year)) day -= daysOf(year++);
  const months = [31, isLeap(year) ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
  let month = 0;
  while (day >= months[month]!) day -= months[month++]!;
  const date = [
    year > 9999 ? `+${padded(year, 6)}` : padded(year, 4),
    padded(month + 1),
    padded(day + 1),
  ];
  const time = [padded(ms / 3_600_000), padded((ms / 60_000) % 60), padded((ms / 1000) % 60)];
  return `${date.join('-')}T${time.join(':')}.${padded(ms % 1000, 3)}Z`;
}
