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
}

/** A warm-up also ends once it sends this many requests at a time. */
const WARM_UP_REQUESTS_MAX = 32_768;

/** Higher than the ID of every entry that a family adds to a stream. */
let unused = 1_000_000_000;

/** Fills in the placeholders of a case (cases.ts). */
export function requestsOf(commands: string, size: number): Requests {
  const random = new Prng(1);
  const lines = commands.replaceAll('^', `${size >> 1}`).split('; ');
  return () => {
    unused++;
    return lines.map((line) =>
      line.replaceAll('%', `${unused}`).replaceAll('#', () => `${random.below(size)}`),
    );
  };
}

/**
 * Measures a case on servers that take turns.
 * @returns for each server, the µs of CPU time per request in each round; null if it doesn't have one of
 *   the commands
 */
export async function measure(
  servers: readonly MeteredServer[],
  requests: Requests,
  { warmUpMs, roundMs, rounds }: Effort,
): Promise<readonly (readonly number[] | null)[]> {
  const turns = [];
  for (const server of servers) {
    const costUs = await warmUp(server, requests, warmUpMs).catch(unlessUnknown);
    const count = costUs === null ? null : Math.ceil((1000 * roundMs) / costUs);
    turns.push({ server, count, costs: [] as number[] });
  }
  for (let round = 0; round < rounds; round++) {
    for (const { server, count, costs } of round % 2 === 0 ? turns : turns.toReversed())
      if (count !== null) costs.push(await costOf(server, requests, count));
  }
  return turns.map(({ count, costs }) => (count === null ? null : costs));
}

/** Sends more and more requests. @returns the µs per request at the end */
async function warmUp(server: MeteredServer, requests: Requests, ms: number): Promise<number> {
  let spentUs = 0;
  for (let count = 1; ; count *= 2) {
    const costUs = await costOf(server, requests, count);
    spentUs += count * costUs;
    if (spentUs >= 1000 * ms || count >= WARM_UP_REQUESTS_MAX) return costUs;
  }
}

const costOf = async (server: MeteredServer, requests: Requests, count: number): Promise<number> =>
  (await server.run(Array.from({ length: count }, requests).flat())) / count;

/** Rethrows an error unless it says that the server doesn't have a command. */
export function unlessUnknown(error: unknown): null {
  if (error instanceof CommandRefused && /unknown command|not supported/i.test(error.message))
    return null;
  throw error;
}
