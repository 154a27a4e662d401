import type { Log, LogLevel } from '../../platform/log.ts';
import { filtered, logRecord } from '../../server/log-output.ts';
import { type Io, paint, type Style } from './io.ts';

const styles: Record<LogLevel, Style> = {
  debug: 'dim',
  info: 'cyan',
  warn: 'yellow',
  error: 'red',
};

/** Writes log lines to standard error: on a terminal as time, level and message, and
 *  otherwise as JSON. */
export function logger(io: Io, node: string, lowest: LogLevel, isJson = false): Log {
  return filtered(lowest, (line) => {
    const record = logRecord(line, node);
    if (isJson || !io.stderr.isTty) {
      io.stderr.write(`${JSON.stringify(record)}\n`);
      return;
    }
    const clock = paint(io, io.stderr, 'dim', record.time.slice(11, 23));
    const level = paint(io, io.stderr, styles[line.level], line.level.padEnd(5));
    io.stderr.write(`${clock} ${level} ${node}  ${line.message}\n`);
  });
}
