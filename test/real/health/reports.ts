import { main } from '../../../src/cli/main.ts';
import type { Status } from '../../../src/protocol/status.ts';
import { FakeIo } from '../../cli/fake-io.ts';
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

export async function dkvsStatus(cluster: Cluster, ...flags: readonly string[]) {
  const io = new FakeIo();
  const args = ['status', ...cluster.cliFlags, '--timeout=60s', ...flags];
  return { code: await main(args, io), out: io.stdout.text, err: io.stderr.text };
}
