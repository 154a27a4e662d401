import { setImmediate as nextTurn } from 'node:timers/promises';
import { Interruption, interrupted } from '../cli/output/interruption.ts';
import type { Io } from '../cli/output/io.ts';
import { ProgressLine } from '../cli/output/progress-line.ts';

/** The longest time to work without a pause in which Ctrl-C can be handled. */
const STRETCH_MS = 50;
/** How often progress is printed if standard error isn't a terminal. */
const PLAIN_PROGRESS_MS = 10_000;

/** Connects a long replay to the operator: progress, warnings and Ctrl-C. */
export interface Monitor {
  /** Whether it is time for `pause`. */
  readonly isDue: boolean;
  /**
   * Shows the progress, handles signals, and waits for standard output to drain.
   * @param progress empty while the command may write to the terminal itself
   * @param ready is awaited too
   * @throws CliError after Ctrl-C or SIGTERM
   */
  pause(progress: string, ready?: Promise<void>): Promise<void>;
  /** Prints a line on standard output. */
  print(line: string): void;
  /** Prints a line on standard error, unless it was printed before. */
  note(line: string): void;
}

export const UNMONITORED: Monitor = { isDue: false, async pause() {}, print() {}, note() {} };

export async function withMonitor<T>(io: Io, use: (monitor: Monitor) => Promise<T>): Promise<T> {
  const interruption = new Interruption(io);
  const progressLine = new ProgressLine(io, { plainMs: PLAIN_PROGRESS_MS });
  const notes = new Set<string>();
  let sinceMs = performance.now();
  const monitor: Monitor = {
    get isDue() {
      return performance.now() - sinceMs > STRETCH_MS;
    },
    async pause(progress, ready) {
      if (ready !== undefined) await interruption.before(ready);
      if (monitor.isDue) {
        await interruption.before(io.stdout.flushed());
        if (progress !== '') progressLine.show(progress);
        await nextTurn();
        sinceMs = performance.now();
      }
      if (progress === '') progressLine.clear();
      if (interruption.signal.aborted) throw interrupted();
    },
    print(line) {
      progressLine.clear();
      io.stdout.write(`${line}\n`);
    },
    note(line) {
      if (notes.has(line)) return;
      notes.add(line);
      progressLine.clear();
      io.stderr.write(`${line}\n`);
    },
  };
  try {
    return await use(monitor);
  } finally {
    progressLine.clear();
    interruption.release();
  }
}
