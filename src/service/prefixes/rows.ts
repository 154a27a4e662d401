import type { PrefixRow } from '../../protocol/prefixes.ts';
import { ANY, isOpen, isPlainWord } from './name-parts.ts';
import type { Branch } from './name-tree.ts';
import { Series } from './series.ts';

// Divides the tree of names into a few rows ("hierarchical heavy hitters"). From the leaves up, a branch
// becomes a row if the keys that aren't yet in a row have a certain share of any *measure*. Otherwise they
// pass to its parent. That share is the lowest one for which the rows fit.
//
// Steady growth is a measure too, so a few new keys get a row beside gigabytes that don't grow.

/** A single key of this size may have a row, even if it has equal neighbours. */
const LARGE_KEY_BYTES = 1_000_000;
/** Beside ids, a branch without a plain word and with a lower share most likely has ids too. */
const STRAY_SHARE = 0.1;
const SEARCH_STEPS = 28;
const LOWEST_SHARE_LOG = -12;
/** The search yields after this many branches. */
const BRANCHES_PER_STEP = 256;

/** What the counts have found at a branch, without the branches below it. */
export interface Tally {
  readonly series: Series;
  /** At the last count. */
  largestKey: PrefixRow['largestKey'];
}

export interface Row extends Tally, Pick<PrefixRow, 'database' | 'isRest' | 'pattern'> {
  readonly branches: readonly Branch[];
}

type Measures = readonly number[];

function measuresOf(series: Series, last: number): Measures {
  const { bytes, keys, keysWithoutTtl } = series.at(last);
  const rises = series.steadyRisesUntil(last);
  return [bytes, keys, keysWithoutTtl, rises.bytes, rises.bytesWithoutTtl, rises.keysWithoutTtl];
}

const sumOf = (a: Measures, b: Measures): Measures => a.map((value, i) => value + b[i]!);

/** The highest share that a part has in any measure. */
const shareOf = (part: Measures, whole: Measures): number =>
  part.reduce((best, value, i) => Math.max(best, value && value / Math.max(value, whole[i]!)), 0);

class Candidate {
  readonly branch: Branch;
  readonly database: number;
  readonly parent: Candidate | null;
  readonly children: Candidate[] = [];
  readonly own: Tally | undefined;
  /** All keys here and below, and the sum of their branches' measures. */
  readonly whole = new Series();
  measures: Measures = [];
  /** The keys here and below that aren't in a row further down. */
  readonly rest = new Series();
  /** Whether many of the keys share a plain word here or below. */
  hasWord = false;
  mayBeRow = true;
  isRow = false;
  hasRowBelow = false;

  constructor(branch: Branch, database: number, parent: Candidate | null, own: Tally | undefined) {
    this.branch = branch;
    this.database = database;
    this.parent = parent;
    this.own = own;
    parent?.children.push(this);
  }

  get path(): string {
    return (this.parent?.path ?? '') + this.branch.part;
  }

  /** This candidate and those below it whose keys pass to it. */
  get merged(): readonly Candidate[] {
    const all: Candidate[] = [this];
    for (const { children } of all) for (const child of children) if (!child.isRow) all.push(child);
    return all;
  }
}

/**
 * Chooses the rows, and yields between short steps.
 * @param last the number of the last count, from 0
 * @param rowsMax each database has one more row, for its remaining keys
 */
