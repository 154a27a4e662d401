import { Prng } from '../../src/base/prng.ts';
import { CommandRefused, type MeteredServer } from './metered-server.ts';

/** Returns the commands of the next request of a case. */
export type Requests = () => readonly string[];

/** How long a case is measured on each server, in CPU time. */
export interface Effort {
  /** V8 has to see some thousand commands before it optimizes their code. */
  readonly warmUpMs: number;
  readonly roundMs: number;
  readonly rounds: number;
  /** The most requests in a round, or in a step of the warm-up. */
  readonly requestsMax: number;
}

/** Higher than the ID of every entry that a family adds to a stream. */
let unused = 1_000_000_000;

/** Fills in the placeholders of a case (cases.ts). */
export function requestsOf(commands: string, size: number): Requests {
  const random = new Prng(1);
  const lines = commands.replaceAll('^', `${size >> 1}`).split('; ');
  let drawn = 0;
  const draw = () => {
    drawn = random.below(size);
    return `${drawn}`;
  };
  return () => {
    unused++;
    return lines.map((line) =>
      line.replaceAll('%', `${unused}`).replaceAll('#', draw).replaceAll(' = ', ` ${drawn} `),
    );
  };
}

/**
 * Measures a case on servers that take turns.
 * @param workers as in `Ratio`; 0 for one pipeline
 * @returns for each server, the µs of CPU time per request in each round; null if it doesn't have one of
 *   the commands
 */
export async function measure(
  servers: readonly MeteredServer[],
  requests: Requests,
  effort: Effort,
  workers = 0,
): Promise<readonly (readonly number[] | null)[]> {
  const turns = [];
  for (const server of servers) {
    const warmUs = await warmUp(server, requests, effort, workers).catch(unlessUnknown);
    turns.push({ server, warmUs, costs: [] as number[] });
  }
  for (let round = 0; round < effort.rounds; round++) {
    for (const { server, warmUs, costs } of round % 2 === 0 ? turns : turns.toReversed()) {
      if (warmUs === null) continue;
      const count = Math.ceil((1000 * effort.roundMs) / Math.min(warmUs, ...costs));
      costs.push(await costOf(server, requests, Math.min(count, effort.requestsMax), workers));
    }
  }
  return turns.map(({ warmUs, costs }) => (warmUs === null ? null : costs));
}

/** Like `measure`, for a case whose data grows: one round of this many requests. */
export async function measureSeries(
  servers: readonly MeteredServer[],
  requests: Requests,
  count: number,
): Promise<readonly (readonly number[])[]> {
  const costs = [];
  for (const server of servers) costs.push([await costOf(server, requests, count)]);
  return costs;
}

/** Sends more and more requests. @returns the lowest µs per request */
async function warmUp(
  server: MeteredServer,
  requests: Requests,
  effort: Effort,
  workers: number,
): Promise<number> {
  let spentUs = 0;
  let lowestUs = Number.POSITIVE_INFINITY;
  for (let count = 1; count <= effort.requestsMax && spentUs < 1000 * effort.warmUpMs; count *= 4) {
    const costUs = await costOf(server, requests, count, workers);
    spentUs += count * costUs;
    lowestUs = Math.min(lowestUs, costUs);
  }
  return lowestUs;
}

async function costOf(
  server: MeteredServer,
  requests: Requests,
  count: number,
  workers = 0,
): Promise<number> {
  const all = Array.from({ length: count }, requests);
  return (
    (await (workers === 0 ? server.run(all.flat()) : server.runByWorkers(all, workers))) / count
  );
}

/** Rethrows an error unless it says that the server doesn't have a command. */
export function unlessUnknown(error: unknown): null {
  if (error instanceof CommandRefused && /unknown command|not supported/i.test(error.message))
    return null;
  throw error;
}
