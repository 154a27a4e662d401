import { assert } from '../../base/assert.ts';
import { type Entry, EntryType } from '../../base/log/entry.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import { BackupError } from '../error.ts';
import { type Monitor, UNMONITORED } from '../monitor.ts';
import type { HistorySource, Span, Start } from '../sources/history-source.ts';
import { formatTime } from '../times.ts';
import { endNotReached, entryTime, notCovered, startBefore, warnIfAhead } from './coverage.ts';
import { EntryApplier } from './entry-applier.ts';
import { type LoadOptions, loadStart, type PastState } from './load-start.ts';
import type { Point } from './point.ts';

/*
 * The replay behind `recover`, `export`, `backup`, `restore` and `history`: it loads a snapshot of a
 * source (history-source.ts), and applies the entries after it with the state machine of the nodes. A
 * command that looks at entries or leaves some out does that in a `step` (key-history.ts, skip.ts).
 */

export interface ReplayOptions extends LoadOptions {
  readonly until: Point;
  readonly monitor?: Monitor;
  /** The highest level that this build knows. Only the simulator imagines another. */
  readonly featureLevel?: FeatureLevel;
  /** Called for each entry instead of `applier.apply`. It must apply one entry with that index. */
  readonly step?: (entry: Entry, applier: EntryApplier) => void;
}

/**
 * Builds the state at a point, from the nearest snapshot that loads.
 * @throws BackupError, also if the source doesn't cover the point
 */
export async function replay(source: HistorySource, options: ReplayOptions): Promise<PastState> {
  const { span, starts } = await locate(source, options.until, options.monitor ?? UNMONITORED);
  return await replaySpan(source, span, starts, options);
}

/** The span that may cover a point, and its starts up to it, newest first. @throws BackupError */
export async function locate(
  source: HistorySource,
  point: Point,
  monitor: Monitor,
): Promise<{ readonly span: Span; readonly starts: readonly Start[] }> {
  await warnIfAhead(source, point, monitor);
  const start = await startBefore(source, point, monitor);
  const span = source.spans.find(({ starts }) => starts.some((each) => each === start));
  if (span === undefined || (point.kind === 'index' && point.index > span.last))
    throw await notCovered(source, point);
  if (point.kind === 'end' && (source.last ?? 0) > span.last) throw endNotReached(source, span);
  return { span, starts: span.starts.filter((each) => each.index <= start!.index).reverse() };
}

/**
 * Replays one span from the first of these starts that loads. None of them may be after `until`.
 * @throws BackupError
 */
export async function replaySpan(
  source: HistorySource,
  span: Span,
  starts: readonly Start[],
  options: ReplayOptions,
): Promise<PastState> {
  const { until, monitor = UNMONITORED, step = (entry, applier) => applier.apply(entry) } = options;
  const start = await loadStart(source, starts, options, monitor);
  const { machine, lostKeys } = start;
  let { configuration, last } = start;
  const applier = new EntryApplier(machine, monitor);
  const end = until.kind === 'index' ? until.index : span.last;
  const endMs = until.kind === 'time' ? until.timeMs : Number.POSITIVE_INFINITY;
  let hasLaterEntry = false;
  for await (const entries of source.entries(last.index, end)) {
    for (const [i, entry] of entries.entries()) {
      machine.prefetch(entries, i);
      hasLaterEntry = entryTime(entry) > endMs;
      if (hasLaterEntry) break;
      // Entries that this build doesn't know would change nothing, and their writes would be missing.
      if (machine.featureLevel > (options.featureLevel ?? FEATURE_LEVEL)) {
        const level = `feature level ${machine.featureLevel}`;
        throw new BackupError(`${source.name} has entries of ${level}`, 'upgrade this dkvs');
      }
      monitor.checkMemory();
      step(entry, applier);
      last = entry;
      if (entry.type === EntryType.Configuration) configuration = new Uint8Array(entry.payload);
      if (!monitor.isDue) continue;
      const percent = Math.floor(
        (100 * (last.index - start.last.index)) / (end - start.last.index),
      );
      const reached =
        until.kind === 'time' ? `at ${formatTime(machine.clockMs)}` : `of ${end} (${percent} %)`;
      await monitor.pause(`replaying entry ${last.index} ${reached}`);
    }
    if (hasLaterEntry) break;
  }
  assert(
    hasLaterEntry || last.index === end,
    () => `${source.name} ends at ${last.index}, not at ${end}`,
  );
  if (until.kind === 'time') {
    const isReached = hasLaterEntry || endMs <= Math.max(span.untilMs, machine.clockMs);
    if (!isReached || machine.clockMs === 0) throw await notCovered(source, until);
  }
  return { machine, last: { index: last.index, term: last.term }, configuration, lostKeys };
}
