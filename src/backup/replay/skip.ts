import { ByteWriter, hex } from '../../base/bytes/bytes.ts';
import { sha256 } from '../../base/bytes/sha256.ts';
import { CLUSTER_ID_BYTES } from '../../base/log/cluster-id.ts';
import { ENTRY_HEADER_BYTES, Entry, EntryType } from '../../base/log/entry.ts';
import { type Index, revision } from '../../base/log/ids.ts';
import { writeReply } from '../../base/replies/packed-reply.ts';
import { sessionOf } from '../../kv/commands/command.ts';
import { isLeadersOwn, operationOf } from '../../kv/entry-operation.ts';
import { murmur3 } from '../../kv/murmur3.ts';
import { quotedKey } from '../../kv/snapshot/state-verifier.ts';
import { decodeConfiguration, encodeConfiguration } from '../../raft/configuration.ts';
import { wrongInput } from '../error.ts';
import type { Monitor } from '../monitor.ts';
import type { HistorySource, Span, Start } from '../sources/history-source.ts';
import { type EntryApplier, EntryFailed, entryName } from './entry-applier.ts';
import type { LoadOptions, PastState } from './load-start.ts';
import type { Point } from './point.ts';
import { locate, replaySpan } from './replay.ts';

/*
 * Leaves entries out of a replay. Later entries name revisions (WATCH, IFREV), so each must keep the
 * revision that it had. And they may have depended on what a skipped entry wrote. So the log is replayed
 * twice: first as it was, to learn each entry's revision and outcome, then without the skipped entries.
 *
 * The first replay ends early at an entry that throws or fills the heap. From there on the outcomes are
 * unknown, and each skipped write is assumed to have taken a revision.
 */

/** How many entries with another outcome are named. */
const NAMED_MAX = 1000;
/** To bound memory, the first replay remembers the keys of this many writes, and this much of them. */
const REMEMBERED = { writes: 100_000, keys: 3, keyBytes: 60 };

/** An outcome is one of these, or a positive hash of the command's changes and reply. */
const NO_WRITE = 0;
const FAILED = -1;

/** Which entries of a source make up a state. */
export interface Selection {
  readonly until: Point;
  readonly skipped: readonly Index[];
  /** False omits the first replay, for an entry that would end this process. */
  readonly compares: boolean;
}

/** What the operator must know about a state without some entries. */
export interface SkipReport {
  readonly leftOut: string[];
  /** Descriptions of the first entries that have another outcome, and the number of all. */
  readonly changed: string[];
  changedCount: number;
  /** The number of commands whose original outcome is unknown, and why it is. */
  unknownCount: number;
  whyUnknown: string;
}

export interface SelectedState extends PastState {
  readonly report: SkipReport;
}

/** Builds the state at a point, without the skipped entries. @throws BackupError */
export async function replaySelection(
  source: HistorySource,
  selection: Selection,
  monitor: Monitor,
  load: LoadOptions = {},
): Promise<SelectedState> {
  const { span, starts, skipper } = await prepareSkipping(source, selection, monitor, load);
  const step = skipper.apply.bind(skipper);
  const state = await replaySpan(source, span, starts, {
    ...load,
    until: selection.until,
    monitor,
    step,
  });
  skipper.checkReached(state.last.index);
  const { report } = skipper;
  report.leftOut.unshift(
    ...state.lostKeys.map((key) => `the key ${key} as it was in the snapshot`),
  );
  return { ...state, report, configuration: configurationAfter(state, report) };
}

/**
 * A state that leaves something out is one that its cluster never had. It gets a cluster id of its own,
 * so that its backup can't be joined with the real history.
 */
function configurationAfter(
  { configuration }: PastState,
  { leftOut, unknownCount }: SkipReport,
): Uint8Array {
  if (leftOut.length === 0) return configuration;
  const old = decodeConfiguration(configuration)!;
  // A host with a small heap ends its comparison early, and then guesses revisions.
  const known = new ByteWriter().raw(old.clusterId).u64(unknownCount).rawText(leftOut.join());
  return encodeConfiguration({
    ...old,
    clusterId: sha256(known.view()).slice(0, CLUSTER_ID_BYTES),
  });
}

