/*
 * Parsing, checking, copying and encoding the arguments of the largest command can take longer than an
 * election timeout, and nothing else runs meanwhile. So every loop whose length a client chooses calls
 * `loopStep`, and the host sends heartbeats from there (nodejs/time/blocked-thread.ts). kv/work.ts does the same
 * for the counted work of a command.
 *
 * The observers are global because the thread is: a long loop blocks every node in it. They change no
 * result, and the simulator has none, because its loops take no time.
 *
 * The consensus core and the encoder of peer frames must not call `loopStep`: a heartbeat uses both.
 */

/** This many steps take about a millisecond. */
const STEPS_PER_REPORT = 2048;

export const loopObservers: Set<() => void> = new Set();
let stepsLeft = STEPS_PER_REPORT;

export function loopStep(): void {
  if (--stepsLeft === 0) report();
}

/** For a step that takes as long as `count` usual ones. */
export function loopSteps(count: number): void {
  stepsLeft -= Math.ceil(count);
  if (stepsLeft <= 0) report();
}

/** Runs work that takes milliseconds, and can't be interrupted. */
export function longStep(work: () => void): void {
  report();
  work();
  report();
}

function report(): void {
  stepsLeft = STEPS_PER_REPORT;
  for (const observer of loopObservers) observer();
}

/** `items.map`, for a list that may be very long. */
export const mapLong = <T, U>(items: readonly T[], convert: (item: T, at: number) => U): U[] =>
  items.map((item, at) => {
    loopStep();
    return convert(item, at);
  });

/** From this many arguments on, their copies share a buffer, which halves their objects. */
const SHARING_ARGUMENTS_MIN = 16;

/** Copies the arguments of a command. Each copy may keep the others in memory. */
export function copyAll(args: readonly Uint8Array[]): Uint8Array[] {
  if (args.length < SHARING_ARGUMENTS_MIN) return mapLong(args, (arg) => arg.slice());
  const buffer = new ArrayBuffer(args.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  return mapLong(args, (arg) => {
    const copy = new Uint8Array(buffer, at, arg.length);
    copy.set(arg);
    at += arg.length;
    return copy;
  });
}
