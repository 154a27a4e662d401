/** `npm test`, with `--all`, and with `--release`. */
export type Size = 'quick' | 'all' | 'release';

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

/**
 * How much a test does in each size of run: seeds, kills, milliseconds, …
 * @param setting the environment variable that sets it for a longer run, such as DKVS_SIM_SEEDS=20000
 */
export function amount(setting: string, quick: number, all = quick, release = all): number {
  return Number(process.env[setting] ?? { quick, all, release }[size]);
}