/**
 * Runs the first replay, if one is needed.
 * @returns where the second may begin, newest start first, and what applies its entries
 * @throws BackupError
 */
export async function prepareSkipping(
  source: HistorySource,
  { until, skipped, compares }: Selection,
  monitor: Monitor,
  load: LoadOptions = {},
): Promise<{ readonly span: Span; readonly starts: readonly Start[]; readonly skipper: Skipper }> {
  const { span, starts: all } = await locate(source, until, monitor);
  for (const at of skipped) checkIsReplayed(at, source, span);
  const skipper = new Skipper(skipped);
  const starts = all.filter(({ index }) => index < skipper.first);
  if (compares && skipper.first < (until.kind === 'index' ? until.index : span.last)) {
    monitor.note(
      'replaying the skipped entries too, for comparison; if this command ends here, add --no-compare',
    );
    try {
      await replaySpan(source, span, starts, {
        ...load,
        until,
        monitor,
        step: skipper.learn.bind(skipper),
      });
    } catch (error) {
      if (!(error instanceof EntryFailed)) throw error;
      skipper.report.whyUnknown = error.message;
    }
  }
  return { span, starts, skipper };
}

function checkIsReplayed(at: Index, source: HistorySource, { starts, last }: Span): void {
  const covered = starts[0]!.index;
  if (at > last) throw wrongInput(`can't skip entry ${at}: the log ends with entry ${last}`);
  if (at > covered) return;
  const earlier = source.spans.find((span) => span.starts[0]!.index < at && at <= span.last);
  if (earlier !== undefined) {
    throw wrongInput(
      `can't skip entry ${at}: ${source.name} has a gap after entry ${earlier.last}`,
      `add a source that fills the gap, or accept the older data with --until ${earlier.last}`,
    );
  }
  throw wrongInput(
    `can't skip entry ${at}: it is part of the snapshot at entry ${covered}, and the log before that is gone`,
    'name the directories of all members, or an archive. If the entry stops some nodes, give them the ' +
      'version and the memory of the node that has applied it',
  );
}

export class Skipper {
  readonly report: SkipReport = {
    leftOut: [],
    changed: [],
    changedCount: 0,
    unknownCount: 0,
    whyUnknown: '--no-compare was given',
  };
  /** The first skipped entry; Infinity if there is none. */
  readonly first: number;
  private readonly skipped: ReadonlySet<Index>;
  /** The sessions and sequence numbers of the skipped commands. A client's retry is skipped too. */
  private readonly skippedPlaces = new Set<string>();
  // The original revision after each entry from `first` on, and its outcome.
  private readonly revisions: number[] = [];
  private readonly outcomes: number[] = [];
  private readonly writtenKeys = new Map<Index, string>();
  private readonly scratch = new ByteWriter();

  constructor(skipped: readonly Index[]) {
    this.skipped = new Set(skipped);
    this.first = Math.min(...skipped);
  }

  /** A step of the first replay. */
  learn(entry: Entry, applier: EntryApplier): void {
    if (entry.index < this.first) {
      applier.apply(entry);
      return;
    }
    applier.protectsHeap = true;
    const outcome = this.outcomeOf(entry, applier);
    this.outcomes.push(outcome);
    if (outcome > NO_WRITE && this.writtenKeys.size < REMEMBERED.writes)
      this.writtenKeys.set(entry.index, changedKeys(applier));
    this.revisions.push(applier.machine.revision);
  }

  /** A step of the second replay. */
  apply(entry: Entry, applier: EntryApplier): void {
    const { index, term, record } = entry;
    const { machine } = applier;
    const at = index - this.first;
    if (at < 0) {
      applier.apply(entry);
      return;
    }
    const known = this.revisions[at];
    machine.fixRevision(known === undefined || known === 0 ? null : revision(known));
    if (this.skips(entry)) {
      if (known === undefined && this.skipped.has(index) && mayWrite(entry))
        machine.fixRevision(revision(machine.revision + 1));
      applier.apply(new Entry(index, term, EntryType.Noop, record));
    } else this.compare(entry, this.outcomes[at], applier);
  }

