import type { Clock, Timer } from '../../platform/clock.ts';
import type { Log, LogLine, SubjectState } from '../../platform/log.ts';

/** The pause before a line is repeated. It doubles with each repetition, up to the maximum. */
const PAUSE_MIN_MS = 10_000;
const PAUSE_MAX_MS = 3_600_000;
/** The longest time for which a line about a changed state is held back, so the log is never outdated for
 *  longer. */
const CHANGE_PAUSE_MAX_MS = 60_000;
/** A line is treated as new again if it hasn't occurred for this multiple of its current pause. */
const FORGOTTEN_AFTER_PAUSES = 10;
/** The most state changes about one subject that are printed in a minute. It also limits how many states
 *  are remembered. */
const CHANGES_MAX = 8;
const CHANGES_WINDOW_MS = 60_000;

/** When a state was last printed, and how many of its lines were left out since. */
interface PrintedLine {
  printedAtMs: number;
  pauseMs: number;
  suppressed: number;
}

/**
 * Keeps a log readable when the same thing happens again and again. A change is printed at once. A line
 * that only repeats the last one about its subject is printed at growing intervals, with a count. If a
 * subject changes back and forth, as an unstable connection does, a change to a state that was printed
 * moments ago is delayed, and printed only if it still holds.
 */
export class LogThrottle {
  private readonly print: Log;
  private readonly clock: Clock;
  private readonly subjects = new Map<string, Subject>();

  constructor(print: Log, clock: Clock) {
    this.print = print;
    this.clock = clock;
  }

  readonly log: Log = (line) => {
    if (line.change === undefined) {
      this.print(line);
      return;
    }
    const { about } = line.change;
    let subject = this.subjects.get(about);
    if (subject === undefined) {
      subject = new Subject(this.print, this.clock);
      this.subjects.set(about, subject);
    }
    subject.heard(line, line.change);
  };
}

class Subject {
  private readonly print: Log;
  private readonly clock: Clock;
  private readonly lines = new Map<string, PrintedLine>();
  /** The state that was printed last. */
  private printedState: string | null = null;
  private state: string | null = null;
  private stateSinceMs = 0;
  private windowEndsMs = Number.NEGATIVE_INFINITY;
  private changesInWindow = 0;
  /** The timer that prints a delayed change. */
  private changeTimer: Timer | null = null;

  constructor(print: Log, clock: Clock) {
    this.print = print;
    this.clock = clock;
  }

  heard(line: LogLine, { state, afterMs = 0 }: SubjectState): void {
    const nowMs = this.clock.now();
    if (state !== this.state) {
      this.state = state;
      this.stateSinceMs = nowMs;
    }
    this.changeTimer?.cancel();
    const printed = this.lineOf(state);
    const isChange = state !== this.printedState;
    const pauseMs = isChange ? Math.min(printed.pauseMs, CHANGE_PAUSE_MAX_MS) : printed.pauseMs;
    const mayChangeAtMs = isChange && this.changesInWindow >= CHANGES_MAX ? this.windowEndsMs : 0;
    const dueMs = Math.max(
      printed.printedAtMs + pauseMs,
      this.stateSinceMs + afterMs,
      mayChangeAtMs,
    );
    if (dueMs <= nowMs) {
      this.printNow(line, state, printed);
      return;
    }
    printed.suppressed++;
    if (isChange)
      this.changeTimer = this.clock.timer(dueMs, () => this.printNow(line, state, printed));
  }

  private printNow(line: LogLine, state: string, printed: PrintedLine): void {
    const nowMs = this.clock.now();
    const sinceMs = nowMs - printed.printedAtMs;
    const isRepeat = state === this.printedState && printed.suppressed > 0;
    this.print(isRepeat ? repeated(line, printed.suppressed + 1, sinceMs) : line);
    const isNew = sinceMs > FORGOTTEN_AFTER_PAUSES * printed.pauseMs;
    printed.pauseMs = isNew ? PAUSE_MIN_MS : Math.min(2 * printed.pauseMs, PAUSE_MAX_MS);
    printed.printedAtMs = nowMs;
    printed.suppressed = 0;
    if (state !== this.printedState) this.countChange(nowMs);
    this.printedState = state;
  }

  private countChange(nowMs: number): void {
    if (nowMs >= this.windowEndsMs) {
      this.windowEndsMs = nowMs + CHANGES_WINDOW_MS;
      this.changesInWindow = 0;
    }
    this.changesInWindow++;
  }

  private lineOf(state: string): PrintedLine {
    let printed = this.lines.get(state);
    if (printed === undefined) {
      printed = { printedAtMs: Number.NEGATIVE_INFINITY, pauseMs: 0, suppressed: 0 };
      this.lines.set(state, printed);
      const [oldest] = this.lines.keys();
      if (this.lines.size > CHANGES_MAX) this.lines.delete(oldest!);
    }
    return printed;
  }
}

function repeated(line: LogLine, times: number, sinceMs: number): LogLine {
  const seconds = Math.round(sinceMs / 1000);
  return {
    ...line,
    message: `${line.message} (${times} times in ${seconds} s)`,
    fields: { ...line.fields, times },
  };
}
