import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../src/api/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../src/client/errors.ts';
import { Histogram } from '../load/histogram.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, spread, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';

const CLIENTS = 8;
const VALUE = 'x'.repeat(256);
const TITLES = { none: 'no restart', follower: 'a follower', leader: 'the leader' } as const;

type Restarted = keyof typeof TITLES;

export const plannedRestart: Benchmark = {
  name: 'restart rolling',
  summary: 'What do clients notice when each node is restarted, as for an upgrade?',
  options: [
    count('rounds', 'N', 'restarts of each of the three nodes', 5),
    count('rate', 'N', 'SETs per second of all clients', 800),
  ],
  quick: { rounds: '1' },
  examples: ['--rounds 20'],
  run: measure,
};

async function measure(context: BenchContext): Promise<Report> {
  const rounds = context.settings.count('rounds', 1, 1000);
  const rate = context.settings.count('rate', CLIENTS, 100_000);
  const cluster = await BenchCluster.start(context);
  await cluster.steady();
  const load = new SteadyLoad(cluster.supervisor.addresses, rate);
  context.onEnd(() => load.stop());
  await sleep(2000);
  const found: Record<Restarted, Histogram[]> = { none: [], follower: [], leader: [] };
  for (let round = 1; round <= rounds; round++) {
    for (const name of cluster.names) {
      const leader = await cluster.steady();
      const kind = leader.name === name ? 'leader' : 'follower';
      const begunAtMs = performance.now();
      const during = await load.during(async () => {
        await cluster.supervisor.stop(name);
        await cluster.supervisor.start(name);
      });
      const tookMs = performance.now() - begunAtMs;
      found[kind].push(during);
      await cluster.steady();
      // As long, so that other work on the machine affects both alike.
      found.none.push(await load.during(() => sleep(tookMs)));
      context.progress(
        `${round}/${rounds}, ${TITLES[kind]}: p99 ${ms(during.percentileMs(99))} ms`,
      );
    }
  }
  await load.stop();
  return report(found, load.failures, rate);
}

/** Clients that each send a SET at even intervals. If one is late, the next ones are, too: a latency
 *  counts from the moment when the command was due. Each task begins without such a delay. */
class SteadyLoad {
  /** Commands without a reply. */
  readonly failures: string[] = [];
  private latency = new Histogram();
  private sinceMs = performance.now();
  private isStopped = false;
  private readonly running: Promise<unknown>;

  constructor(nodes: readonly string[], ratePerSecond: number) {
    const intervalMs = (1000 * CLIENTS) / ratePerSecond;
    const firstMs = performance.now();
    const clients = Array.from({ length: CLIENTS }, (_, i) =>
      this.send(connect(nodes), i, firstMs + (i * intervalMs) / CLIENTS, intervalMs),
    );
    this.running = Promise.all(clients);
    // `stop` reports a failure.
    this.running.catch(() => {});
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
  }

  /** The latencies of the commands that end during the task, or were due in it and end later. */
  async during(task: () => Promise<void>): Promise<Histogram> {
    const latency = new Histogram();
    this.latency = latency;
    this.sinceMs = performance.now();
    await task();
    this.latency = new Histogram();
    return latency;
  }

  private async send(client: Client, key: number, firstMs: number, intervalMs: number) {
    for (let dueMs = firstMs; !this.isStopped; dueMs += intervalMs) {
      dueMs = Math.max(dueMs, this.sinceMs);
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      const { latency } = this;
      try {
        await client.command(['SET', `key:${key}`, VALUE]);
      } catch (error) {
        const isOutcome = error instanceof UnavailableError || error instanceof UnknownOutcomeError;
        if (!isOutcome) throw error;
        this.failures.push(error.message);
      }
      latency.record(performance.now() - dueMs);
    }
    client.close();
  }
}

function report(
  found: Readonly<Record<Restarted, readonly Histogram[]>>,
  errors: readonly string[],
  rate: number,
): Report {
  const kinds = (Object.keys(TITLES) as Restarted[]).filter((kind) => found[kind].length > 0);
  const summaries = kinds.map((kind) => {
    const percentiles = (percent: number) => found[kind].map((one) => one.percentileMs(percent));
    const [p50, p99, max] = [50, 99, 100].map(percentiles);
    return { kind, p50: p50!, p99: p99!, max: max! };
  });
  return {
    lines: [
      `${CLIENTS} clients, ${perSecond(rate)} SETs per second; each node in turn gets SIGTERM and starts again`,
      'ms since a SET was due, from the SIGTERM until the node is ready: medians of the restarts (min-max)',
      '',
      ...table(
        ['restarted', 'times', 'p50', 'p99', 'longest'],
        summaries.map(({ kind, p50, p99, max }) => [
          TITLES[kind],
          String(p50.length),
          ...[p50, p99, max].map((values) => spread(values, ms)),
        ]),
      ),
      '',
      `SETs without a reply: ${errors.length}`,
    ],
    results: { restarts: summaries, errors: errors.length },
    failures: errors,
  };
}
