import type { Log } from '../../platform/log.ts';
import {
  isWrongClock,
  type MemberClock,
  type TimeCondition,
  type TimeReport,
  timeText,
  wrongClockText,
} from '../../protocol/cluster-time.ts';

/** Tells the operator what a leader finds out about the time of the cluster and the members' clocks. */
export class ClockWatch {
  private readonly log: Log;
  private condition: TimeCondition = 'ok';
  /** The names of the members with a wrong clock. */
  private readonly wrong = new Set<string>();

  constructor(log: Log) {
    this.log = log;
  }

  check(report: TimeReport): void {
    const { condition, nowMs } = report;
    if (condition !== this.condition) {
      this.condition = condition;
      const level = condition === 'ok' ? 'info' : condition === 'ahead' ? 'error' : 'warn';
      const fields = { condition, clusterTimeMs: nowMs };
      this.log({ level, event: 'cluster-time', message: timeText(report), fields });
    }
    // Only a time that a majority confirms can prove a clock wrong.
    if (condition === 'ok') for (const clock of report.clocks) this.checkClock(clock);
  }

  /** The cluster doesn't follow a wrong clock. But that machine's logs do, and it may reject valid
   *  certificates as expired. */
  private checkClock(clock: MemberClock): void {
    const { name, aheadMs } = clock;
    if (aheadMs === null || isWrongClock(clock) === this.wrong.has(name)) return;
    const fields = { member: name, aheadMs };
    if (this.wrong.delete(name)) {
      this.log({ level: 'info', event: 'clock', message: `The clock of ${name} is right`, fields });
    } else {
      this.wrong.add(name);
      this.log({ level: 'warn', event: 'clock', message: wrongClockText(clock), fields });
    }
  }
}
