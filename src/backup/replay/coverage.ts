import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../../base/log/entry.ts';
import { findOperation, timeOf } from '../../kv/commands/command.ts';
import { approximately } from '../../protocol/cluster-time.ts';
import { BackupError } from '../error.ts';
import { type Monitor, UNMONITORED } from '../monitor.ts';
import type { HistorySource, Span, Start } from '../sources/history-source.ts';
import { AHEAD_MS_MAX, formatTime } from '../times.ts';
import { clockAt } from './load-start.ts';
import type { Point } from './point.ts';

/** The time of an entry, in ms since 1970; 0 if it has none. */
export function entryTime({ record, type }: Entry): number {
  const isCommand =
    type === EntryType.Command && typeof findOperation(record, ENTRY_HEADER_BYTES) === 'number';
  return isCommand ? timeOf(record, ENTRY_HEADER_BYTES) : 0;
}

/** The newest start that isn't after a point; undefined if there is none. */
export async function startBefore(
  source: HistorySource,
  point: Point,
  monitor: Monitor,
): Promise<Start | undefined> {
  const starts = source.spans.flatMap((span) => span.starts);
  if (point.kind === 'end') return starts.at(-1);
  if (point.kind === 'index') return starts.findLast(({ index }) => index <= point.index);
  // A binary search, because the log's time never goes back, and an archive has many snapshots.
  let found: Start | undefined;
  while (starts.length > 0) {
    const middle = Math.floor(starts.length / 2);
    const clockMs = await clockAt(source, starts[middle]!, monitor);
    if (clockMs === null) starts.splice(middle, 1);
    else if (clockMs > point.timeMs) starts.splice(middle);
    else found = starts.splice(0, middle + 1).at(-1);
  }
  return found;
}

/** Warns if a time selects older data than the operator means, because the cluster's time was ahead. */
export async function warnIfAhead(
  source: HistorySource,
  point: Point,
  monitor: Monitor,
): Promise<void> {
  if (point.kind !== 'time' || point.nowMs === undefined) return;
  const aheadMs = Math.max(
    (await source.aheadMs?.(point.timeMs)) ?? 0,
    (await lastTime(source, source.spans.at(-1)!)) - point.nowMs,
  );
  if (aheadMs <= AHEAD_MS_MAX) return;
  monitor.note(
    `warning: the cluster's time was ${approximately(aheadMs)} ahead, so the data at ` +
      `${formatTime(point.timeMs)} can be that much older. Name a log index from "dkvs history" instead`,
  );
}

/** The error for a point outside of all spans. */
export async function notCovered(source: HistorySource, point: Point): Promise<BackupError> {
  const what =
    point.kind === 'time'
      ? formatTime(point.timeMs)
      : point.kind === 'index'
        ? `entry ${point.index}`
        : 'any entry';
  const spans = (await describeSpans(source)).join('; and ');
  return new BackupError(`${source.name} doesn't cover ${what}: it has ${spans}`);
}

/** The error for a source whose newest entries lie behind a gap after its last span. */
export const endNotReached = (source: HistorySource, { last }: Span): BackupError =>
  new BackupError(
    `${source.name} goes on to entry ${source.last}, but entry ${last + 1} is missing, and no snapshot follows`,
    `take the missing files from a copy, or accept the older data with --until ${last}`,
  );

/** Describes each span, as in "entries 1 to 5011, TIME to TIME". */
export async function describeSpans(source: HistorySource): Promise<string[]> {
  const lines: string[] = [];
  for (const span of source.spans) {
    const first = Math.max(1, span.starts[0]!.index);
    lines.push(
      rangeText(first, span.last, await firstTime(source, span), await lastTime(source, span)),
    );
  }
  return lines;
}

/** Describes a range of entries. A time of 0 is unknown. */
export function rangeText(first: number, last: number, firstMs: number, lastMs: number): string {
  const times =
    firstMs === 0 || lastMs === 0 ? '' : `, ${formatTime(firstMs)} to ${formatTime(lastMs)}`;
  return `entries ${first} to ${last}${times}`;
}

async function firstTime(source: HistorySource, { starts, last }: Span): Promise<number> {
  const clockMs = await clockAt(source, starts[0]!, UNMONITORED);
  if (clockMs !== 0) return clockMs ?? 0;
  for await (const entries of source.entries(starts[0]!.index, last)) {
    const first = entries.find((entry) => entryTime(entry) > 0);
    if (first !== undefined) return entryTime(first);
  }
  return 0;
}

async function lastTime(source: HistorySource, { starts, last, untilMs }: Span): Promise<number> {
  if (untilMs > 0) return untilMs;
  let clockMs = (await clockAt(source, starts.at(-1)!, UNMONITORED)) ?? 0;
  for await (const entries of source.entries(starts.at(-1)!.index, last)) {
    for (const entry of entries) clockMs = Math.max(clockMs, entryTime(entry));
  }
  return clockMs;
}
