import type { NodeStatus } from '../../client/nodes/node-status.ts';
import {
  isWrongClock,
  type TimeReport,
  timeText,
  wrongClockText,
} from '../../protocol/cluster-time.ts';

/** The time of the cluster in a reply to STATUS; null from followers and from builds before 0.9. */
export function timeReportIn(status: NodeStatus): TimeReport | null {
  const time = status.object('time');
  if (time === null) return null;
  const condition = time.text('condition');
  return {
    condition: condition === 'unsettled' || condition === 'ahead' ? condition : 'ok',
    nowMs: time.count('nowMs') ?? 0,
    clocks: time
      .list('clocks')
      .map((clock) => ({ name: clock.text('name') ?? '?', aheadMs: clock.count('aheadMs') })),
  };
}

/** What is wrong with the time of the cluster or with clocks, and what to do; empty if nothing is. */
export function timeHints(time: TimeReport | null): readonly string[] {
  if (time === null) return [];
  if (time.condition !== 'ok') return [`${timeText(time)}.`];
  return time.clocks.filter(isWrongClock).map((clock) => `${wrongClockText(clock)}.`);
}
