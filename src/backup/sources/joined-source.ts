import { bytesEqual } from '../../base/bytes/bytes.ts';
import type { Entry } from '../../base/log/entry.ts';
import { type Index, index, indexPlus } from '../../base/log/ids.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import { listed } from '../../base/texts.ts';
import { BackupError, wrongInput } from '../error.ts';
import { CorruptSnapshot } from '../snapshot/snapshot-stream.ts';
import { headerOf } from './backup-source.ts';
import { conflict } from './conflicts.ts';
import type { HistorySource, Start, Stretch } from './history-source.ts';
import { sourceEnd, sourceList } from './source-ends.ts';

/*
 * Joins several sources of one cluster. A committed entry is the same in all of them (§5.3), so a replay
 * may take its snapshot from one, and each entry from any that has it.
 */

/** How many of the last entries that two sources share are compared. */
const COMPARED_ENTRIES = 16;

const stretchesOf = ({ spans, stretches }: HistorySource): readonly Stretch[] =>
  stretches ??
  spans.map(({ starts, last, untilMs }) => ({ after: starts[0]!.index, last, untilMs }));

/** The newest entry of a source. */
export const lastOf = (source: HistorySource): Index => stretchesOf(source).at(-1)!.last;

/** @throws BackupError unless all sources have the same history */
export async function joinedSource(sources: readonly HistorySource[]): Promise<HistorySource> {
  if (sources.length === 1) return sources[0]!;
  await checkIsOneCluster(sources);
  for (const [at, source] of sources.entries())
    for (const other of sources.slice(0, at)) await checkAgree(other, source);
  const owners = new Map<Start, HistorySource>(
    sources.flatMap((source) =>
      source.spans.flatMap(({ starts }) =>
        starts.map((start) => [{ ...start, source: source.name }, source] as const),
      ),
    ),
  );
  const all = [...owners.keys()].sort((a, b) => a.index - b.index);
  const stretches = merged(sources.flatMap(stretchesOf));
  return {
    name: listed(sources.map(({ name }) => name)),
    cluster: sources[0]!.cluster,
    spans: stretches.flatMap(({ after, last, untilMs }) => {
      const starts = all.filter((start) => after <= start.index && start.index <= last);
      return starts.length === 0 ? [] : { starts, last, untilMs };
    }),
    last: stretches.at(-1)!.last,
    aheadMs: async (timeMs) =>
      Math.max(...(await Promise.all(sources.map((source) => source.aheadMs?.(timeMs) ?? 0)))),
    snapshot: (start) => owners.get(start)!.snapshot(start),
    entries: (after, last) => entriesOf(sources, after, last),
  };
}

function merged(stretches: readonly Stretch[]): readonly Stretch[] {
  const result: Stretch[] = [];
  for (const { after, last, untilMs } of stretches.toSorted((a, b) => a.after - b.after)) {
    const open = result.at(-1);
    if (open === undefined || after > open.last) result.push({ after, last, untilMs });
    else if ((last - open.last || untilMs - open.untilMs) > 0)
      result[result.length - 1] = { after: open.after, last, untilMs };
  }
  return result;
}

/** Where a file of one source is corrupt, another source takes over. */
async function* entriesOf(
  sources: readonly HistorySource[],
  after: Index,
  last: Index,
): AsyncGenerator<readonly Entry[]> {
  for (let position = after; position < last;) {
    const before = position;
    let failure = new BackupError(`no source has entry ${position + 1}`);
    for (const source of sources) {
      const stretch = stretchesOf(source).find(
        (each) => each.after <= position && position < each.last,
      );
      if (stretch === undefined || position === last) continue;
      try {
        for await (const entries of source.entries(position, index(Math.min(last, stretch.last)))) {
          position = entries.at(-1)!.index;
          yield entries;
        }
      } catch (error) {
        if (!(error instanceof BackupError)) throw error;
        failure = error;
      }
    }
    if (position === before) throw failure;
  }
}

