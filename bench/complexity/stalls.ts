import { median } from '../measure/statistics.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import type { Stall } from './cases.ts';
import { CommandRefused, type MeteredServer } from './metered-server.ts';

/* How long one command on many elements blocks all other clients. */

const ROUNDS = 3;
const TIMES_REDIS_MAX = 5;
const HARMLESS_MS = 100;

/** The longest stall that isn't marked. @param redisMs null if Redis doesn't have the command */
const stallMsMax = (redisMs: number | null): number =>
  Math.max(HARMLESS_MS, TIMES_REDIS_MAX * (redisMs ?? 0));

/** @param servers this tree, Redis, and the other commit if there is one */
export async function measureStalls(
  { progress }: BenchContext,
  servers: readonly MeteredServer[],
  stalls: readonly Stall[],
  size: number,
): Promise<Pick<Report, 'lines' | 'results'>> {
  const found = [];
  for (const fill of new Set(stalls.map((stall) => stall.fill))) {
    const commands = [...fill(size), 'RENAME a original'];
    for (const server of servers) await server.run(commands);
    for (const stall of stalls.filter((each) => each.fill === fill)) {
      const title = stall.title ?? stall.commands.replaceAll('^', `${size >> 1}`);
      progress(title);
      const lines = stall.commands.replaceAll('^', `${size >> 1}`).split('; ');
      const costs: (number | null)[] = [];
      for (const [i, server] of servers.entries())
        costs.push(
          await (i === 0 ? stallMs(server, lines) : stallMs(server, lines).catch(unlessOlder)),
        );
      const [ms, redisMs = null, beforeMs = null] = costs;
      found.push({ title, ms: ms!, redisMs, beforeMs });
    }
    for (const server of servers) await server.run(['DEL a c original']);
  }
  const rows = found.map(({ title, ms, redisMs, beforeMs }) => [
    title,
    ...[ms, redisMs, beforeMs]
      .slice(0, servers.length)
      .map((cost) => (cost === null ? '-' : perSecond(cost))),
    ms > stallMsMax(redisMs) ? 'SLOW' : '',
  ]);
  const head = `stalls: ms on ${perSecond(size)} elements, medians`;
  return {
    lines: [
      ...table([head, ...servers.map(({ name }) => name), ''], rows),
      '',
      `SLOW: above ${HARMLESS_MS} ms, and ${TIMES_REDIS_MAX} times Redis's.`,
    ],
    results: { stalls: found },
  };
}

/** The CPU time of commands, each time on a new copy of the data. */
async function stallMs(server: MeteredServer, commands: readonly string[]): Promise<number> {
  const costs = [];
  for (let round = 0; round < ROUNDS; round++) {
    await server.run(['DEL c', 'COPY original a REPLACE']);
    costs.push((await server.run(commands)) / 1000);
  }
  return median(costs);
}

/** Rethrows an error unless it says that the server doesn't have a command or an option. */
function unlessOlder(error: unknown): null {
  if (error instanceof CommandRefused && /unknown command|syntax error/i.test(error.message))
    return null;
  throw error;
}
