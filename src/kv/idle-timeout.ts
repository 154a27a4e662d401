import type { ChangedSettings } from './redis-settings.ts';

/** Redis's setting: after how many seconds an idle client is closed. 0 means never. */
export const TIMEOUT_SETTING = 'timeout';

const SECONDS_MAX = 2 ** 31 - 1;

/** @returns the seconds, or Redis's explanation if the value isn't allowed */
export function parseTimeout(text: string): number | string {
  const isInteger =
    /^(?:0|-?[1-9]\d{0,18})$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text);
  if (!isInteger) return "argument couldn't be parsed into an integer";
  const seconds = Number(text);
  const isInRange = seconds >= 0 && seconds <= SECONDS_MAX;
  return isInRange ? seconds : `argument must be between 0 and ${SECONDS_MAX} inclusive`;
}

export const idleTimeoutMsOf = (settings: ChangedSettings): number =>
  1000 * Number(settings.get(TIMEOUT_SETTING) ?? 0);
