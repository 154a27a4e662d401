import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { sleep } from '../../until.ts';
import { type Cluster, USUAL_TIMING, withCluster } from '../cluster.ts';
import {
  counter,
  lockedSum,
  messages,
  sharedCounter,
  type Task,
  transfers,
  updates,
} from './tasks.ts';

const SECONDS = 20;
const INSTANCES = 3;
/** Of each task, between two steps. It leaves processor time to the nodes. */
const PAUSE_MS = 5;
const CALM_MS = 500;
/** A busy machine needs long to start all nodes again, and until then no call can end. */
const TIMEOUT = '2m';

const randomOf = (names: readonly string[]): string =>
  names[Math.floor(Math.random() * names.length)]!;

/** What happens to the nodes, in turn. */
const FAULTS: Readonly<Record<string, (cluster: Cluster) => Promise<void>>> = {
  async 'kill -9 of the leader'(cluster) {
    await restarted(cluster, await cluster.leader(), (name) => cluster.kill(name));
  },
  async 'frozen leader'(cluster) {
    const leader = await cluster.leader();
    cluster.freeze(leader);
    await cluster.leader(cluster.others(leader));
    await sleep(1000 * Math.random());
    cluster.thaw(leader);
  },
  async 'rolling restart'(cluster) {
    for (const name of cluster.names) {
      await restarted(cluster, name, () => cluster.stop(name));
    }
  },
  async 'kill -9 of a follower'(cluster) {
    const follower = randomOf(cluster.others(await cluster.leader()));
    await restarted(cluster, follower, () => cluster.kill(follower));
  },
  async 'frozen follower'(cluster) {
    const follower = randomOf(cluster.others(await cluster.leader()));
    cluster.freeze(follower);
    await sleep(3000 * Math.random());
    cluster.thaw(follower);
  },
  async 'kill -9 of all nodes'(cluster) {
    await cluster.killAll();
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
  },
};

async function restarted(
  cluster: Cluster,
  name: string,
  end: (name: string) => Promise<void>,
): Promise<void> {
  await end(name);
  await cluster.start(name);
  await cluster.caughtUp();
}

describe('a service with three instances', () => {
  it('gets no error and no wrong result, whatever happens to the nodes', async (test) => {
    await withCluster(USUAL_TIMING, async (cluster) => {
      const nodes = cluster.addresses;
      const instances = Array.from({ length: INSTANCES }, () =>
        connect(nodes, { ...cluster.libraryOptions(), timeout: TIMEOUT }),
      );
      test.after(() => instances.map((db) => db.close()));
      const tasks: Readonly<Record<string, Task>> = {
        counter: counter(instances[0]!, 'own'),
        sharedCounter: sharedCounter(instances),
        transfers: await transfers(instances),
        updates: await updates(instances),
        lockedSum: lockedSum(instances),
        messages: await messages(instances),
      };
      const endMs = performance.now() + SECONDS * 1000;
      const steps: Record<string, number> = {};
      const longestMs: Record<string, number> = {};
      const errors: string[] = [];
      let fault = 'start';
      const isOver = () => performance.now() >= endMs || errors.length > 0;
      const repeat = async (name: string, task: Task) => {
        while (!isOver()) {
          const [during, startMs] = [fault, performance.now()];
          await task.step().catch((error: Error) => {
            errors.push(`${fault}: ${name}: ${error.stack}`);
          });
          steps[name] = (steps[name] ?? 0) + 1;
          const stepMs = Math.round(performance.now() - startMs);
          longestMs[during] = Math.max(longestMs[during] ?? 0, stepMs);
          await sleep(PAUSE_MS);
        }
      };
      const running = Object.entries(tasks).flatMap(([name, task]) => {
        const isAlone = name === 'counter' || name === 'messages';
        return Array.from({ length: isAlone ? 1 : 2 * INSTANCES }, () => repeat(name, task));
      });
      let faults = 0;
      while (!isOver()) {
        const names = Object.keys(FAULTS);
        fault = names[faults++ % names.length]!;
        await FAULTS[fault]!(cluster);
        await cluster.caughtUp();
        await sleep(CALM_MS);
      }
      await Promise.all(running);
      assert.deepEqual(errors, []);
      for (const task of Object.values(tasks)) await task.check();
      test.diagnostic(`${faults} faults; steps: ${JSON.stringify(steps)}`);
      test.diagnostic(`longest step in ms, by fault: ${JSON.stringify(longestMs)}`);
    });
  });
});
