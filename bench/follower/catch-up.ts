import { Histogram } from '../load/histogram.ts';
import { fill, runLoad } from '../load/load.ts';
import { NodeEvents } from '../measure/node-events.ts';
import { giveWay } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, table } from '../runner/report.ts';
import { inScope } from '../runner/undo.ts';
import { BenchCluster } from '../servers/cluster.ts';

const CLIENTS = 64;
const WINDOW_MS = 1000;
/** Leaves some of two cores to the follower that catches up. */
const RATE = 2000;
/** With small values, the log still has every missed write; with large ones, it doesn't. */
const VALUES = { log: 1, snapshot: 256 } as const;

export const catchUp: Benchmark = {
  name: 'follower catch-up',
  summary: 'How fast does a follower catch up after missing writes, and what does it cost?',
  options: [
    count('writes', 'N', 'writes that the follower misses', 1_000_000),
    count('seconds', 'S', 'duration of the measurements before and after', 20),
    count('limit', 'S', 'duration of the load while the follower catches up', 60),
  ],
  quick: { writes: '100000', seconds: '5', limit: '15' },
  examples: ['--writes 3000000 --limit 180'],
  run: measure,
};

async function measure(context: BenchContext): Promise<Report> {
  const writes = context.settings.count('writes', 1, 1e9);
  const rows: string[][] = [];
  const results: Record<string, unknown> = {};
  const failures: string[] = [];
  for (const [source, valueBytes] of Object.entries(VALUES)) {
    const found = await inScope(context, source, (inner) => missWrites(inner, writes, valueBytes));
    const [away, back, there] = found.p99Ms;
    if (back > 2 * away) {
      failures.push(
        `${source}: p99 was ${(back / away).toFixed(2)} times as long while catching up`,
      );
    }
    rows.push([
      `from the ${source}`,
      `${found.installed}`,
      found.seconds.toFixed(2),
      ...found.p99Ms.map(ms),
      (back / away).toFixed(2),
      (back / there).toFixed(2),
    ]);
    results[source] = found;
  }
  const head = ['', 'snapshots', 'caught up, s', 'stopped', 'catching up', 'caught up'];
  return {
    lines: [
      `a follower misses ${perSecond(writes)} SETs, then catches up beside ${perSecond(RATE)} SETs per second.`,
      'p99 in ms while it is stopped, catching up and caught up, and the ratios. It runs with low',
      'priority, as if it had its own machine.',
      '',
      ...table([...head, 'to stopped', 'to caught up'], rows),
    ],
    results,
    failures,
  };
}

interface CaughtUp {
  /** Snapshots that the follower received. */
  readonly installed: number;
  readonly seconds: number;
  /** While the follower is stopped, catching up, and caught up. */
  readonly p99Ms: readonly [number, number, number];
}

async function missWrites(
  context: BenchContext,
  writes: number,
  valueBytes: number,
): Promise<CaughtUp> {
  const { settings } = context;
  const events = new NodeEvents();
  const cluster = await BenchCluster.start(context, {
    onLogLine: (name, line) => events.take(name, line),
  });
  const { name: leader } = await cluster.steady();
  const port = cluster.portOf(leader);
  const follower = cluster.names.find((name) => name !== leader)!;
  await cluster.supervisor.kill(follower);
  context.progress(`${perSecond(writes)} writes without ${follower}`);
  await fill(context, port, writes, valueBytes);
  const order = {
    port,
    connections: CLIENTS,
    ratePerSecond: RATE,
    valueBytes,
    seconds: settings.count('seconds', 1, 3600),
  };
  await runLoad(context, { ...order, seconds: 3 });
  const away = await runLoad(context, order);
  const limit = { seconds: settings.count('limit', 1, 3600), windowMs: WINDOW_MS };
  const load = runLoad(context, { ...order, ...limit });
  const begunAtMs = performance.now();
  await cluster.supervisor.start(follower);
  giveWay(cluster.pidOf(follower));
  const { commitIndex } = (await cluster.status(leader))!;
  await cluster.caughtUpWith(follower, commitIndex!);
  const seconds = (performance.now() - begunAtMs) / 1000;
  const back = new Histogram();
  for (const { fromMs, latency } of (await load).windows) {
    if (fromMs < seconds * 1000) back.add(latency);
  }
  const there = await runLoad(context, order);
  const p99Ms = [away.latency, back, there.latency].map((latency) => latency.percentileMs(99));
  return { installed: events.installed, seconds, p99Ms: p99Ms as [number, number, number] };
}
