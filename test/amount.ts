/** `npm test`, and the whole check: with `--all`, and in `.ci/run`. */
export type Size = 'quick' | 'all';

/** The runner sets these variables. */
export const SIZE_SETTING = 'DKVS_TEST_SIZE';
export const SKIPS_SLOW_SETTING = 'DKVS_SKIP_SLOW';
export const CHECKS_TIMES_SETTING = 'DKVS_CHECK_TIMES';

const size = (process.env[SIZE_SETTING] ?? 'quick') as Size;

/** Whether all tests run, not only those that everybody runs. */
export const runsAll: boolean = size !== 'quick';

/** Whether limits on wall time are asserted (stopwatch.ts). */
export const checksTimes: boolean = process.env[CHECKS_TIMES_SETTING] === '1';

const SLOW_REASON = 'slow';

/**
 * Marks a test or suite that plain `npm test` leaves out. It runs with `--all`, or if its file is named.
 *
 *     it('…', { skip: slow }, () => …)
 */
export const slow: string | false = process.env[SKIPS_SLOW_SETTING] === '1' && SLOW_REASON;

/** How much a test does in each size of run: seeds, kills, milliseconds, … */
export const amount = (quick: number, all: number): number => (runsAll ? all : quick);

/** A number that an environment variable can change, such as for a figure in the manual. */
export const setting = (name: string, usual: number): number => Number(process.env[name] ?? usual);