  /** Checks that a replay up to this entry has met all skipped ones. @throws BackupError */
  checkReached(last: Index): void {
    const at = [...this.skipped].find((each) => each > last);
    if (at !== undefined)
      throw wrongInput(`can't skip entry ${at}: --until ends with entry ${last}`);
  }

  private skips(entry: Entry): boolean {
    const isNamed = this.skipped.has(entry.index);
    if (!isNamed && this.skippedPlaces.size === 0) return false;
    if (isNamed && entry.type !== EntryType.Command) {
      throw wrongInput(`can't skip entry ${entry.index}: it is not a command`);
    }
    const place = placeInSession(entry);
    if (!isNamed && (place === null || !this.skippedPlaces.has(place))) return false;
    if (place !== null) this.skippedPlaces.add(place);
    this.report.leftOut.push(
      `${entryName(entry)}${isNamed ? '' : ', a retry of a skipped command'}`,
    );
    return true;
  }

  /** Applies an entry. */
  private outcomeOf(entry: Entry, applier: EntryApplier): number {
    applier.recordChanges();
    const reply = applier.apply(entry);
    const changes = applier.changes.filter(({ isExpiry }) => !isExpiry);
    if (changes.length === 0) return reply.kind === 'error' ? FAILED : NO_WRITE;
    const { scratch } = this;
    scratch.clear();
    writeReply(scratch, reply);
    for (const { database, key, kind, valueHash } of changes)
      scratch
        .u8(database ?? 0)
        .rawText(kind)
        .rawText(key)
        .u32(valueHash);
    return 1 + (murmur3(scratch.bytes, 0, scratch.length, 0) >>> 0);
  }

  /** Applies an entry, and reports it if its outcome differs. */
  private compare(entry: Entry, original: number | undefined, applier: EntryApplier): void {
    const { report } = this;
    const outcome = this.outcomeOf(entry, applier);
    if (original === outcome || !mayWrite(entry)) return;
    if (original === undefined) report.unknownCount++;
    else if (++report.changedCount <= NAMED_MAX) {
      const keys = this.writtenKeys.get(entry.index) ?? changedKeys(applier);
      const detail = keys === '' ? '' : `\n  keys: ${keys}`;
      report.changed.push(`${entryName(entry)} ${differenceOf(original, outcome)}${detail}`);
    }
  }
}

/** Names the first keys that the last entry has changed. */
function changedKeys({ changes }: EntryApplier): string {
  const own = changes.filter(({ isExpiry, kind }) => !isExpiry && kind !== 'flushall');
  const keys = [...new Set(own.map(({ key }) => key))];
  const more = keys.splice(REMEMBERED.keys).length;
  const { keyBytes } = REMEMBERED;
  const names = keys.map(
    (key) => quotedKey(key.slice(0, keyBytes)) + (key.length > keyBytes ? '…' : ''),
  );
  return [...names, ...(more === 0 ? [] : [`and ${more} more`])].join(' ');
}

function differenceOf(original: number, outcome: number): string {
  if (outcome === FAILED) return 'had succeeded, and now fails';
  if (original === FAILED) return 'had failed, and now succeeds';
  if (outcome === NO_WRITE) return 'had changed keys, and now changes none';
  return original === NO_WRITE ? 'had changed no key, and now does' : 'now has another result';
}

/** Whether an entry has a client's command other than a read. */
function mayWrite(entry: Entry): boolean {
  const operation = operationOf(entry);
  if (operation === undefined || isLeadersOwn(operation)) return false;
  return !('isRead' in operation && operation.isRead === true);
}

function placeInSession(entry: Entry): string | null {
  if (operationOf(entry) === undefined) return null;
  const session = sessionOf(entry.record, ENTRY_HEADER_BYTES);
  return session === null ? null : `${hex(session.id)} ${session.sequence}`;
}