async function checkIsOneCluster(sources: readonly HistorySource[]): Promise<void> {
  const first = sources[0]!;
  const other = sources.find(({ cluster }) => cluster !== first.cluster);
  if (other === undefined) return;
  throw wrongInput(
    `${first.name} and ${other.name} belong to different clusters: ${first.cluster} and ${other.cluster}`,
    'name only the sources of the cluster that clients have used last. A backup made with --skip has an id ' +
      `of its own: restore it alone. Newest first:${sourceList(await Promise.all(sources.map(sourceEnd)))}`,
  );
}

/** Two restores of one backup with the same token have one cluster id, but different entries. */
async function checkAgree(one: HistorySource, other: HistorySource): Promise<void> {
  const both = `${one.name} and ${other.name}`;
  await checkEndFits(one, other, both);
  await checkEndFits(other, one, both);
  const shared = stretchesOf(one)
    .flatMap((a) =>
      stretchesOf(other).map((b) => ({
        after: Math.max(a.after, b.after),
        last: index(Math.min(a.last, b.last)),
      })),
    )
    .findLast(({ after, last }) => after < last);
  if (shared === undefined) return;
  const after = index(Math.max(shared.after, shared.last - COMPARED_ENTRIES));
  const ours = await readable(one, after, shared.last);
  const theirs = await readable(other, after, shared.last);
  const differing = ours
    .slice(0, theirs.length)
    .find(({ record }, at) => !bytesEqual(record, theirs[at]!.record));
  if (differing !== undefined) throw conflict(both, `entry ${differing.index} differs`);
}

/** Compares the term of the last entry of `one` with `other`. That works also if they share no entries,
 *  as with a backup. A source whose end is corrupt proves nothing. */
async function checkEndFits(one: HistorySource, other: HistorySource, both: string): Promise<void> {
  if (lastOf(one) > lastOf(other)) return;
  const end = await readableEnd(one);
  if (end === null || end.index === 0) return;
  const isCovered = stretchesOf(other).some((it) => it.after < end.index && end.index <= it.last);
  const [same] = isCovered ? await readable(other, indexPlus(end.index, -1), end.index) : [];
  const next = same ?? (await readableEnd(other));
  // Terms never decrease (§5.3).
  if (next !== null && (next.index === end.index ? next.term !== end.term : next.term < end.term))
    throw conflict(both, `entry ${end.index} differs`);
}

/** A few entries of a source, up to the first corrupt one. */
async function readable(
  source: HistorySource,
  after: Index,
  last: Index,
): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  try {
    for await (const entries of source.entries(after, last)) found.push(...entries);
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
  }
  return found;
}

/** The index and term of the last entry of a source; null if it is corrupt. */
async function readableEnd(source: HistorySource): Promise<LogPoint | null> {
  const last = lastOf(source);
  if (last === 0) return LOG_START;
  const [entry] = await readable(source, indexPlus(last, -1), last);
  if (entry !== undefined) return entry;
  const start = source.spans.at(-1)?.starts.at(-1);
  try {
    return start?.index === last ? await headerOf(source.snapshot(start)) : null;
  } catch (error) {
    if (error instanceof CorruptSnapshot) return null;
    throw error;
  }
}

/** The index and term of the newest entry in these sources. @throws BackupError if none can read it */
export async function endOf(sources: readonly HistorySource[]): Promise<LogPoint> {
  const last = index(Math.max(0, ...sources.map(lastOf)));
  if (last === 0) return LOG_START;
  const newest = sources.filter((source) => lastOf(source) === last);
  for (const source of newest) {
    const end = await readableEnd(source);
    if (end !== null) return end;
  }
  throw new BackupError(
    `can't read entry ${last}, the last one in ${newest[0]!.name}`,
    'add a copy of that source, or move aside the files that "dkvs snapshot verify" calls corrupt',
  );
}
