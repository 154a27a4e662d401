import type { ExportedKey } from '../json-lines.ts';
import type { WallClock } from './cluster-clock.ts';

/** In ms, this is a day in 1973. In seconds, it is the year 5138. */
const TIME_MIN_MS = 1e11;

/**
 * Recognizes an expiry time that was meant as seconds or as a duration, and would pass for expired.
 * @returns the reason to refuse the key; null if there is none
 */
export function whyWrongUnit({ content, expiresAtMs }: ExportedKey, now: WallClock): string | null {
  const isWrong = (timeMs: number) => timeMs < TIME_MIN_MS && now() >= TIME_MIN_MS;
  const why = (name: string, timeMs: number) =>
    `${name} has ${timeMs}, which looks like seconds or a TTL; it must be milliseconds since 1970`;
  if (expiresAtMs !== null && isWrong(expiresAtMs)) return why('expiresAtMs', expiresAtMs);
  if (content.type === 'string') return null;
  const field = content.expiries.find((one) => isWrong(one.expiresAtMs));
  return field === undefined ? null : why('fieldsExpireAtMs', field.expiresAtMs);
}
