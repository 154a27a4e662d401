import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { peakResidentBytes } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, spread, table } from '../runner/report.ts';
import { type Checkout, checkOut, here } from '../servers/checkout.ts';
import { LocalCluster } from '../servers/local-cluster.ts';

/** The writers that measure the failover beside idle connections. */
const FEW_WRITERS = 10;
const SETTLE_MS = 3000;

export const manyConnections: Benchmark = {
  name: 'gateway connections',
  summary: 'How much memory and time does the gateway need to move thousands of connections?',
  options: [
    count('busy', 'N', 'connections that write without a pause', 2000),
    count('idle', 'N', 'idle connections, in a second cluster; each takes two open files', 9500),
    count('kills', 'N', 'how often the leader is killed', 5),
    count('rest', 'MS', "the time from a node's restart to the next kill", SETTLE_MS),
    text('against', 'COMMIT', 'also measure this commit, which takes as long again'),
  ],
  quick: { busy: '20', idle: '50', kills: '1', rest: '0' },
  examples: ['--rest 0', '--against c839ed0'],
  run,
};

/** Connections that each count a key of their own, and check every reply. */
class Counters {
  readonly failures = new Set<string>();
  longestMs = 0;
  /** When each busy connection has sent its command in flight. */
  readonly sentMs = new Map<Socket, number>();
  private readonly sockets: Socket[] = [];

  /** @returns a function that sends the next command, and keeps doing that if the connection is busy */
  async open(port: number, isBusy: boolean): Promise<() => Promise<unknown>> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    const request = encodeRequest(['INCR', `counter:${this.sockets.push(socket)}`]);
    let value = 0;
    const send = () => {
      if (isBusy) this.sentMs.set(socket, performance.now());
      socket.write(request);
    };
    socket
      .on('error', () => {})
      .on('close', () => {
        this.sentMs.delete(socket);
        this.failures.add('a connection has closed');
      });
    socket.on('data', (reply) => {
      if (String(reply) !== `:${++value}\r\n`)
        this.failures.add(`a wrong reply: ${reply}`.replace(/:\d+\s*$/, 'a number'));
      if (!isBusy || value === 1) return;
      this.longestMs = Math.max(this.longestMs, performance.now() - this.sentMs.get(socket)!);
      send();
    });
    const next = async () => {
      send();
      if (!socket.closed) await Promise.race([once(socket, 'data'), once(socket, 'close')]);
    };
    await next();
    return next;
  }

  /** The longest wait from now until each busy connection has had the reply to a new command. */
  async longestWait(forMs: number): Promise<number> {
    this.longestMs = 0;
    const untilMs = performance.now() + forMs;
    while (Math.min(...this.sentMs.values()) < untilMs) await sleep(100);
    return this.longestMs;
  }

  close(): void {
    for (const socket of this.sockets) socket.removeAllListeners('close').destroy();
  }
}

async function measure(context: BenchContext, checkout: Checkout, busy: number, idle: number) {
  const { settings } = context;
  const cluster = new LocalCluster(context, checkout);
  const counters = new Counters();
  context.onEnd(async () => counters.close());
  context.progress(`${busy} busy and ${idle} idle connections`);
  await cluster.leader();
  const sends: (() => Promise<unknown>)[] = [];
  while (sends.length < busy + idle) {
    const length = Math.min(200, busy + idle - sends.length);
    const open = (_: unknown, i: number) =>
      counters.open(cluster.gatewayPort, sends.length + i < busy);
    sends.push(...(await Promise.all(Array.from({ length }, open))));
  }
  await Promise.all(sends.slice(0, busy).map((send) => send()));
  await sleep(settings.count('rest', 0, 600_000));
  const usualMs = await counters.longestWait(1000);
  const failoverMs: number[] = [];
  for (let kills = settings.count('kills', 1, 1000); kills > 0; kills--) {
    await cluster.killLeader();
    failoverMs.push(await counters.longestWait(1000));
    await cluster.restartNodes();
    await sleep(settings.count('rest', 0, 600_000));
  }
  await Promise.all(sends.slice(busy).map((send) => send()));
  const peakMiB = Math.round(peakResidentBytes(cluster.pid) / 2 ** 20);
  counters.close();
  await cluster.stop();
  const build = checkout === here ? '' : ` (${checkout.title.split(' ')[0]})`;
  return { build, busy, idle, usualMs, failoverMs, peakMiB, failures: [...counters.failures] };
}

async function run(context: BenchContext): Promise<Report> {
  const { directory, settings } = context;
  const against = settings.has('against')
    ? [await checkOut(context, settings.text('against'))]
    : [];
  const crowds = [
    [FEW_WRITERS, 0],
    [settings.count('busy', 1, 100_000), 0],
    [FEW_WRITERS, settings.count('idle', 0, 100_000)],
  ] as const;
  const cases: Awaited<ReturnType<typeof measure>>[] = [];
  for (const [busy, idle] of crowds) {
    for (const checkout of [here, ...against]) {
      const inFolder = { ...context, directory: join(directory, `cluster-${cases.length}`) };
      cases.push(await measure(inFolder, checkout, busy, idle));
    }
  }
  const rows = cases.map(({ build, busy, failoverMs, idle, peakMiB, usualMs }) => [
    `${perSecond(busy)} busy, ${perSecond(idle)} idle${build}`,
    ms(usualMs),
    spread(failoverMs, ms),
    `${peakMiB}`,
  ]);
  return {
    lines: [
      '`dkvs cluster` with three nodes. The longest wait of any connection in ms, and the peak memory of the',
      "gateway's process. Every reply is checked, and in the end all idle connections write concurrently.",
      '',
      ...table(['connections', 'without a fault', 'after kill -9 of the leader', 'MiB'], rows),
    ],
    results: { cases },
    failures: cases.flatMap(({ failures }) => failures),
  };
}
