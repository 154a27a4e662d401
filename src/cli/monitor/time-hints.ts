import {
  isWrongClock,
  type TimeReport,
  timeText,
  wrongClockText,
} from '../../protocol/cluster-time.ts';

/** What is wrong with the time of the cluster or with clocks, and what to do; empty if nothing is. */
export function timeHints(time: TimeReport | null): readonly string[] {
  if (time === null) return [];
  if (time.condition !== 'ok') return [`${timeText(time)}.`];
  return time.clocks.filter(isWrongClock).map((clock) => `${wrongClockText(clock)}.`);
}
