import { type LoadOrder, runClean } from '../load/load.ts';
import { LEAD_IN_SECONDS } from '../load/warm-up.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { startAnswering } from '../servers/baselines.ts';
import { type Run, runOf } from './speed.ts';

const PORTS = 60;

const ROUNDS = 3;
const SECONDS = 1;

/** What the load generator can do against a server that does nothing. */
export interface LoadCost {
  readonly title: string;
  /** The runs with each number of clients. */
  readonly runs: readonly (readonly Run[])[];
}

const protocols: readonly {
  readonly title: string;
  readonly server: 'answer-net' | 'answer-etcd';
  readonly order: Partial<LoadOrder>;
}[] = [
  { title: 'SET, as for DKVS', server: 'answer-net', order: {} },
  { title: 'Put, as for etcd', server: 'answer-etcd', order: { protocol: 'etcd' } },
  { title: 'SET and WAIT, as for Redis', server: 'answer-net', order: { replicas: 1 } },
];

/** The protocols take turns. */
export async function measureLoadCosts(
  context: BenchContext,
  clients: readonly number[],
  data: Partial<LoadOrder>,
): Promise<readonly LoadCost[]> {
  const costs = [];
  for (const [i, { title, server, order }] of protocols.entries()) {
    const { port } = await startAnswering(context, context.port + PORTS + i, server);
    const load = { ...data, ...order, port, leadInSeconds: LEAD_IN_SECONDS, seconds: SECONDS };
    await runClean(context, { ...load, connections: 64 });
    costs.push({ title, load, runs: clients.map((): Run[] => []) });
  }
  for (let round = 0; round < ROUNDS; round++) {
    for (const [i, connections] of clients.entries()) {
      for (const { load, runs } of costs) {
        runs[i]!.push(runOf(await runClean(context, { ...load, connections })));
      }
    }
  }
  return costs.map(({ title, runs }) => ({ title, runs }));
}
