import { harmless } from '../../nodejs/quoting.ts';
import type { Log } from '../../platform/log.ts';
import { filtered, logRecord } from '../../server/log-output.ts';
import type { Style } from '../output/io.ts';
import { LogFile } from './log-file.ts';

/** The levels that the cluster's terminal shows. */
const STYLES: ReadonlyMap<unknown, Style> = new Map([
  ['warn', 'yellow'],
  ['error', 'red'],
]);

/** These warnings stay in the files, because a healthy start has them too: a local cluster rarely needs
 *  thousands of clients, and its gateway starts before the nodes. */
const HARMLESS_EVENTS: ReadonlySet<unknown> = new Set(['max-clients', 'gateway-node']);

/** The gateway logs this event whenever it changes its node. The next one ends a warning. */
const ROUTE_EVENT = 'gateway-leader';

export type ShowProblem = (text: string, style: Style) => void;

/** Keeps the log lines of a local cluster's nodes and gateway in files, and shows warnings and errors. */
export class ClusterLogs {
  private readonly directory: string;
  private readonly show: ShowProblem;
  private readonly files: Map<string, LogFile> = new Map();
  private isRouteWarned = false;

  constructor(directory: string, show: ShowProblem) {
    this.directory = directory;
    this.show = show;
  }

  /** Opens all files at the start, so that no later line creates a deleted data directory again. */
  open(names: readonly string[]): void {
    for (const name of names) this.files.set(name, new LogFile(this.directory, name));
  }

  /** Takes a line that a node has written to standard error. */
  add(name: string, line: string): void {
    this.files.get(name)?.write(`${line}\n`);
    const { level, event, message } = recordIn(line);
    let style = STYLES.get(level);
    if (event === ROUTE_EVENT) {
      if (this.isRouteWarned) style ??= 'green';
      this.isRouteWarned = level === 'warn';
    }
    const isHarmless = level === 'warn' && HARMLESS_EVENTS.has(event);
    if (style !== undefined && !isHarmless && typeof message === 'string')
      this.show(`${name}: ${harmless(message)}`, style);
  }

  /** The log of a part that runs in this process. */
  logOf(name: string): Log {
    return filtered('info', (line) => this.add(name, JSON.stringify(logRecord(line, name))));
  }

  close(): void {
    for (const file of this.files.values()) file.close();
  }
}

/** The fields of a JSON log line; none for any other line. */
function recordIn(line: string): Readonly<Record<string, unknown>> {
  try {
    return JSON.parse(line) ?? {};
  } catch {
    return {};
  }
}
