import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { assert } from '../../src/base/assert.ts';
import { usageError } from '../../src/nodejs/exit.ts';
import { hasBullmq, PACKAGES } from '../jobs/packages.ts';
import { type BenchContext, type Benchmark, count, flag, text } from '../runner/benchmark.ts';
import { perSecond, type Report, resultFile, table } from '../runner/report.ts';
import { type Conditions, StoredFigures } from '../runner/stored.ts';
import { titleOf } from '../servers/checkout.ts';
import { bundleProgram } from './bundle.ts';
import { countAtMarks, METHOD } from './cachegrind.ts';
import { casesWith } from './cases.ts';

/** A case fails if it needs more than this above the other commit. */
const GROWTH_PERCENT_MAX = 3;
const STORED = 'instructions-release.json';

export const instructions: Benchmark = {
  name: 'instructions',
  summary: 'How many instructions does a command take, and has that changed?',
  options: [
    text(
      'against',
      'COMMIT',
      `commit to compare with; fails if a case needs over ${GROWTH_PERCENT_MAX} % more`,
    ),
    flag('stored', `take its counts from ${STORED}, or count and write them if they don't fit`),
    text('only', 'PATTERN', 'only the cases whose names match this regular expression'),
    count('length', 'PERCENT', 'length of the warm-up and the measurement', 100),
  ],
  quick: { length: '25' },
  examples: ['--against HEAD --only ^SET', '--against main'],
  run,
};

const packages = (): string => (hasBullmq() ? PACKAGES : '');

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const only = new RegExp(settings.has('only') ? settings.text('only') : '');
  if (!hasBullmq()) context.progress('without BullMQ: run `npm run packages -- --install`');
  const titles = casesWith(packages())
    .map(({ title }) => title)
    .filter((title) => only.test(title));
  if (titles.length === 0) throw usageError(`--only ${only.source} matches no case`);
  const here = async () => measure(context, await programOf(context, null), titles);
  if (!settings.has('against')) {
    if (settings.flag('stored')) throw usageError('--stored needs --against');
    return report(titles, await here(), null);
  }
  const commit = settings.text('against');
  const title = await titleOf(commit);
  const measureBefore = settings.flag('stored') ? measureOnce : measure;
  const counts = await measureBefore(context, await programOf(context, commit), titles);
  return report(titles, await here(), { title, counts });
}

interface Program {
  /** Its commit, or "this tree". */
  readonly name: string;
  readonly directory: string;
  readonly bundle: string;
}

/** @param commit null: the working tree */
async function programOf(context: BenchContext, commit: string | null): Promise<Program> {
  const directory = join(context.directory, commit === null ? 'after' : 'before');
  return { name: commit ?? 'this tree', directory, bundle: await bundleProgram(directory, commit) };
}

/** Like `measure`, unless the counts are stored. */
async function measureOnce(
  context: BenchContext,
  program: Program,
  titles: readonly string[],
): Promise<readonly number[]> {
  const stored = new StoredFigures<number>(
    resultFile(STORED),
    conditionsOf(context, program, titles),
  );
  const known = stored.get(titles);
  if (known !== null) return known;
  context.progress(`the counts of ${program.name} will be written to ${STORED}: ${stored.misfit}`);
  const counts = (await measure(context, program, titles)).map(Math.round);
  stored.add(titles, counts);
  return counts;
}

function conditionsOf(
  { settings }: BenchContext,
  { name, bundle }: Program,
  titles: readonly string[],
): Conditions {
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  const bullmq = join(PACKAGES, 'node_modules', 'bullmq', 'package.json');
  // A case also depends on those before it, which warm up the same code.
  const load = [readFileSync(bundle), METHOD, settings.count('length', 1, 1000), ...titles];
  return {
    commit: name,
    'Node.js': `${process.versions.node} on ${process.arch}`,
    glibc: header.glibcVersionRuntime ?? 'none',
    BullMQ: hasBullmq() ? JSON.parse(readFileSync(bullmq, 'utf8')).version : 'none',
    program: createHash('sha256').update(load.join('\n')).digest('hex').slice(0, 16),
  };
}

/** The instructions per operation of each case. */
async function measure(
  context: BenchContext,
  { name, directory, bundle }: Program,
  titles: readonly string[],
): Promise<readonly number[]> {
  const share = context.settings.count('length', 1, 1000) / 100;
  context.progress(`counting in ${name}`);
  const argv = [bundle, String(share), packages(), ...titles];
  const { printed, marks } = await countAtMarks(context, join(directory, 'counts'), argv);
  assert(marks.length === 2 * titles.length, () => `cachegrind has recorded ${marks.length} marks`);
  const operations = JSON.parse(printed) as readonly number[];
  return operations.map((done, i) => (marks[2 * i + 1]! - marks[2 * i]!) / done);
}

export function report(
  titles: readonly string[],
  counts: readonly number[],
  against: { readonly title: string; readonly counts: readonly number[] } | null,
): Report {
  const cases = titles.map((title, i) => ({
    title,
    instructions: counts[i]!,
    before: against?.counts[i] ?? null,
  }));
  const failures: string[] = [];
  const rows = cases.map(({ title, instructions: after, before }) => {
    if (before === null) return [title, perSecond(after)];
    const percent = (after / before - 1) * 100;
    if (percent > GROWTH_PERCENT_MAX) {
      failures.push(`${title} needs ${percent.toFixed(1)} % more instructions than before`);
    }
    return [title, perSecond(before), perSecond(after), (after / before).toFixed(3)];
  });
  return {
    lines: [
      ...(against === null ? [] : [`before: ${against.title}`]),
      'instructions per command or job, of three nodes together; values of 256 bytes',
      '',
      ...table(
        against === null ? ['', 'instructions'] : ['', 'before', 'after', 'after / before'],
        rows,
      ),
    ],
    results: { against: against?.title ?? null, cases },
    failures,
  };
}
