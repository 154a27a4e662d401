import { assert } from '../../../src/base/assert.ts';
import { readU32 } from '../../../src/base/bytes/bytes.ts';
import type { Entry } from '../../../src/base/log/entry.ts';
import { INDEX_ZERO, type Index, index } from '../../../src/base/log/ids.ts';
import type { HardState, Persist } from '../../../src/base/log/persist.ts';
import type { LogPoint, SnapshotInfo } from '../../../src/base/log/snapshot.ts';
import type { Storage } from '../../../src/storage/storage.ts';

/** A value that is valid from disk operation `at` on. */
interface Since<T> {
  readonly at: number;
  readonly value: T;
}

/** What the storage has reported as durable. */
interface Promised {
  /** So many steps of `logs` and `hardStates` are durable, at least. */
  readonly log: number;
  readonly hardState: number;
  readonly admitted: boolean;
  /** A snapshot up to this entry, or a later one, is durable. */
  readonly snapshotIndex: Index;
}

/** What a start has recovered. */
export interface Found {
  /** The entry before the log's first, … */
  readonly base: LogPoint;
  /** … and the entries themselves. */
  readonly log: readonly string[];
  /** The newest snapshot has the right content. */
  readonly isStateRight: boolean;
  readonly storage: Storage;
}

/** A log from entry 1 on. Entries that only a snapshot covers are UNKNOWN. */
type LogText = readonly string[];
const UNKNOWN = '?';

/**
 * Everything that the storage was asked to write during one life of a directory, and when it was
 * reported as durable. After a crash, recovery must find a state between the two: nothing promised
 * is missing, nothing appears that was never written, and the order is kept (D2).
 */
export class Ledger {
  /** Every state of the log in turn, one record at a time. */
  private readonly logs: Since<LogText>[];
  /** Every snapshot that was written or received. */
  private readonly snapshots: Since<string>[];
  private readonly hardStates: Since<string>[];
  private readonly promises: Since<Promised>[];
  private readonly openedAt: number;
  private readonly incarnation: number;
  /**
   * The previous life. Its promises apply until this life's start has ended, because that start may
   * have found data that was never synced.
   */
  private readonly before: Ledger | null;

  /**
   * @param at the operation at which this life's start had ended.
   * @param found what that start recovered.
   */
  constructor(at: number, { base, log, storage }: Found, before: Ledger | null) {
    this.before = before;
    const { state } = storage;
    this.openedAt = at;
    this.incarnation = state.incarnation;
    const { newest, previous } = storage.snapshots;
    const found = [newest, previous].flatMap((one) => (one === null ? [] : [snapshotText(one)]));
    this.snapshots = found.map((value) => ({ at: 0, value }));
    this.logs = [{ at: 0, value: [...logAfter(base), ...log] }];
    this.hardStates = [{ at: 0, value: hardStateText(state) }];
    const snapshotIndex = newest?.index ?? INDEX_ZERO;
    const value = { log: 0, hardState: 0, admitted: state.admitted, snapshotIndex };
    this.promises = [{ at: 0, value }];
  }

  /** The log after all requests so far. */
  get log(): LogText {
    return this.logs.at(-1)!.value;
  }

  /** Records a request. Returns what is promised once it is durable. */
  ask(at: number, { hardState, reset, truncateFrom, entries }: Persist): Promised {
    if (reset !== null) this.logs.push({ at, value: logAfter(reset) });
    if (hardState !== null) this.hardStates.push({ at, value: hardStateText(hardState) });
    if (truncateFrom > 0) this.logs.push({ at, value: this.log.slice(0, truncateFrom - 1) });
    for (const entry of entries) this.logs.push({ at, value: [...this.log, entryText(entry)] });
    const { admitted, snapshotIndex } = this.promises.at(-1)!.value;
    const hardStates = this.hardStates.length - 1;
    return {
      log: this.logs.length - 1,
      hardState: hardStates,
      admitted,
      snapshotIndex: reset?.index ?? snapshotIndex,
    };
  }

  promise(at: number, promised: Promised): void {
    const { admitted, snapshotIndex } = this.promises.at(-1)!.value;
    const newest = index(Math.max(promised.snapshotIndex, snapshotIndex));
    this.promises.push({ at, value: { ...promised, admitted, snapshotIndex: newest } });
  }

  /** Records that a snapshot is being written, or was received. */
  askSnapshot(at: number, info: Pick<SnapshotInfo, 'index' | 'id'>): void {
    this.snapshots.push({ at, value: snapshotText(info) });
  }

  promiseSnapshot(at: number, snapshotIndex: Index): void {
    this.promises.push({ at, value: { ...this.promises.at(-1)!.value, snapshotIndex } });
  }

  promiseAdmitted(at: number): void {
    this.promises.push({ at, value: { ...this.promises.at(-1)!.value, admitted: true } });
  }

