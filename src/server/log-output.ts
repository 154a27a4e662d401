import { NodeClock } from '../nodejs/time/clock.ts';
import type { Log, LogLevel, LogLine } from '../platform/log.ts';
import { LogThrottle } from '../replica/reports/log-throttle.ts';

export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error'];

/** Flattens a log line into one object with its time, its node and its fields. */
export function logRecord({ level, event, message, fields }: LogLine, node: string) {
  return { time: new Date().toISOString(), level, node, event, message, ...fields };
}

/** Drops lines below a level. Repeated lines are printed less and less often. */
export function filtered(lowest: LogLevel, print: Log): Log {
  return new LogThrottle((line) => {
    if (LOG_LEVELS.indexOf(line.level) >= LOG_LEVELS.indexOf(lowest)) print(line);
  }, new NodeClock()).log;
}
