import { parseDuration } from '../base/duration.ts';
import { UsageError } from './errors.ts';

/** A time span: a number of milliseconds, or text such as `500ms`, `10s`, `1.5m`, `2h` or `7d`. */
export type Duration = number | string;

/**
 * Converts a duration to milliseconds.
 * @param name the name of the option, for the error message
 * @throws UsageError unless it is a time of at least a millisecond
 */
export function msOf(duration: Duration, name: string): number {
  if (typeof duration === 'number' && Number.isSafeInteger(duration) && duration >= 1)
    return duration;
  const ms = parseDuration(String(duration).toLowerCase(), 1) ?? 0;
  if (ms >= 1 && Number.isSafeInteger(ms)) return ms;
  const given = typeof duration === 'string' ? JSON.stringify(duration) : String(duration);
  throw new UsageError(`${name} must be a time such as 500 (ms), "10s" or "30m", not ${given}`);
}

/** Converts a duration to milliseconds, and also accepts zero. */
export const msOrZeroOf = (duration: Duration, name: string): number =>
  /^0+(ms|[smhd])?$/.test(String(duration)) ? 0 : msOf(duration, name);

/** Converts a delay to ms. Programs compute delays, so a number may be negative or a fraction. */
export const delayMsOf = (delay: Duration, name: string): number =>
  msOrZeroOf(typeof delay === 'number' ? Math.max(0, Math.ceil(delay)) : delay, name);