  /** Whether a start had ended by then. From that moment on the directory is never empty again. */
  wasOpened(at: number): boolean {
    return at >= this.openedAt || this.before !== null;
  }

  /** Changes whenever a request or a promise is added. */
  epoch(at: number): string {
    const { promises, logs, hardStates, snapshots } = this;
    const opened = this.wasOpened(at);
    const asked = `${lastStepAt(logs, at)} ${lastStepAt(hardStates, at)} ${lastStepAt(snapshots, at)}`;
    return `${lastStepAt(promises, at)} ${asked} ${opened}`;
  }

  /** Checks what a start has recovered after a crash at this point. */
  check(at: number, found: Found): void {
    if (at < this.openedAt && this.before !== null) {
      this.before.check(at, found);
      return;
    }
    const { base, log, storage } = found;
    const { state } = storage;
    const promised = this.promises[lastStepAt(this.promises, at)]!.value;
    const logs = this.logs.slice(promised.log, lastStepAt(this.logs, at) + 1);
    assert(
      logs.some(({ value }) => isSameLog(value, base, log)),
      () =>
        `recovered [${log}] after entry ${base.index}, promised [${logs[0]!.value}], ` +
        `last written [${logs.at(-1)!.value}]`,
    );
    this.checkSnapshot(at, found, promised.snapshotIndex);
    const lastTerm = storage.recovered.termRuns.at(-1)?.term ?? base.term;
    assert(
      lastTerm <= state.currentTerm,
      () => `S18: the last entry is of term ${lastTerm}, the node in term ${state.currentTerm}`,
    );
    const hardStates = this.hardStates
      .slice(promised.hardState, lastStepAt(this.hardStates, at) + 1)
      .map(({ value }) => value);
    const hardState = hardStateText(state);
    assert(
      hardStates.includes(hardState),
      () => `recovered ${hardState}, expected one of ${hardStates}`,
    );
    assert(
      state.admitted || !promised.admitted,
      () => 'the node has forgotten that it was admitted',
    );
    // No other node has heard of a start that hasn't ended.
    if (at < this.openedAt) return;
    const { incarnation } = this;
    assert(
      state.incarnation > incarnation,
      () => `incarnation ${state.incarnation} follows ${incarnation}`,
    );
  }

  /** A compacted log needs an intact snapshot of everything before it. */
  private checkSnapshot(at: number, found: Found, promisedIndex: Index): void {
    const { newest } = found.storage.snapshots;
    const upTo = newest?.index ?? INDEX_ZERO;
    assert(
      upTo >= promisedIndex,
      () => `a snapshot up to ${promisedIndex} was promised, the newest ends at ${upTo}`,
    );
    assert(
      upTo >= found.base.index,
      () => `the log starts after ${found.base.index}, the newest snapshot ends at ${upTo}`,
    );
    if (newest === null) return;
    const asked = this.snapshots.slice(0, lastStepAt(this.snapshots, at) + 1);
    const text = snapshotText(newest);
    const wasAsked = asked.some(({ value }) => value === text);
    assert(
      wasAsked,
      () => `recovered snapshot ${text}, expected one of ${asked.map((s) => s.value)}`,
    );
    assert(found.isStateRight, () => `snapshot ${text} has the wrong content`);
    const { commitIndex, lastIndex } = found.storage.recovered;
    assert(
      commitIndex >= upTo && lastIndex >= upTo,
      () => `S8: commitIndex ${commitIndex}, lastIndex ${lastIndex}, but a snapshot up to ${upTo}`,
    );
  }
}

function snapshotText({ index, id }: Pick<SnapshotInfo, 'index' | 'id'>): string {
  return `${index}#${id}`;
}

/** A log that starts after a snapshot. */
function logAfter({ index, term }: LogPoint): LogText {
  if (index === 0) return [];
  return [...new Array(index - 1).fill(UNKNOWN), `${index}/${term}/${UNKNOWN}`];
}

function isSameLog(value: LogText, base: LogPoint, log: readonly string[]): boolean {
  if (value.length !== base.index + log.length) return false;
  const from = base.index === 0 ? '' : `${base.index}/${base.term}/`;
  if (base.index > 0 && !value[base.index - 1]!.startsWith(from)) return false;
  return log.every((text, i) => value[base.index + i] === text);
}

/** The position of the last step at or before this operation. */
function lastStepAt<T>(steps: readonly Since<T>[], at: number): number {
  return steps.findLastIndex((step) => step.at <= at);
}

function hardStateText({ currentTerm, votedFor, suspect }: HardState): string {
  return `term ${currentTerm} vote ${votedFor}${suspect ? ' suspect' : ''}`;
}

/** The checksum stands for the content. */
export function entryText({ index, term, record }: Entry): string {
  return `${index}/${term}/${readU32(record, 0).toString(16)}`;
}
