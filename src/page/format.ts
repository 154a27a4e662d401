const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

/** Formats a count with thousands separators, as in `12,034`. */
export const formatCount = (count: number): string => whole.format(count);

/** Formats a duration, as in `0.84 ms`, `12 ms` or `1.2 s`. */
export function formatMs(ms: number): string {
  if (ms >= 1000) return `${Number((ms / 1000).toPrecision(2))} s`;
  return `${ms >= 10 ? Math.round(ms) : Number(ms.toPrecision(2))} ms`;
}

/** Formats a size, as in `1.2 MB`. */
export function formatBytes(bytes: number): string {
  const units = ['bytes', 'KB', 'MB', 'GB'];
  const power = bytes < 1000 ? 0 : Math.min(Math.floor(Math.log10(bytes) / 3), units.length - 1);
  return `${Number((bytes / 1000 ** power).toPrecision(3))} ${units[power]}`;
}

/** Formats a list of names, as in `n1, n2 and n3`. */
export function formatList(names: readonly string[]): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Formats a time of day, as in `14:03:59`. */
export const formatTime = (date: Date): string => date.toTimeString().slice(0, 8);

/** Formats a time as `14:03:59`, or as `Dec 24, 14:03:59` if it isn't today. */
export function formatMoment(date: Date): string {
  if (date.toDateString() === new Date().toDateString()) return formatTime(date);
  return `${date.toLocaleDateString('en', { month: 'short', day: 'numeric' })}, ${formatTime(date)}`;
}
