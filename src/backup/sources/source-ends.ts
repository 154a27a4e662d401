import { concatBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { timeOf } from '../../base/log/command-time.ts';
import { EntryType } from '../../base/log/entry.ts';
import { index } from '../../base/log/ids.ts';
import { BackupError } from '../error.ts';
import { CorruptSnapshot, SnapshotStream } from '../snapshot/snapshot-stream.ts';
import { formatTime } from '../times.ts';
import type { HistorySource } from './history-source.ts';

// Sources of several clusters can't be combined. The operator chooses among them by the time of their ends.

/** So many last entries are searched for a time. Only commands have one. */
const SEARCHED_ENTRIES = 16;

export interface SourceEnd {
  readonly name: string;
  readonly cluster: string;
  /** In ms since 1970, by real clocks as far as the source knows them; 0 if it is unknown. */
  readonly timeMs: number;
}

export async function sourceEnd(source: HistorySource): Promise<SourceEnd> {
  const { name, cluster } = source;
  try {
    const timeMs = await endMsOf(source);
    return { name, cluster, timeMs: timeMs - ((await source.aheadMs?.(timeMs)) ?? 0) };
  } catch (error) {
    if (!(error instanceof BackupError || error instanceof CorruptSnapshot)) throw error;
    return { name, cluster, timeMs: 0 };
  }
}

/** Lines for the end of a hint, one for each source, newest first. */
export const sourceList = (ends: readonly SourceEnd[]): string =>
  ends
    .toSorted((a, b) => b.timeMs - a.timeMs)
    .map(({ name, cluster, timeMs }) => {
      const time = timeMs === 0 ? 'an unknown time' : formatTime(timeMs);
      return `\n    ${name}: cluster ${cluster}, ends at ${time}`;
    })
    .join('');

async function endMsOf(source: HistorySource): Promise<number> {
  const span = source.spans.at(-1);
  let timeMs = (source.stretches?.at(-1) ?? span)?.untilMs ?? 0;
  if (timeMs > 0 || span === undefined) return timeMs;
  const start = span.starts.at(-1)!;
  const after = index(Math.max(start.index, span.last - SEARCHED_ENTRIES));
  for await (const entries of source.entries(after, span.last)) {
    for (const { type, payload } of entries)
      if (type === EntryType.Command) timeMs = Math.max(timeMs, timeOf(payload, 0));
  }
  if (timeMs > 0 || start.index === 0) return timeMs;
  const stream = new SnapshotStream({ onItem() {} });
  let bytes: Uint8Array = EMPTY_BYTES;
  for await (const chunk of source.snapshot(start)) {
    bytes = concatBytes([bytes, chunk]);
    bytes = bytes.subarray(stream.take(bytes));
    if (stream.state !== null) return stream.state.clockMs;
  }
  return 0;
}
