export const MINUTE_MS = 60_000;
export const DAY_MS = 86_400_000;

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, MINUTE_MS],
  [/^(h|hours?)$/, 60 * MINUTE_MS],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
];
const BARE = /^\d+(\.\d+)?$/;
const PART = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/gy;

/**
 * Parses a time span such as `500ms`, `1h30m` or `10 minutes`, for flags and for the client library.
 * Units are in lower case, so that `--keep 6M`, meant as months, can't prune an archive to six minutes.
 * @param bareUnitMs the unit of a bare number; without it, the text must have a unit
 * @returns whole milliseconds; null if the text isn't a time span
 */
export function parseDuration(text: string, bareUnitMs: number = Number.NaN): number | null {
  const trimmed = text.trim();
  const ms = BARE.test(trimmed) ? Number(trimmed) * bareUnitMs : sumOfParts(trimmed);
  return Number.isFinite(ms) ? Math.round(ms) : null;
}

function sumOfParts(text: string): number {
  let ms = 0;
  const rest = text.replace(PART, (_, count: string, unit: string) => {
    ms += Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
    return '';
  });
  return text !== '' && rest === '' ? ms : Number.NaN;
}
