/** What long work needs from its process: progress, warnings, Ctrl-C, memory and randomness. */
export interface Monitor {
  /** Whether it is time for `pause`. */
  readonly isDue: boolean;
  /**
   * Shows the progress, handles signals, and waits for standard output to drain.
   * @param progress empty while the command may write to the terminal itself
   * @param ready is awaited too
   * @throws BackupError after Ctrl-C or SIGTERM
   */
  pause(progress: string, ready?: Promise<void>): Promise<void>;
  /** Prints a line on standard output. */
  print(line: string): void;
  /** Prints a line on standard error, unless it was printed before. */
  note(line: string): void;
  freeHeapBytes(): number;
  /** Call it often while a state grows. @throws BackupError if the process is about to be killed */
  checkMemory(): void;
  /** Unpredictable bytes, for ids and the keys of hash tables. They never influence a state. */
  random(count: number): Uint8Array;
}

export const UNMONITORED: Monitor = {
  isDue: false,
  async pause() {},
  print() {},
  note() {},
  freeHeapBytes: () => Number.MAX_SAFE_INTEGER,
  checkMemory() {},
  random: (count) => new Uint8Array(count),
};
