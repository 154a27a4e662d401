import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { CliError, ExitCode, usageError } from '../../src/nodejs/exit.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import type { Report } from '../runner/report.ts';
import { checkOut, here } from '../servers/checkout.ts';
import { missingRedisTools } from '../servers/redis.ts';
import { measureCommands } from './commands/measure-commands.ts';
import { measureLibrary } from './library/measure-library.ts';
import { cellsOf, reportOf } from './report.ts';
import type { Plan, Row } from './rows.ts';
import { Side } from './sides.ts';
import { measureTools } from './tools/measure-tools.ts';

const WARM_UP_ROUNDS = 20;

export const wide: Benchmark = {
  name: 'wide',
  summary: 'Which commands, methods of the library and tools are furthest behind those of Redis?',
  options: [
    text('only', 'PATTERN', 'only the cases whose lines match this regular expression'),
    count('seed', 'N', 'decides the sizes, the values and the sample', 1),
    text('variants', 'all|sample', 'sizes, forms and entrances of each case', 'all'),
    count('share', 'PERCENT', 'of the cases, drawn by the seed', 100),
    count('effort', 'MS', 'CPU time of one measurement; the warm-up grows with it', 30),
    count('rounds', 'N', 'measurements of each side that count', 3),
    text('against', 'COMMIT', 'also measure this commit, or the built checkout in this directory'),
  ],
  quick: { variants: 'sample', effort: '8' },
  examples: [
    "--only '^node: pipelined, large, Z' --effort 100",
    "--only '^(library|tool)' --against HEAD~5",
  ],
  run,
};

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const rows: Row[] = [];
  const plan = planOf(context, rows);
  const missing = await missingRedisTools(['redis-server', 'redis-cli']);
  if (missing !== null) throw new CliError(ExitCode.Other, missing);
  const others = settings.has('against') ? [await checkOut(context, settings.text('against'))] : [];
  const sides = await Side.startAll(context, [here, ...others]);
  await measureCommands(sides, plan);
  await measureLibrary(sides, plan);
  await measureTools(context, sides, plan);
  if (rows.length === 0) throw usageError(`no case matches ${settings.text('only')}`);
  const redis = /v=(\S+)/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }));
  return reportOf(rows, [
    `CPU time beside Redis ${redis?.[1]}, by turns, with seed ${plan.seed}. One node and Redis both sync their logs.`,
    "The gateway's cases count the gateway and the node. Those of the library count only the program, beside ioredis.",
    'Those of tools count the tool and the server, without the start of Node.js.',
    ...others.map(({ title }) => `before: ${title}`),
  ]);
}

function planOf({ settings, progress }: BenchContext, rows: Row[]): Plan {
  const only = new RegExp(settings.has('only') ? settings.text('only') : '', 'i');
  const variants = settings.text('variants');
  if (variants !== 'all' && variants !== 'sample')
    throw usageError(`--variants must be all or sample, not ${variants}`);
  const [roundMs, rounds] = [
    settings.count('effort', 1, 60_000),
    settings.count('rounds', 1, 1000),
  ];
  const [seed, share] = [settings.count('seed', 0, 2 ** 32), settings.count('share', 1, 100)];
  const isDrawn = (name: string): boolean =>
    hash('sha1', `${seed} ${name}`, 'buffer').readUInt32BE() % 100 < share;
  return {
    seed,
    effort: {
      roundMs,
      rounds,
      extraRoundsMax: rounds,
      warmUpMs: WARM_UP_ROUNDS * roundMs,
      runsMax: 4 * roundMs,
    },
    isSample: variants === 'sample',
    includes: (group, title) => only.test(`${group}: ${title}`) && isDrawn(`${group}: ${title}`),
    add(group, title, [theirs, ...ours]) {
      const row = { group, title, theirs: theirs!, ours };
      rows.push(row);
      const problems = ours.flatMap((cost) => (typeof cost === 'object' ? [cost.problem] : []));
      progress([...cellsOf(row), ...problems].join('  '));
    },
  };
}
