/**
 * The page follows changes by reading what it shows again and again. The change feed would send every
 * value of every key instead, and its cost would grow with the traffic of the cluster.
 */

const INTERVAL_MS = 1000;

/** One read of a part of the page. @returns true if the next one should follow at once */
type Task = () => Promise<boolean>;

/** Repeats a task while the page is visible, with at most one run in flight. */
export class Poller {
  private readonly task: Task;
  private readonly onResult: (error: unknown) => void;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isRunning = false;
  private isWanted = false;
  private isStopped = false;

  /** @param onResult called after each run with its error, or with null */
  constructor(task: Task, onResult: (error: unknown) => void) {
    this.task = task;
    this.onResult = onResult;
    document.addEventListener('visibilitychange', () => this.now());
  }

  /** Runs the task as soon as possible. */
  now(): void {
    this.isWanted = true;
    clearTimeout(this.timer);
    const mayRun = !this.isStopped && document.visibilityState === 'visible';
    if (mayRun && !this.isRunning) void this.run();
  }

  stop(): void {
    this.isStopped = true;
  }

  private async run(): Promise<void> {
    this.isRunning = true;
    this.isWanted = false;
    try {
      if (await this.task()) this.isWanted = true;
      this.onResult(null);
    } catch (error) {
      this.onResult(error);
    }
    this.isRunning = false;
    this.timer = setTimeout(() => this.now(), this.isWanted ? 0 : INTERVAL_MS);
  }
}
