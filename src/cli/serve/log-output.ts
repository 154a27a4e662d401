import { NodeClock } from '../../node/clock.ts';
import type { Log, LogLevel, LogLine } from '../../platform/log.ts';
import { LogThrottle } from '../../replica/reports/log-throttle.ts';
import { type Io, paint, type Style } from '../output/io.ts';

export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error'];

const styles: Record<LogLevel, Style> = {
  debug: 'dim',
  info: 'cyan',
  warn: 'yellow',
  error: 'red',
};

/** A log line with its time and its node, and its fields beside them. */
export function logRecord({ level, event, message, fields }: LogLine, node: string) {
  return { time: new Date().toISOString(), level, node, event, message, ...fields };
}

/** Drops lines below a level. Lines that repeat the same news are printed less and less often. */
export function filtered(lowest: LogLevel, print: Log): Log {
  return new LogThrottle((line) => {
    if (LOG_LEVELS.indexOf(line.level) >= LOG_LEVELS.indexOf(lowest)) print(line);
  }, new NodeClock()).log;
}

/** Writes log lines to standard error: on a terminal as time, level and message, and
 *  otherwise as JSON. */
export function logger(io: Io, node: string, lowest: LogLevel): Log {
  return filtered(lowest, (line) => {
    const record = logRecord(line, node);
    if (!io.stderr.isTty) {
      io.stderr.write(`${JSON.stringify(record)}\n`);
      return;
    }
    const clock = paint(io, io.stderr, 'dim', record.time.slice(11, 23));
    const level = paint(io, io.stderr, styles[line.level], line.level.padEnd(5));
    io.stderr.write(`${clock} ${level} ${node}  ${line.message}\n`);
  });
}
