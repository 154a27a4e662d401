import type { BenchContext } from '../runner/benchmark.ts';
import { baseOrder, type LoadOrder, type LoadResult, runClean } from './load.ts';

/**
 * V8 optimizes a function after it has run often enough, and much of a node's code runs once for
 * each batch. So a node needs about this many batches to reach its speed, however long they take.
 */
const COMMANDS = 10_000;
const COMMANDS_IF_QUICK = 1000;
/** With large values, the warm-up ends after this much. Copying them outweighs cold code. */
const BYTES_MAX = 256 * 2 ** 20;

/** Each load has a new thread, in which V8 must see some hundred commands to compile its code. */
export const LEAD_IN_SECONDS = 0.5;

/**
 * Warms up a server for the commands of a load, by count instead of by time. One client sends them
 * one by one, so that each is a batch of its own. A benchmark calls this for every system that it
 * compares.
 * @throws LoadRefused like `runClean`.
 */
export async function warmUp(
  context: Pick<BenchContext, 'onEnd' | 'settings'>,
  order: Partial<LoadOrder> & Pick<LoadOrder, 'port'>,
): Promise<LoadResult> {
  const commands = context.settings.flag('quick') ? COMMANDS_IF_QUICK : COMMANDS;
  const valueBytes = order.valueBytes ?? baseOrder.valueBytes;
  return await runClean(context, {
    ...order,
    connections: 1,
    pipeline: 1,
    keyOrder: 'scattered',
    firstKey: 0,
    writes: Math.min(commands, Math.ceil(BYTES_MAX / valueBytes)),
    ratePerSecond: null,
    seconds: Number.POSITIVE_INFINITY,
    leadInSeconds: 0,
  });
}
