/** How far a start has read a part of the data directory. */
export interface LoadProgress {
  readonly part: 'snapshot' | 'log';
  readonly readBytes: number;
  readonly bytes: number;
}

/** Synchronous reading in short steps, between which a server can report its progress. */
export type Loading<Result> = Generator<LoadProgress, Result, void>;

/** Does all steps without a pause. */
export function loadAtOnce<Result>(loading: Loading<Result>): Result {
  for (;;) {
    const step = loading.next();
    if (step.done) return step.value;
  }
}

export const percentOf = ({ bytes, readBytes }: LoadProgress): number =>
  Math.floor((100 * readBytes) / bytes);

/** A loading node can't run commands, so it reports its progress in its error reply, with these words. */
export const loadingText = (progress: LoadProgress): string =>
  `loading its ${progress.part}: ${percentOf(progress)}%`;

/** Finds the words of `loadingText` in an error; null if it is about something else. */
export const loadingIn = (text: string): string | null =>
  /loading its \w+: \d+%/.exec(text)?.[0] ?? null;