export function* chooseRows(
  databases: ReadonlyMap<number, Branch>,
  tallies: ReadonlyMap<Branch, Tally>,
  last: number,
  rowsMax: number,
): Generator<void, readonly Row[]> {
  const roots = Array.from(
    databases,
    ([database, root]) => new Candidate(root, database, null, tallies.get(root)),
  );
  const downwards = [...roots];
  yield* each(downwards, (parent) => {
    parent.measures = measuresOf(parent.own?.series ?? parent.whole, last);
    for (const child of parent.branch.children?.values() ?? [])
      downwards.push(new Candidate(child, parent.database, parent, tallies.get(child)));
  });
  const upwards = downwards.toReversed();
  yield* each(upwards, (candidate) => {
    const { branch, children, measures, own, parent, whole } = candidate;
    if (own !== undefined) whole.add(own.series);
    const isWord = whole.at(last).keys > 1 && isPlainWord(branch.part);
    candidate.hasWord =
      isWord ||
      children.some((child) => child.hasWord && shareOf(child.measures, measures) >= STRAY_SHARE);
    parent?.whole.add(whole);
    if (parent !== null) parent.measures = sumOf(parent.measures, measures);
  });
  yield* each(downwards, (candidate) => {
    candidate.mayBeRow = mayBeRow(candidate, last);
  });
  const total = roots.map(({ measures }) => measures).reduce(sumOf, measuresOf(new Series(), last));

  /** @returns the number of rows besides those of the databases */
  function* divide(share: number): Generator<void, number> {
    let rows = 0;
    yield* each(upwards, (candidate, i) => {
      const { children, own, parent, rest } = candidate;
      rest.clear();
      if (own !== undefined) rest.add(own.series);
      for (const child of children) if (!child.isRow) rest.add(child.rest);
      candidate.hasRowBelow = children.some((child) => child.isRow || child.hasRowBelow);
      // The threshold differs slightly for each branch, so that some of many equal ones can be rows.
      const threshold = share * (1 - i / upwards.length / 100);
      candidate.isRow =
        parent === null ||
        (candidate.mayBeRow && shareOf(measuresOf(rest, last), total) >= threshold);
      if (candidate.isRow && parent !== null) rows++;
    });
    return rows;
  }

  let [low, high] = [LOWEST_SHARE_LOG, 1];
  if ((yield* divide(10 ** low)) > rowsMax) {
    for (let step = 0; step < SEARCH_STEPS; step++) {
      const middle = (low + high) / 2;
      if ((yield* divide(10 ** middle)) > rowsMax) low = middle;
      else high = middle;
    }
    yield* divide(10 ** high);
  }
  return downwards.filter(({ isRow, rest }) => isRow && !rest.isEmpty).map(rowOf);
}

function* each<T>(items: readonly T[], visit: (item: T, i: number) => void): Generator<void, void> {
  for (let i = 0; i < items.length; i++) {
    visit(items[i]!, i);
    if ((i + 1) % BRANCHES_PER_STEP === 0) yield;
  }
}

/** Single keys and pieces of ids would only fill the table. */
function mayBeRow({ hasWord, measures, parent, whole }: Candidate, last: number): boolean {
  if (parent === null) return true;
  if (!parent.mayBeRow) return false;
  const [own, around] = [whole.at(last), parent.whole.at(last)];
  const isAmongIds = 2 * (parent.own?.series.at(last).keys ?? 0) > around.keys;
  const isStray = isAmongIds && !hasWord && shareOf(measures, parent.measures) < STRAY_SHARE;
  if (isStray && !(own.keys === 1 && own.bytes >= LARGE_KEY_BYTES)) return false;
  if (own.keys > 1 || parent.parent === null) return true;
  const isGrowing = whole.at(0).keys > 0 && whole.growthUntil(last).isSteady;
  return isGrowing || own.bytes >= LARGE_KEY_BYTES || 2 * own.bytes > around.bytes;
}

function rowOf(candidate: Candidate): Row {
  const { database, merged, rest } = candidate;
  // The pattern is as long as all keys of the row allow.
  let end = candidate;
  while (end.own?.series.isEmpty ?? true) {
    const below = end.children.filter((child) => !child.isRow && !child.rest.isEmpty);
    if (below.length !== 1) break;
    end = below[0]!;
  }
  const { path } = end;
  const largest = merged.flatMap(({ own }) => own?.largestKey ?? []);
  return {
    database,
    pattern: isOpen(end.branch.part) && !path.endsWith(ANY) ? path + ANY : path,
    isRest: end.hasRowBelow,
    series: rest,
    largestKey: largest.reduce<Row['largestKey']>(
      (a, b) => (a && a.bytes >= b.bytes ? a : b),
      null,
    ),
    branches: merged.map(({ branch }) => branch),
  };
}
