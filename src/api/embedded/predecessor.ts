import { setTimeout as pause } from 'node:timers/promises';
import { lockHolder } from '../../nodejs/lock/lock.ts';
import type { ServeSettings } from '../../server/serve-contract.ts';

const LOOK_MS = 50;

/**
 * Waits while another process uses the data directory. A process manager may start an instance before it
 * stops the one that it replaces. That one also has the ports, and may still change the directory, so the
 * wait comes before all other steps of a start. If the time is over, the start itself says what is wrong.
 */
export async function awaitPredecessor(
  { dataDirectory, log }: ServeSettings,
  waitMs: number,
): Promise<void> {
  const untilMs = performance.now() + waitMs;
  const holder = () => lockHolder(dataDirectory).catch(() => null);
  const pid = waitMs > 0 ? await holder() : null;
  if (pid === null) return;
  const message =
    `Process ${pid} uses the data directory ${dataDirectory}, so this node waits up to ${waitMs / 1000} s for ` +
    'it to stop. If both are meant to run, give each its own `name` and `data`';
  log({ level: 'warn', event: 'lock', message, fields: { holder: pid } });
  while (performance.now() < untilMs && (await holder()) !== null) await pause(LOOK_MS);
}
