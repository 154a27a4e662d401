import { assert } from '../../base/assert.ts';
import { type Entry, EntryType } from '../../base/log/entry.ts';
import { LevelHistory, type LevelRise } from '../../base/log/feature-level.ts';
import { type Index, index, type Term } from '../../base/log/ids.ts';
import type { HardState, Persist } from '../../base/log/persist.ts';
import type { LogPoint, SnapshotInfo } from '../../base/log/snapshot.ts';
import type { TermRun } from '../../base/log/term-runs.ts';

/** A log on disk: the entries after its base. A snapshot covers everything up to the base. */
export interface DurableLog {
  base: LogPoint;
  entries: Entry[];
}

/** What a crash would leave on a node's disk. The checker checks the node's votes and acknowledgements
 *  against it. */
export interface DurableImage extends DurableLog {
  hardState: HardState;
  commitIndex: Index;
  /** The snapshot files, newest last. */
  snapshots: SnapshotInfo[];
}

export function lastIndexOf({ base, entries }: DurableLog): Index {
  return index(base.index + entries.length);
}

/** The term of the entry at this index; null if the log doesn't contain it, or no longer does. */
export function termIn({ base, entries }: DurableLog, at: number): Term | null {
  if (at === base.index) return base.term;
  return entries[at - base.index - 1]?.term ?? null;
}

export function termRunsOf({ base, entries }: DurableLog): TermRun[] {
  const runs: TermRun[] = [];
  let last = base.term;
  for (const entry of entries) {
    if (entry.term !== last) runs.push({ term: entry.term, from: entry.index });
    last = entry.term;
  }
  return runs;
}

export function levelRisesOf({ entries }: DurableLog): readonly LevelRise[] {
  const levels = new LevelHistory();
  for (const { type, index: at, payload } of entries) {
    if (type === EntryType.FeatureLevel) levels.append(at, payload);
  }
  return levels.copy();
}

/** Compacts the log: it now starts after entry `to`. */
export function compactTo(log: DurableLog, to: Index): void {
  const term = termIn(log, to);
  assert(term !== null, () => `a log up to ${lastIndexOf(log)} can't be compacted up to ${to}`);
  log.entries.splice(0, to - log.base.index);
  log.base = { index: to, term };
}

/** Applies a disk request to the image, in the order that `Persist` promises. */
export function applyPersist(image: DurableImage, persist: Persist): void {
  if (persist.hardState !== null) image.hardState = persist.hardState;
  if (persist.reset !== null) {
    renameSnapshot(image, persist.reset);
    restartAfter(image, persist.reset);
  }
  if (persist.truncateFrom !== 0)
    image.entries.length = persist.truncateFrom - 1 - image.base.index;
  for (const entry of persist.entries) {
    assert(
      entry.index === lastIndexOf(image) + 1,
      () => `entry ${entry.index} does not follow the durable log, up to ${lastIndexOf(image)}`,
    );
    image.entries.push(entry);
  }
  assert(
    persist.commitIndex <= lastIndexOf(image),
    () => `the commit hint ${persist.commitIndex} is beyond the durable log`,
  );
  image.commitIndex = persist.commitIndex;
}

/** First step of installing a snapshot: the received file gets its final name. */
export function renameSnapshot(image: DurableImage, snapshot: SnapshotInfo): void {
  image.snapshots.push(snapshot);
}

/** Second and third step of installing a snapshot: the log is emptied and starts after the snapshot, and
 *  older snapshots are removed. */
function restartAfter(image: DurableImage, snapshot: SnapshotInfo): void {
  image.base = { index: snapshot.index, term: snapshot.term };
  image.entries = [];
  image.snapshots = [snapshot];
}

/**
 * Recovers the disk image when a node starts. If the log lacks the newest snapshot's last entry, a crash
 * has interrupted the snapshot's installation (or the log is corrupt), and the installation is completed
 * here. A node's own snapshots never cause this: they are published only once the log is durable up to
 * them.
 */
export function recover(image: DurableImage): void {
  const newest = image.snapshots.at(-1);
  if (newest === undefined) return;
  if (termIn(image, newest.index) !== newest.term) restartAfter(image, newest);
  image.commitIndex = index(Math.max(image.commitIndex, newest.index));
}
