import { median, percentile } from '../measure/statistics.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import { AIMS, type Cost, type Group, type Row } from './rows.ts';

const TITLE_LENGTH_MAX = 110;
const BUILDS = ['now', 'before'] as const;

/** Null if a side has no figure. @param build an index of `Row.ours` */
function ratioOf({ theirs, ours }: Row, build: number): number | null {
  const cost = ours[build];
  return typeof cost === 'number' && typeof theirs === 'number' ? cost / theirs : null;
}

const figure = (value: number | null): string => {
  if (value === null) return '-';
  return value < 100 ? value.toFixed(value < 10 ? 2 : 1) : perSecond(value);
};

const costText = (cost: Cost): string => figure(typeof cost === 'number' ? cost : null);

const nameOf = ({ group, title }: Row): string => `${group}: ${title}`;

/** The name of a case, the counterpart's cost, and each build's cost and ratio. */
export const cellsOf = (row: Row): string[] => [
  nameOf(row).slice(0, TITLE_LENGTH_MAX),
  costText(row.theirs),
  ...row.ours.flatMap((cost, build) => [costText(cost), figure(ratioOf(row, build))]),
];

/** A summary of each group, and then all cases, the furthest above its aim first. */
export function reportOf(rows: readonly Row[], heading: readonly string[]): Report {
  const builds = BUILDS.slice(0, rows[0]!.ours.length);
  const excess = (row: Row): number => (ratioOf(row, 0) ?? 0) / AIMS[row.group];
  const sorted = rows.toSorted((a, b) => excess(b) - excess(a));
  const cases = sorted.map(cellsOf);
  const problems = (costOf: (row: Row) => Cost | undefined): string[] =>
    rows.flatMap((row) => {
      const cost = costOf(row);
      return typeof cost === 'object' ? [`${nameOf(row)}: ${cost.problem}`] : [];
    });
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ['', title, ...lines];
  const failures = problems((row) => row.ours[0]);
  return {
    lines: [
      ...heading,
      '',
      ...summaryOf(rows, builds),
      '',
      ...table(['case', 'their µs', ...builds.flatMap((name) => [`${name} µs`, 'ratio'])], cases),
      ...section('This tree has failed:', failures),
      ...section(
        'The other build has failed:',
        problems((row) => row.ours[1]),
      ),
      ...section(
        'The counterpart has failed, perhaps because it is too old:',
        problems((row) => row.theirs),
      ),
    ],
    results: { rows: sorted },
    failures,
  };
}

function summaryOf(rows: readonly Row[], builds: readonly string[]): string[] {
  const groups = [...Map.groupBy(rows, (row): Group => row.group), ['all', rows] as const];
  const lines = groups.flatMap(([group, ofGroup]) =>
    builds.flatMap((name, build) => {
      const ratios = ofGroup.map((row) => ratioOf(row, build)).filter((ratio) => ratio !== null);
      if (ratios.length === 0) return [];
      const figures = [median(ratios), percentile(ratios, 90), Math.max(...ratios)].map(figure);
      const above = ofGroup.filter((row) => (ratioOf(row, build) ?? 0) > AIMS[row.group]).length;
      const aim = group === 'all' ? '' : `${AIMS[group]}`;
      return [[`${group}, ${name}`, `${ratios.length}`, ...figures, aim, `${above}`]];
    }),
  );
  return table(['ratios', 'cases', 'median', '90th percentile', 'worst', 'aim', 'above'], lines);
}
