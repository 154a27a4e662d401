import { join } from 'node:path';
import { assert } from '../../src/base/assert.ts';
import { usageError } from '../../src/host/exit.ts';
import { hasBullmq, PACKAGES } from '../jobs/packages.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import { titleOf } from '../servers/checkout.ts';
import { bundleProgram } from './bundle.ts';
import { countAtMarks } from './cachegrind.ts';
import { casesWith } from './cases.ts';

/** A case fails if it needs more than this above the other commit. */
const GROWTH_PERCENT_MAX = 3;

export const instructions: Benchmark = {
  name: 'instructions',
  summary: 'How many instructions does a command take, and has that changed?',
  options: [
    text(
      'against',
      'COMMIT',
      `commit to compare with; fails if a case needs over ${GROWTH_PERCENT_MAX} % more`,
    ),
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
  if (!settings.has('against')) return report(titles, await measure(context, null, titles), null);
  const commit = settings.text('against');
  const title = await titleOf(commit);
  const counts = await measure(context, commit, titles);
  return report(titles, await measure(context, null, titles), { title, counts });
}

/** The instructions per operation of each case. @param commit null: the working tree */
async function measure(
  context: BenchContext,
  commit: string | null,
  titles: readonly string[],
): Promise<readonly number[]> {
  const share = context.settings.count('length', 1, 1000) / 100;
  context.progress(`counting in ${commit ?? 'this tree'}`);
  const directory = join(context.directory, commit === null ? 'after' : 'before');
  const argv = [await bundleProgram(directory, commit), String(share), packages(), ...titles];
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
