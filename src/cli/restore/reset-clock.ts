import { usageError } from '../../nodejs/exit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { approximately, WRONG_CLOCK_MS } from '../../protocol/cluster-time.ts';
import { parseTime } from '../arguments/times.ts';

export const resetClockOption: OptionSpec = {
  ...option(
    'reset-clock TIME',
    "set the cluster's time to now, or to TIME; keys keep the TTL they had left",
  ),
  kind: 'mode',
};

/**
 * The time at which the restored cluster begins, in ms since 1970; null if it keeps that of the backup.
 * @param hasOtherHosts whether other members are restored by commands of their own
 * @throws CliError
 */
export function resetTimeOf(settings: Settings, hasOtherHosts: boolean): number | null {
  if (settings.isOff('reset-clock')) return null;
  const text = settings.text('reset-clock');
  const nowMs = Date.now();
  const example = `--reset-clock=${new Date(nowMs).toISOString().replace(/\.\d+/, '')}`;
  if (text === 'true' || text === '1') {
    if (!hasOtherHosts) return nowMs;
    throw usageError(
      '--reset-clock needs one time for all members',
      `use ${example} on every host`,
    );
  }
  // Without a date or a zone, two hosts could read the same text differently.
  const time = /^\d{4}-/.test(text) ? parseTime(text, nowMs) : null;
  const timeMs = time === null || time.isLocal ? 0 : time.instants[0]!;
  if (timeMs <= 0) {
    throw usageError(
      `--reset-clock needs a date and a time with its zone, not ${JSON.stringify(text)}`,
      `for example ${example}`,
    );
  }
  if (timeMs <= nowMs + WRONG_CLOCK_MS) return timeMs;
  throw usageError(
    `${text} is ${approximately(timeMs - nowMs)} ahead of the clock of this machine`,
    `set that clock, or use ${example}`,
  );
}

/** What the operator must know about the time of the restored cluster; null if nothing. */
export function timeWarning(backupMs: number, resetMs: number | null): string | null {
  if (resetMs === null) {
    const aheadMs = backupMs - Date.now();
    if (aheadMs <= WRONG_CLOCK_MS) return null;
    return (
      `the time of the new cluster is ${approximately(aheadMs)} ahead of the clock of this machine. ` +
      'If that clock is right, restore again with --reset-clock'
    );
  }
  // The first release has no times.
  if (backupMs === 0) return null;
  return (
    `the time was set ${resetMs < backupMs ? 'back' : 'forward'} by ${approximately(resetMs - backupMs)}. ` +
    "TTLs and the client library's queues, schedules and rate limits have moved with it. IDs of streams " +
    "and times in other values, such as BullMQ's, have not"
  );
}
