import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { connect } from '../../src/api/client.ts';
import type { Client } from '../../src/client/client.ts';
import { percentile } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, type Report, table } from '../runner/report.ts';
import { here } from '../servers/checkout.ts';
import { BenchCluster } from '../servers/cluster.ts';
import type { AttackOrder } from './attacker.ts';
import { type Attack, attacks } from './attacks.ts';

/** Limit of open files for a node, below the connections of the largest attack. */
const DESCRIPTORS = 4096;
/** Interval between two samples of the memory. */
const LOOK_MS = 50;
/** Time for closing connections and garbage collection after an attack. */
const REST_MS = 2000;

export const hostile: Benchmark = {
  name: 'neighbours hostile',
  summary: 'What do misbehaving clients cost the leader in memory, and other clients in time?',
  options: [
    count('seconds', 'S', 'duration of each attack', 4),
    text('attack', 'TEXT', 'only attacks whose name contains TEXT', ''),
  ],
  quick: { seconds: '1' },
  examples: ['--attack idle', '--seconds 30'],
  run: measure,
};

interface Case {
  readonly name: string;
  readonly connections: number;
  readonly beforeMib: number;
  readonly peakMib: number;
  readonly afterMib: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly requests: number;
  readonly errors: number;
  readonly elections: number;
}

async function measure(context: BenchContext): Promise<Report> {
  const seconds = context.settings.count('seconds', 1, 600);
  const shell = `ulimit -n ${DESCRIPTORS}; exec "$0" "$@"`;
  const program = ['sh', '-c', shell, process.execPath, here.dkvs] as const;
  const cluster = await BenchCluster.start(context, { program });
  const cases: Case[] = [];
  const only = context.settings.text('attack');
  for (const attack of [null, ...attacks.filter(({ name }) => name.includes(only))]) {
    context.progress(attack?.name ?? 'none');
    cases.push(await underAttack(attack, cluster, seconds));
  }
  const failures = cases.flatMap(({ name, elections, errors }) => [
    ...(elections > 0 ? [`${name}: ${elections} elections`] : []),
    ...(errors > 0 ? [`${name}: ${errors} requests of another client failed`] : []),
  ]);
  return { lines: report(cases, seconds), results: { cases }, failures };
}

/** @param attack null for a run without one. */
async function underAttack(
  attack: Attack | null,
  cluster: BenchCluster,
  seconds: number,
): Promise<Case> {
  const leader = await cluster.steady();
  const member = cluster.supervisor.members.find(({ name }) => name === leader.name)!;
  const rss = () => cluster.residentMib(leader.name) ?? Number.NaN;
  const other = connect(cluster.supervisor.addresses, { deadlineMs: 10_000 });
  if (attack?.prepare !== undefined) await other.command(attack.prepare);
  const beforeMib = rss();
  const stopAttack = attack === null ? null : startAttack({ name: attack.name, victim: member });
  let peakMib = beforeMib;
  const looks = setInterval(() => {
    peakMib = Math.max(peakMib, rss());
  }, LOOK_MS);
  const { latencies, errors } = await behaveWell(other, seconds * 1000);
  const status = await cluster.status(leader.name);
  clearInterval(looks);
  await stopAttack?.();
  other.close();
  await sleep(REST_MS);
  return {
    name: attack?.name ?? 'none',
    connections: attack?.connections ?? 0,
    beforeMib,
    peakMib: Math.max(peakMib, rss()),
    afterMib: rss(),
    p50Ms: percentile(latencies, 50),
    p99Ms: percentile(latencies, 99),
    requests: latencies.length,
    errors,
    elections: (status?.term ?? Number.NaN) - leader.term!,
  };
}

/** @returns a function that ends the attack. */
function startAttack(order: AttackOrder): () => Promise<void> {
  const worker = new Worker(new URL('./attacker.js', import.meta.url), { workerData: order });
  return async () => {
    const ended = once(worker, 'message');
    worker.postMessage('end');
    await ended;
    await worker.terminate();
  };
}

/** Another client: one request at a time, each reply checked. */
async function behaveWell(
  client: Client,
  forMs: number,
): Promise<{ latencies: readonly number[]; errors: number }> {
  const latencies: number[] = [];
  let errors = 0;
  const endMs = performance.now() + forMs;
  for (let i = 0; performance.now() < endMs; i++) {
    const value = `value-${i}`;
    for (const [command, expected] of [
      [['SET', 'mine', value], 'OK'],
      [['GET', 'mine'], value],
    ] as const) {
      const startMs = performance.now();
      const reply = await client.command(command).catch(() => null);
      latencies.push(performance.now() - startMs);
      const text = reply?.kind === 'simple' ? reply.text : '';
      const bytes = reply?.kind === 'bulk' ? Buffer.from(reply.bytes).toString() : '';
      if (text !== expected && bytes !== expected) errors++;
    }
  }
  return { latencies, errors };
}

function report(cases: readonly Case[], seconds: number): string[] {
  const mib = (value: number) => value.toFixed(0);
  const rows = cases.map((found) => [
    found.name,
    `${found.connections}`,
    mib(found.beforeMib),
    mib(found.peakMib),
    mib(found.afterMib),
    ms(found.p50Ms),
    ms(found.p99Ms),
    `${found.errors}`,
    `${found.elections}`,
  ]);
  const head = ['attack', 'connections', 'RSS MiB', 'peak', 'after', 'p50 ms', 'p99 ms', 'errors'];
  return [
    `attacks on the leader of three nodes, ${seconds} s each; nodes may have ${DESCRIPTORS} open files. Latency and`,
    'errors are those of another client that sends one SET or GET at a time.',
    '',
    ...table([...head, 'elections'], rows),
  ];
}
