import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type { ArchiveFile } from './file-names.ts';

/** The entries `after + 1` to `last`. */
export interface Range {
  readonly after: Index;
  readonly last: Index;
}

/** Files that cover a part of the log without a gap. */
export interface Run extends Range {
  /** In order. They may overlap, but each reaches further than the one before. */
  readonly logs: readonly ArchiveFile[];
  readonly snapshots: readonly ArchiveFile[];
  readonly untilMs: number;
}

/** What the names of an archive's files say about its contents. There is no index file. */
export interface Catalog {
  /** Oldest first. */
  readonly runs: readonly Run[];
  /** The log files that add nothing, by the file that contains them. Merges and idle time leave them. */
  readonly superseded: ReadonlyMap<ArchiveFile, readonly ArchiveFile[]>;
}

export function catalogOf(files: readonly ArchiveFile[]): Catalog {
  const runs: {
    after: Index;
    last: Index;
    untilMs: number;
    logs: ArchiveFile[];
    snapshots: ArchiveFile[];
  }[] = [];
  const superseded = new Map<ArchiveFile, ArchiveFile[]>();
  for (const file of [...files].sort(byStartLongestFirst)) {
    const { after, last, timeMs } = file;
    if (after > (runs.at(-1)?.last ?? -1))
      runs.push({ after, last, untilMs: 0, logs: [], snapshots: [] });
    const run = runs.at(-1)!;
    const previous = run.logs.at(-1);
    if (file.kind === 'snapshot') run.snapshots.push(file);
    else if (previous === undefined || (last - previous.last || timeMs - previous.timeMs) > 0) {
      run.logs.push(file);
      run.last = last;
      run.untilMs = timeMs;
    } else if (superseded.has(previous)) superseded.get(previous)!.push(file);
    else superseded.set(previous, [file]);
  }
  return { runs, superseded };
}

const byStartLongestFirst = (a: ArchiveFile, b: ArchiveFile): number =>
  a.after - b.after || b.last - a.last || b.timeMs - a.timeMs;

/** The indexes at which a replay of this run can begin. Without one, its entries are of no use. */
export const startsOf = ({ after, snapshots }: Run): readonly Index[] => [
  ...(after === 0 ? [INDEX_ZERO] : []),
  ...snapshots.map(({ last }) => last),
];

/** Entries whose states can't be restored, because entries or a snapshot before them are missing. */
export interface Gap extends Range {
  readonly lacks: 'entries' | 'snapshot';
}

export function gapsOf({ runs }: Catalog): readonly Gap[] {
  return runs.flatMap((run, i) => {
    const gaps: Gap[] = [];
    if (i > 0) gaps.push({ lacks: 'entries', after: runs[i - 1]!.last, last: run.after });
    const [start] = startsOf(run);
    // The file that reaches beyond the oldest snapshot normally begins before it.
    if (start === undefined || run.logs.some(({ last }) => last < start)) {
      const last = start === undefined ? run.last : ((start - 1) as Index);
      gaps.push({ lacks: 'snapshot', after: run.after, last });
    }
    return gaps;
  });
}

/** The gaps that may be accepted: those after which the archive can restore again. */
export function closedGaps(catalog: Catalog): readonly Gap[] {
  const start = catalog.runs.flatMap(startsOf).at(-1) ?? 0;
  return gapsOf(catalog).filter(({ last }) => last <= start);
}

/** Separates the gaps that the operator has accepted from new ones. A gap that has grown is new. */
export function sortGaps(
  catalog: Catalog,
  accepted: readonly Range[],
): { readonly gaps: readonly Gap[]; readonly acceptedGaps: readonly Gap[] } {
  const isWithin = (gap: Range, ranges: readonly Range[]) =>
    ranges.some(({ after, last }) => after <= gap.after && gap.last <= last);
  const acceptedGaps = closedGaps(catalog).filter((gap) => isWithin(gap, accepted));
  return { gaps: gapsOf(catalog).filter((gap) => !isWithin(gap, acceptedGaps)), acceptedGaps };
}

export const describeGap = ({ lacks, after, last }: Gap): string =>
  lacks === 'entries'
    ? `entries ${after + 1} to ${last} are missing`
    : `entries ${Math.min(after + 1, last)} to ${last} have no snapshot before them`;
