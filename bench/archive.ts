import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { examine } from '../src/backup/archive/examine.ts';
import { bytesText } from '../src/base/texts.ts';
import { isArchive, withFolder } from '../src/cli/archive/open-folder.ts';
import { packageRoot } from '../src/nodejs/package-root.ts';
import { fill, runClean, VALUE_BYTES } from './load/load.ts';
import { costOf, cpuMs, residentBytes } from './measure/processes.ts';
import { median } from './measure/statistics.ts';
import { type BenchContext, type Benchmark, count } from './runner/benchmark.ts';
import { perSecond, type Report, roundsOf, spread, table } from './runner/report.ts';
import { BenchCluster } from './servers/cluster.ts';

const LOAD = { connections: 64, keys: 100_000, valueBytes: VALUE_BYTES };
const PORTS_APART = 50;
const RATIO_MIN = 0.9;
/** Fewer rounds are too noisy for a verdict. */
const ROUNDS_FOR_VERDICT = 5;

export const archive: Benchmark = {
  name: 'archive',
  summary: 'What does dkvs backup --follow cost the cluster, and does its memory grow?',
  options: [
    count('rounds', 'N', 'measurements of each case', 9),
    count('seconds', 'S', 'duration of a measurement', 4),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: ['--rounds 50'],
  run: measure,
};

interface Round {
  readonly alone: number;
  readonly followed: number;
  /** How far the archive was behind when the load ended. */
  readonly lagMs: number;
  readonly archiveBytes: number;
  /** Of `dkvs backup`: its share of a core, and its memory. */
  readonly cpuShare: number;
  readonly followerBytes: number;
  readonly leaderBytes: number;
}

/** Loads two clusters by turns, one of which is followed all the time. */
async function measure(context: BenchContext): Promise<Report> {
  const { directory, port, settings } = context;
  const seconds = settings.count('seconds', 1, 600);
  const start = (name: string, at: number) =>
    BenchCluster.start({ ...context, directory: join(directory, name), port: at });
  const [plain, source] = [await start('plain', port), await start('followed', port + PORTS_APART)];
  const path = join(directory, 'archive');
  const pid = startFollower(context, source, path);
  const look = (readsFiles = false) => withFolder(path, (folder) => examine(folder, readsFiles));
  const rateOf = async (cluster: BenchCluster) =>
    (await cluster.run((at) => runClean(context, { port: at, ...LOAD, seconds }))).perSecond;
  for (const cluster of [plain, source])
    await cluster.run((at) => fill(context, at, LOAD.keys, LOAD.valueBytes));
  // `residentBytes` throws if the process has ended.
  while (!isArchive(path) && residentBytes(pid) > 0) await sleep(50);
  const rounds: Round[] = [];
  while (rounds.length < settings.count('rounds', 1, 1000)) {
    // The archive's last round must not slow down the other cluster.
    await sleep(1100);
    const alone = await rateOf(plain);
    const { result: followed, costs } = await costOf([pid], () => rateOf(source));
    const { bytes, spans } = await look();
    rounds.push({
      alone,
      followed,
      lagMs: Date.now() - (spans.at(-1)?.untilMs ?? 0),
      archiveBytes: bytes,
      cpuShare: cpuMs(costs[0]!) / (1000 * seconds),
      followerBytes: residentBytes(pid),
      leaderBytes: residentBytes(source.pidOf((await source.steady()).name)),
    });
    context.progress(`${perSecond(alone)} / s alone, ${perSecond(followed)} / s followed`);
  }
  return report(rounds, seconds, (await look(true)).verdict);
}

export function startFollower(
  { onEnd }: BenchContext,
  cluster: BenchCluster,
  path: string,
): number {
  const program = fileURLToPath(new URL('bin/dkvs.mjs', packageRoot));
  const args = ['backup', '--follow', path, '--connect', cluster.supervisor.addresses.join(',')];
  const child = spawn(process.execPath, [program, ...args], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  onEnd(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return child.pid!;
}

function report(rounds: readonly Round[], seconds: number, verdict: string): Report {
  const ratios = rounds.map(({ alone, followed }) => followed / alone);
  const titles = [
    'SETs / s alone',
    'followed',
    'lag ms',
    'CPU of backup',
    'archive',
    'RSS of backup',
    'of leader',
  ];
  const rows = rounds.map((round) => [
    perSecond(round.alone),
    perSecond(round.followed),
    `${round.lagMs}`,
    `${(100 * round.cpuShare).toFixed(0)} %`,
    ...[round.archiveBytes, round.followerBytes, round.leaderBytes].map(bytesText),
  ]);
  const isCostly = rounds.length >= ROUNDS_FOR_VERDICT && median(ratios) < RATIO_MIN;
  return {
    lines: [
      `${LOAD.connections} clients, SETs of ${LOAD.valueBytes} bytes, ${roundsOf(rounds.length, seconds)}`,
      "dkvs backup shares the nodes' cores and disk",
      '',
      ...table(titles, rows),
      '',
      `followed / alone, median (min-max): ${spread(ratios, (ratio) => ratio.toFixed(2))}`,
    ],
    results: { rounds },
    failures: [
      ...(isCostly ? ['following costs over 10 % of the throughput'] : []),
      ...(verdict === 'ok' ? [] : [`the archive's verdict is "${verdict}"`]),
    ],
  };
}
