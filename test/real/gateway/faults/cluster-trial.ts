import type { TestContext } from 'node:test';
import { Cluster } from '../../cluster.ts';
import { DKVS } from '../../program.ts';
import { type Fault, Trial } from './trial.ts';
import type { Library } from './users.ts';

/** Starts three nodes, `dkvs gateway`, and these libraries at the gateway. */
export async function startTrial(
  t: TestContext,
  libraries: readonly Library[],
  electionTimeoutMs: number,
) {
  const cluster = await Cluster.start({
    program: () => DKVS,
    electionTimeoutMs: () => electionTimeoutMs,
  });
  const trial = new Trial(cluster.connect(), cluster.addresses);
  t.after(() => trial.close().then(() => cluster.close()));
  await cluster.startGateway();
  await trial.load.start(libraries, cluster.atGateway().url);

  const start = (name: string) => cluster.start(name);
  const faults = {
    kill: { begin: (name) => cluster.kill(name), repair: start, isSilent: false },
    freeze: {
      begin: (name) => cluster.freeze(name),
      repair: (name) => cluster.thaw(name),
      isSilent: true,
    },
    partition: {
      begin: (name) => cluster.cutOff(name),
      repair: (name) => cluster.reconnect(name),
      isSilent: true,
    },
    restart: { begin: (name) => cluster.stop(name), repair: start, isSilent: false },
  } satisfies Record<string, Fault>;
  return { cluster, trial, faults };
}
