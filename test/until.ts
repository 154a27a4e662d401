import assert from 'node:assert/strict';

/** Even a machine that is ten times slower than usual needs less for anything that a test waits for. */
export const PATIENCE_MS = 120_000;
const PAUSE_MS = 10;

/**
 * Asks again and again until there is an answer: anything but null and false.
 * @param what is missing, for the error message when the time is up
 */
export async function until<T>(
  ask: () => Promise<T | null | false> | T | null | false,
  what: () => string,
  patienceMs: number = PATIENCE_MS,
): Promise<T> {
  const deadlineMs = performance.now() + patienceMs;
  for (;;) {
    const answer = await ask();
    if (answer !== null && answer !== false) return answer;
    assert.ok(performance.now() < deadlineMs, `waited in vain for ${what()}`);
    await sleep(PAUSE_MS);
  }
}

/**
 * Like `until`, but fails as soon as `running` has settled without an answer.
 * @param running the server or command that the answer depends on
 */
export function untilWhile<T>(
  running: Promise<unknown>,
  ask: () => Promise<T | null | false> | T | null | false,
  what: () => string,
): Promise<T> {
  let hasEnded = false;
  const end = () => (hasEnded = true);
  running.then(end, end);
  return until(async () => {
    const isLastChance = hasEnded;
    const answer = await ask();
    if (isLastChance && (answer === null || answer === false))
      assert.fail(`the program has ended while the test waited for ${what()}`);
    return answer;
  }, what);
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
