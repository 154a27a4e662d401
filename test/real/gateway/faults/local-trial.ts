import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect } from '../../../../src/api/client.ts';
import type { NodeAction } from '../../../../src/page/live-cluster.ts';
import { until } from '../../../until.ts';
import { Operator } from '../../operator.ts';
import { press, startLocalCluster } from '../../redis/local-address/local-cluster.ts';
import { type Fault, NAMES, Trial } from './trial.ts';
import type { Library } from './users.ts';

/** Starts a fresh `dkvs cluster`, and these libraries at the URL that it prints. */
export async function startLocalTrial(
  t: TestContext,
  libraries: readonly Library[],
  electionTimeoutMs: number,
) {
  const operator = await Operator.create();
  const addresses = NAMES.map((_, i) => operator.address(i));
  const admin = connect(addresses);
  const trial = new Trial(admin, addresses);
  t.after(() => trial.close().then(() => operator.close()));
  const { cluster, page, url } = await startLocalCluster(operator, electionTimeoutMs);
  await trial.load.start(libraries, url);

  const button = (action: NodeAction) => (name: string) => press(page, action, name);

  /** The fields of the node's INFO that are numbers. */
  async function infoOf(name: string): Promise<Record<string, number>> {
    const address = addresses[NAMES.indexOf(name)]!;
    const ask = () => admin.commandTo(address, ['INFO']).catch(() => null);
    const reply = await until(ask, () => `INFO of ${name}`);
    const text = 'bytes' in reply ? Buffer.from(reply.bytes).toString() : '';
    return Object.fromEntries([...text.matchAll(/^(\w+):(\d+)$/gm)].map(([, k, v]) => [k, +v!]));
  }

  /** Unlike the page's button, a signal gives `dkvs cluster` no warning. */
  const signal = (sent: NodeJS.Signals) => async (name: string) => {
    const seen = cluster.output.length;
    process.kill((await infoOf(name))['process_id']!, sent);
    await until(
      () => cluster.output.includes(`${name} has ended`, seen),
      () => `the end of ${name}`,
    );
  };

  async function lose(name: string): Promise<void> {
    await signal('SIGKILL')(name);
    rmSync(join(operator.directory, 'dkvs-data', name), { recursive: true });
  }

  const faults = {
    kill: { begin: signal('SIGKILL'), repair: button('start'), isSilent: false },
    freeze: { begin: button('freeze'), repair: button('continue'), isSilent: true },
    partition: { begin: button('cut-off'), repair: button('connect'), isSilent: true },
    restart: { begin: signal('SIGTERM'), repair: button('start'), isSilent: false },
    replacement: { begin: lose, repair: button('replace'), isSilent: false },
  } satisfies Record<string, Fault>;
  return { trial, faults };
}
