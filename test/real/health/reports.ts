import type { Status } from '../../../src/protocol/status.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import type { Cluster } from '../cluster.ts';

export const statusOf = async (cluster: Cluster, name: string): Promise<Status> =>
  (await cluster.runningStatus(name)) as unknown as Status;

/** Waits until the node has this problem, or doesn't have it. */
export async function untilProblem(cluster: Cluster, name: string, code: string, has = true) {
  await until(
    async () => (await statusOf(cluster, name)).problems.some((one) => one.code === code) === has,
    () => `${has ? 'the' : 'the end of the'} problem ${code} on ${name}`,
  );
}

export const dkvsStatus = (cluster: Cluster, ...flags: readonly string[]) =>
  runDkvs(['status', ...cluster.cliFlags, '--timeout=60s', ...flags]);
