import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { localTls } from '../../src/nodejs/tls/local-certificates.ts';
import { runClean, VALUE_BYTES } from '../load/load.ts';
import { residentBytes } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { perSecond, type Report } from '../runner/report.ts';
import {
  type Contender,
  missingPeers,
  startDkvs,
  startEtcd,
  startRedisWithWait,
} from './contenders.ts';
import { measureLoadCosts } from './load-cost.ts';
import { type Outcome, reportOf } from './report.ts';
import { heatsOf, measureRound, warmUpAll } from './speed.ts';
import { writeGapMs } from './write-gap.ts';

const WARM_UP_SECONDS = 1;
/** Half of the window of HTTP/2, because the server renews it late. */
const BYTES_AT_ONCE = 32_768;

export const peers: Benchmark = {
  name: 'peers',
  summary:
    'How do speed, failover and memory compare with etcd and replicated Redis, also with TLS?',
  options: [
    count('rounds', 'N', 'measurements of each load', 5),
    count('seconds', 'S', 'duration of a measurement', 2),
    text('clients', 'N,N,…', 'numbers of clients, increasing', '1,64,256'),
    count('keys', 'N', 'number of keys', 100_000),
    count('bytes', 'N', 'length of the values', VALUE_BYTES),
    count('kills', 'N', 'number of lost leaders', 20),
    count('settle', 'S', 'pause before memory is measured', 20),
  ],
  quick: { rounds: '1', seconds: '1', kills: '2', settle: '2' },
  examples: ['--clients 64 --kills 1', '--rounds 1 --kills 200'],
  run: compare,
};

async function compare(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const clients = growing(settings.text('clients'), '--clients');
  const keys = settings.count('keys', 1, 1e8);
  const data = { keys, valueBytes: settings.count('bytes', 1, 10_000) };
  progress('measuring the load generator');
  const loadCosts = await measureLoadCosts(context, clients, data);

  const missing = await missingPeers();
  const tls = localTls(join(context.directory, 'certificates'));
  const contenders = [await startDkvs(context), await startDkvs(context, tls)];
  if (missing.etcd === null)
    contenders.push(await startEtcd(context), await startEtcd(context, tls));
  if (missing.redis === null) contenders.push(await startRedisWithWait(context));
  for (const contender of contenders) {
    progress(`filling ${contender.title}`);
    await fill(context, contender, data);
  }
  await sleep(1000 * settings.count('settle', 1, 3600));
  const filledBytes = contenders.map(memoryOf);

  const heats = heatsOf(contenders, clients, data);
  const terms = await termsOf(contenders);
  progress('warming up');
  await warmUpAll(context, heats, WARM_UP_SECONDS);
  for (let round = 0; round < rounds; round++) {
    progress(`round ${round + 1} of ${rounds}`);
    await measureRound(context, heats, round, seconds);
  }
  const usedBytes = contenders.map(memoryOf);
  const termsAfter = await termsOf(contenders);
  const failures = await missingKeys(contenders, keys);

  const outcomes: readonly Outcome[] = contenders.map((contender, i) => ({
    contender,
    filledBytes: filledBytes[i]!,
    usedBytes: usedBytes[i]!,
    elections: termsAfter[i] === null ? null : termsAfter[i]! - terms[i]!,
    gapsMs: [],
  }));
  await loseLeaders(context, outcomes);
  const missed = Object.values(missing).filter((reason) => reason !== null);
  return reportOf(
    { rounds, seconds, clients, ...data },
    { heats, outcomes, loadCosts, missed, failures },
  );
}

/** Sets every key once. */
async function fill(
  context: BenchContext,
  contender: Contender,
  data: { readonly keys: number; readonly valueBytes: number },
): Promise<void> {
  const order = {
    ...{ ...data, ...contender.order, ...contender.writes },
    connections: 64,
    pipeline: Math.min(16, Math.floor(BYTES_AT_ONCE / (data.valueBytes + 200))),
    keyOrder: 'once',
    seconds: Number.POSITIVE_INFINITY,
  } as const;
  await contender.run((port) => runClean(context, { ...order, port }));
}

const memoryOf = ({ pids }: Contender): readonly number[] => pids().map(residentBytes);

const termsOf = (contenders: readonly Contender[]): Promise<readonly (number | null)[]> =>
  Promise.all(contenders.map(({ term }) => term()));

/** Asks each server with another client than the load's. */
async function missingKeys(
  contenders: readonly Contender[],
  keys: number,
): Promise<readonly string[]> {
  const counts = await Promise.all(contenders.map((contender) => contender.keyCount()));
  return contenders
    .map(({ title }, i) => `${title} has ${perSecond(counts[i]!)} of ${perSecond(keys)} keys`)
    .filter((_, i) => counts[i] !== keys);
}

/** The contenders take turns. */
async function loseLeaders(context: BenchContext, outcomes: readonly Outcome[]): Promise<void> {
  const kills = context.settings.count('kills', 1, 10_000);
  for (let kill = 1; kill <= kills; kill++) {
    context.progress(`kill ${kill} of ${kills}`);
    for (const { contender, gapsMs } of outcomes) {
      if (contender.failover === null) continue;
      const { aim, write, restart } = contender.failover;
      gapsMs.push(await writeGapMs(write, await aim()));
      await restart();
    }
  }
}
