import { sleep, until } from '../../until.ts';

/** Like `until`, for a question that costs much CPU time. */
export async function untilSlowly(
  ask: () => Promise<boolean> | boolean,
  what: () => string,
): Promise<void> {
  await until(async () => (await ask()) || (await sleep(300).then(() => false)), what);
}
