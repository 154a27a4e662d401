export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** One line of a node's log, which the host prints as JSON or as text. */
export interface LogLine {
  readonly level: LogLevel;
  /** A short, stable identifier for programs: "role", "peer-refused", "torn-tail", … */
  readonly event: string;
  /** A sentence for the operator. */
  readonly message: string;
  readonly fields: Readonly<Record<string, string | number | boolean | null>>;
  /** If present, the line is only printed if its subject's state has changed
   *  (replica/reports/log-throttle.ts). */
  readonly change?: SubjectState;
}

/** The subject of a line, and the state that it reports. */
export interface SubjectState {
  /** The subject of the log line, such as "peer n2" or "disk". Use few different subjects, because the
   *  state of each is kept in memory. */
  readonly about: string;
  /** The subject's state, such as "connected" or "full". A line counts as new if the state has
   *  changed. */
  readonly state: string;
  /** If present, the line is only printed if the state lasts this long. */
  readonly afterMs?: number;
}

export type Log = (line: LogLine) => void;
