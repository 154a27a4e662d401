import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { LoadRefused } from '../load/load.ts';
import { openSocket } from '../load/open-socket.ts';
import { costOf, cpuMs } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, type Report, table } from '../runner/report.ts';
import { type Checkout, checkOut, here } from '../servers/checkout.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { startGateway } from '../servers/gateway.ts';

const TEXT = 'm'.repeat(100);
const PUBLISH = encodeRequest(['PUBLISH', 'news', TEXT]);
const MESSAGE_BYTES = encodeRequest(['message', 'news', TEXT]).length;
const PAUSE_MS = 10;
const DELIVERY_MS_MAX = 30_000;
/** The gateway listens this far above the first node, and each cluster this far above the last. */
const PORTS_APART = 10;

export const subscribers: Benchmark = {
  name: 'gateway subscribers',
  summary: 'What does a message cost for many subscribers of a gateway, and who pays?',
  options: [
    count('subscribers', 'N', 'subscribers of one channel', 1000),
    count('messages', 'N', 'messages of a measurement', 100),
    count('rounds', 'N', 'measurements of each build', 5),
    text('against', 'COMMIT', "also measure this commit's nodes and gateway, by turns"),
  ],
  quick: { subscribers: '20', messages: '10', rounds: '1' },
  examples: ['--against c839ed0', '--subscribers 1'],
  run,
};

/** The median time until the last subscriber has a message, and the CPU time for each message. */
interface Sample {
  readonly latencyMs: number;
  readonly leaderMs: number;
  readonly followersMs: number;
  readonly gatewayMs: number;
}

/** Starts a cluster, its gateway and the subscribers. @returns a function that takes one sample */
async function prepare(context: BenchContext, checkout: Checkout): Promise<() => Promise<Sample>> {
  const { onEnd, settings } = context;
  const cluster = await BenchCluster.start(context, {
    program: [process.execPath, checkout.dkvs],
    flags: () => ['--election-timeout=3s'],
  });
  const { name } = await cluster.steady();
  const port = context.port + PORTS_APART;
  const gateway = await startGateway(context, port, cluster.supervisor.addresses, [], checkout);
  const open = async () => {
    const socket = await openSocket(port, null);
    onEnd(async () => void socket.destroy());
    return socket;
  };
  const audience = settings.count('subscribers', 1, 100_000);
  const publisher = (await open()).resume();
  let missingBytes = 0;
  let onDelivered = () => {};
  for (let i = 0; i < audience; i++) {
    const socket = await open();
    socket.write(encodeRequest(['SUBSCRIBE', 'news']));
    await once(socket, 'data');
    socket.on('data', ({ length }) => (missingBytes -= length) === 0 && onDelivered());
  }
  const publish = () =>
    new Promise<void>((resolve, reject) => {
      const timer = setTimeout(reject, DELIVERY_MS_MAX, new LoadRefused('a message is missing'));
      missingBytes = audience * MESSAGE_BYTES;
      onDelivered = () => {
        clearTimeout(timer);
        resolve();
      };
      publisher.write(PUBLISH);
    });
  const messages = settings.count('messages', 1, 1_000_000);
  const leader = cluster.pidOf(name);
  const pids = [leader, gateway, ...cluster.pids.filter((pid) => pid !== leader)];
  return async () => {
    const latencies: number[] = [];
    const { costs } = await costOf(pids, async () => {
      while (latencies.length < messages) {
        await sleep(PAUSE_MS);
        const beganMs = performance.now();
        await publish();
        latencies.push(performance.now() - beganMs);
      }
    });
    const [leaderMs = 0, gatewayMs = 0, ...others] = costs.map((cost) => cpuMs(cost) / messages);
    const followersMs = others.reduce((sum, one) => sum + one);
    return { latencyMs: median(latencies), leaderMs, followersMs, gatewayMs };
  };
}

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const against = settings.has('against')
    ? [await checkOut(context, settings.text('against'))]
    : [];
  const builds: { title: string; measure: () => Promise<Sample>; samples: Sample[] }[] = [];
  for (const [at, checkout] of [here, ...against].entries()) {
    const directory = join(context.directory, `cluster-${at}`);
    const port = context.port + 2 * at * PORTS_APART;
    const measure = await prepare({ ...context, directory, port }, checkout);
    await measure();
    const title = checkout === here ? 'this tree' : checkout.title.split(' ')[0]!;
    builds.push({ title, measure, samples: [] });
  }
  for (let rounds = settings.count('rounds', 1, 1000); rounds > 0; rounds--)
    for (const { measure, samples } of builds) samples.push(await measure());
  const figures = ['latencyMs', 'leaderMs', 'followersMs', 'gatewayMs'] as const;
  const rows = builds.map(({ samples, title }) => [
    title,
    ...figures.map((figure) => ms(median(samples.map((sample) => sample[figure])))),
  ]);
  return {
    lines: [
      `Three nodes, a gateway, and ${settings.count('subscribers', 1, 100_000)} subscribers of one channel.`,
      `Each message has ${TEXT.length} bytes, and follows a pause of ${PAUSE_MS} ms. Medians, in ms for each message.`,
      '',
      ...table(['build', 'until the last has it', "leader's CPU", "followers'", "gateway's"], rows),
    ],
    results: { builds: builds.map(({ samples, title }) => ({ title, samples })) },
    failures: [],
  };
}
