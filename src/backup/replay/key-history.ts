import { bytesOf } from '../../base/bytes/bytes.ts';
import { ENTRY_HEADER_BYTES, type Entry } from '../../base/log/entry.ts';
import { type Index, indexPlus } from '../../base/log/ids.ts';
import type { RecordedChange } from '../../kv/changes/change-recorder.ts';
import type { ChangeKind } from '../../kv/changes/history.ts';
import { type Command, decodeCommand, userOf } from '../../kv/commands/command.ts';
import { isLeadersOwn, operationOf } from '../../kv/entry-operation.ts';
import type { Monitor } from '../monitor.ts';
import type { HistorySource } from '../sources/history-source.ts';
import { entryTime, rangeText, startBefore } from './coverage.ts';
import type { EntryApplier } from './entry-applier.ts';
import { END, type Point } from './point.ts';
import { replaySpan } from './replay.ts';
import { prepareSkipping, type Selection, type Skipper, type SkipReport } from './skip.ts';

export interface HistoryQuery extends Selection {
  /** A key or a prefix, as a byte string. */
  readonly key: string;
  readonly isPrefix: boolean;
  readonly database: number;
  /** Null: as far back as the source reaches. */
  readonly since: Point | null;
}

export interface HistorySummary {
  /** Descriptions of the ranges of entries that were searched. */
  readonly ranges: readonly string[];
  /** The entries after which the source has a gap, so that changes may be missing. */
  readonly gapsAfter: readonly Index[];
  /** The other databases in which such a key was changed. */
  readonly otherDatabases: readonly number[];
  readonly report: SkipReport;
}

/** What one entry did to a key. Texts are byte strings. */
export interface KeyChange {
  readonly index: Index;
  /** The log's time; 0 in the first release, which has none. */
  readonly timeMs: number;
  readonly revision: number;
  /** As in the change feed, and `hexpired` for fields of a hash that have expired. */
  readonly event: ChangeKind | 'hexpired';
  /** Null if all keys with the prefix were deleted. */
  readonly key: string | null;
  /** Null unless a client caused the change. */
  readonly user: string | null;
  /** Null for an expiry. The changes of one entry share the object. */
  readonly command: Command | null;
}

/**
 * Reports the changes of keys, oldest first. They are observed in a replay, because the arguments of a
 * command don't tell which keys it changes, if any.
 * @throws BackupError
 */
export async function searchHistory(
  source: HistorySource,
  query: HistoryQuery,
  monitor: Monitor,
  report: (change: KeyChange) => void,
): Promise<HistorySummary> {
  const { since, until } = query;
  const { skipper, ...end } = await prepareSkipping(source, query, monitor);
  const from =
    since === null ? 0 : ((await startBefore(source, justBefore(since), monitor))?.index ?? 0);
  const spans = source.spans.filter(({ last }) => last >= from && last <= end.span.last);
  const ranges: string[] = [];
  const gapsAfter: Index[] = [];
  const others = new Set<number>();
  for (const span of spans) {
    const isLast = span === end.span;
    const usable = isLast ? end.starts.toReversed() : span.starts;
    // If the best snapshot doesn't load, an older one costs time, and a newer one shortens the search.
    const starts = [
      ...usable.filter(({ index }) => index <= from).reverse(),
      ...usable.filter(({ index }) => index > from),
    ];
    const search = new SpanSearch(query, skipper, report);
    const step = search.step.bind(search);
    const { last, machine } = await replaySpan(source, span, starts, {
      until: isLast ? until : END,
      monitor,
      step,
    });
    if (isLast) skipper.checkReached(last.index);
    for (const database of search.otherDatabases) others.add(database);
    if (search.first > 0)
      ranges.push(rangeText(search.first, last.index, search.firstMs, machine.clockMs));
    if (!isLast) gapsAfter.push(span.last);
  }
  return {
    ranges,
    gapsAfter,
    otherDatabases: [...others].sort((a, b) => a - b),
    report: skipper.report,
  };
}

function justBefore(point: Point): Point {
  if (point.kind === 'index') return { kind: 'index', index: indexPlus(point.index, -1) };
  return point.kind === 'time' ? { kind: 'time', timeMs: point.timeMs - 1 } : point;
}

class SpanSearch {
  /** The first entry that was searched, and the first time; 0 before. */
  first = 0;
  firstMs = 0;
  readonly otherDatabases = new Set<number>();
  private readonly query: HistoryQuery;
  private readonly skipper: Skipper;
  private readonly report: (change: KeyChange) => void;
  /** Whether the key exists, so that a flush changes it. */
  private exists = false;

  constructor(query: HistoryQuery, skipper: Skipper, report: (change: KeyChange) => void) {
    this.query = query;
    this.skipper = skipper;
    this.report = report;
  }

  step(entry: Entry, applier: EntryApplier): void {
    const { machine } = applier;
    const { database, key, isPrefix, since } = this.query;
    if (this.first === 0) {
      if (since !== null && isBefore(entry, since)) {
        this.skipper.apply(entry, applier);
        return;
      }
      this.first = entry.index;
      this.exists = machine.has(database, bytesOf(key));
    }
    applier.recordChanges();
    this.skipper.apply(entry, applier);
    this.firstMs ||= machine.clockMs;
    const changes = applier.changes.filter((change) => this.matches(change));
    if (changes.length === 0) return;
    const place = { index: entry.index, timeMs: machine.clockMs, revision: machine.revision };
    const cause = causeOf(entry);
    // A script may change a key a million times in the same way.
    const lastEvents = new Map<string, string>();
    for (const change of changes) {
      const event = !change.isExpiry
        ? change.kind
        : change.kind === 'update'
          ? 'hexpired'
          : 'expired';
      if (event === 'flushall') lastEvents.clear();
      else if (lastEvents.get(change.key) === event) continue;
      lastEvents.set(change.key, event);
      const changed = !isPrefix ? key : event === 'flushall' ? null : change.key;
      this.report({ ...place, event, key: changed, ...(change.isExpiry ? NO_CAUSE : cause) });
    }
  }

  /** Must see all changes, in order. */
  private matches({ database, key, kind }: RecordedChange): boolean {
    const { query } = this;
    const isWanted = query.isPrefix ? key.startsWith(query.key) : key === query.key;
    if (database !== null && database !== query.database) {
      if (isWanted) this.otherDatabases.add(database);
      return false;
    }
    if (query.isPrefix) return kind === 'flushall' || isWanted;
    if (kind === 'flushall' ? !this.exists : !isWanted) return false;
    this.exists = kind === 'set' || kind === 'update' || kind === 'expire';
    return true;
  }
}

const isBefore = (entry: Entry, point: Point): boolean =>
  point.kind === 'time'
    ? entryTime(entry) < point.timeMs
    : point.kind === 'end' || entry.index < point.index;

const NO_CAUSE = { user: null, command: null };

function causeOf(entry: Entry): Pick<KeyChange, 'user' | 'command'> {
  const command = decodeCommand(entry.record, ENTRY_HEADER_BYTES);
  if (typeof command === 'string') return NO_CAUSE;
  if (isLeadersOwn(operationOf(entry)!)) return { user: null, command };
  return { user: userOf(entry.record, ENTRY_HEADER_BYTES)?.name ?? 'default', command };
}
