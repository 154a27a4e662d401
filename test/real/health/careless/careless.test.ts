import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng } from '../../../../src/base/prng.ts';
import { setting } from '../../../amount.ts';
import { pick } from '../../../kv/generated/syntax.ts';
import { reportProgress } from '../../../runner/messages.ts';
import { firstSeed, seeds } from '../../../seeds.ts';
import { sleep, until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import type { Endpoint } from '../../endpoint.ts';
import { production } from '../../profile.ts';
import { DKVS } from '../../program.ts';
import { realCgroups } from '../cgroups.ts';
import { budgetOf, MIB } from '../limited-node.ts';
import { peakBytesOf } from '../peak-memory.ts';
import { statusOf } from '../reports.ts';
import { RUNTIMES, type Runtime } from '../runtimes.ts';
import { ACTS } from './acts.ts';
import { CarelessProgram } from './careless-program.ts';
import { Ballast, setupRequests } from './data.ts';
import { PoliteProgram } from './polite-program.ts';

/*
 * Careless programs act in rounds against a full cluster in the configuration of Production, while polite
 * ones keep working. Each seed has every act once, in its own company, and at a node or at a gateway.
 *
 * To find the cause of a failure, DKVS_CARELESS_ACTS names acts that run one after the other. Then the
 * kernel doesn't enforce the limit, so the test shows by how much a node exceeds it.
 */

const CHOSEN = process.env['DKVS_CARELESS_ACTS']?.split(',');
/** A round ends when its programs have been idle for this long, although the cluster has answered. */
const IDLE_MS = 2000;
/** How much of each node's log a failed round shows. */
const LOG_CHARS = 3000;
/** An empty node keeps a few pages, and its users. */
const EMPTY_DATA_BYTES = 2 * MIB;

/** How the acts meet a cluster. */
interface Trial {
  readonly seed: number;
  readonly mebibytes: number;
  readonly actsPerRound: number;
}

const TRIALS: readonly Trial[] = [
  ...seeds(3).map((seed) => ({ seed, mebibytes: 512, actsPerRound: 3 })),
  // A full node of this size has no memory for several acts at once (docs/reference/limits.md).
  { seed: firstSeed + 2, mebibytes: 256, actsPerRound: 1 },
];

for (const { seed, mebibytes, actsPerRound } of TRIALS) {
  const runtime = RUNTIMES[seed % RUNTIMES.length]!;
  const limitBytes = setting('DKVS_MEMORY_MIB', mebibytes) * MIB;
  test(`full nodes of ${limitBytes / MIB} MiB survive the careless programs of seed ${seed}, on "${runtime.name}"`, {
    skip: runtime.skip,
  }, async (t) => {
    const random = new Prng(seed);
    const cluster = await limitedCluster(t, runtime, limitBytes);
    const leader = await cluster.leader();
    const { term } = await statusOf(cluster, leader);
    const entrances = await entrancesOf(cluster, leader);
    for (const request of setupRequests()) await cluster.client.command(request);
    const polite: PoliteProgram[] = [];
    for (const [name, endpoint] of entrances) {
      polite.push(new PoliteProgram(`polite at ${name}`));
      await polite.at(-1)!.start(endpoint);
    }

    const ballast = new Ballast(cluster.client);
    const names = [...(CHOSEN ?? Object.keys(ACTS))];
    const faults: string[] = [];
    while (names.length > 0) {
      await ballast.fill();
      if (random.chance(0.5)) await ballast.remove(budgetOf(limitBytes) / 50);
      const programs = new Map<string, CarelessProgram>();
      try {
        for (const name of takeRound(names, CHOSEN ? 1 : actsPerRound, random)) {
          const [entrance, endpoint] = pick(random, [entrances[0]!, pick(random, entrances)]);
          const program = new CarelessProgram();
          programs.set(`${name} at ${entrance}`, program);
          await program.start(ACTS[name]!, endpoint, random.fork());
        }
        await untilIdle([...programs.values()], polite);
        for (const [name, { sentBytes }] of programs) assert.ok(sentBytes > 0, name);
      } catch (error) {
        for (const name of cluster.names) t.diagnostic(cluster.log(name).slice(-LOG_CHARS));
        throw error;
      } finally {
        for (const [name, { summary }] of programs) t.diagnostic(`${name}: ${summary}`);
        for (const program of programs.values()) program.close();
      }
      const during = [...programs.keys()].join(', ');
      for (const name of cluster.names)
        assert.ok(cluster.isRunning(name), `${name} has ended during ${during}`);
      const peaks = cluster.names.map((name) => peakBytesOf(cluster.pid(name)));
      const peaksText = `${peaks.map((bytes) => Math.round(bytes / MIB)).join(', ')} MiB`;
      t.diagnostic(`the peaks so far: ${peaksText}`);
      const found = polite.flatMap((program) => [...program.faults]);
      for (const program of polite) program.faults.clear();
      if (Math.max(...peaks) >= limitBytes) found.push(`the nodes have used ${peaksText}`);
      faults.push(...found.map((fault) => `${during}: ${fault}`));
      await untilReleased(cluster, leader);
      reportProgress();
    }

    await Promise.all(polite.map((program) => program.stop()));
    t.diagnostic(
      `the longest wait: ${Math.round(Math.max(...polite.map((one) => one.longestMs)))} ms`,
    );
    assert.deepEqual([...faults, ...polite.flatMap((program) => [...program.faults])], []);
    assert.equal((await statusOf(cluster, leader)).term, term, 'there was an election');
    await cluster.client.command(['FLUSHALL']);
    for (const name of cluster.names) await untilEmpty(cluster, name, limitBytes);
  });
}

/** Removes the acts of one round. All programs have the same host, and a full node may refuse a host that
 *  has hundreds of connections. So those with few connections come first. */
function takeRound(names: string[], count: number, random: Prng): string[] {
  const taken: string[] = [];
  while (taken.length < count && names.length > 0)
    taken.push(...names.splice(CHOSEN ? 0 : random.below(names.length), 1));
  return taken.sort((a, b) => ACTS[a]!.connections - ACTS[b]!.connections);
}

/** Three nodes whose limit the kernel enforces, if this process may create cgroups. */
async function limitedCluster(
  t: TestContext,
  runtime: Runtime,
  limitBytes: number,
): Promise<Cluster> {
  const cages = CHOSEN === undefined ? realCgroups(['n1', 'n2', 'n3'], limitBytes) : null;
  t.diagnostic(cages === null ? 'nothing enforces the limit' : 'the kernel enforces the limit');
  const command = [...runtime.node, DKVS[1]] as const;
  const starting = Cluster.start({
    profile: production(),
    flags: () => [`--memory-limit=${cages === null ? limitBytes : 'auto'}`, '--allow-flushall'],
    program: (name) => cages?.around(name, command) ?? command,
  });
  t.after(async () => {
    await (await starting.catch(() => null))?.close();
    cages?.close();
  });
  const cluster = await starting;
  for (const name of cluster.names) peakBytesOf(cluster.pid(name));
  return cluster;
}

/** The leader, and then two gateways. */
async function entrancesOf(cluster: Cluster, leader: string): Promise<[string, Endpoint][]> {
  const entrances: [string, Endpoint][] = [['the leader', cluster.atNode(leader)]];
  for (const number of [1, 2]) {
    const port = cluster.gatewayPort + 1 - number;
    await cluster.startGateway({ port });
    entrances.push([`gateway ${number}`, cluster.atGateway('app', port)]);
  }
  return entrances;
}

async function untilIdle(
  careless: readonly CarelessProgram[],
  polite: readonly PoliteProgram[],
): Promise<void> {
  const progress = () => careless.reduce((sum, program) => sum + program.progress, 0);
  for (let before = -1; progress() > before;) {
    before = progress();
    for (const program of polite) {
      const { passes } = program;
      await until(
        () => program.hasEnded || program.passes > passes + 1,
        () => `the reply to ${program.sent}`,
      );
    }
    await sleep(IDLE_MS);
  }
}

/** The commands of closed programs still run. Waits until they have released their memory. */
async function untilReleased(cluster: Cluster, leader: string): Promise<void> {
  const isReleased = async () => (await statusOf(cluster, leader)).memory!.clientsUsedBytes === 0;
  await until(isReleased, () => `an empty account of clients on ${leader}`);
}

/** Waits until the accounts are back at zero, and the data has its whole budget again. */
async function untilEmpty(cluster: Cluster, name: string, limitBytes: number): Promise<void> {
  let text = '';
  const isEmpty = async () => {
    const memory = (await statusOf(cluster, name)).memory!;
    text = JSON.stringify(memory);
    return (
      memory.dataUsedBytes < EMPTY_DATA_BYTES &&
      memory.clientsUsedBytes === 0 &&
      memory.dataLimitBytes === budgetOf(limitBytes)
    );
  };
  await until(isEmpty, () => `empty accounts on ${name}: ${text}`);
}
