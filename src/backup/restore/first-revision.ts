import { type Revision, revision } from '../../base/log/ids.ts';
import { raisedRevision } from '../../kv/snapshot/raised-state.ts';
import { BackupError } from '../error.ts';

/*
 * A restore can't see the clusters that earlier restores have made, but must begin above their revisions,
 * which are fencing tokens. So it takes its revision from the time, on a scale that rises faster than a
 * cluster writes. A cluster that begins on the scale falls ever further below it, and so below every
 * later restore of any source.
 *
 * The scale stays below 10^14 until 2041. Lua and cjson print such numbers exactly.
 */
export const SCALE_BEGINS_MS = 1_767_225_600_000; // 2026-01-01
const REVISIONS_PER_MS = 200;

const scaleAt = (timeMs: number): number =>
  Math.max(0, timeMs - SCALE_BEGINS_MS) * REVISIONS_PER_MS;

interface Source {
  /** The revision and the time of the restored state. */
  readonly revision: number;
  readonly clockMs: number;
  /** No revision in the source is higher, also after the restored state. */
  readonly highest: number;
}

/**
 * The revision from which a restored cluster continues.
 * @param above a revision that an earlier restore has issued, or 0
 * @param timeMs the time of this restore; null if the hosts share none, so that `above` must suffice
 * @throws BackupError
 */
export function firstRevision(source: Source, above: number, timeMs: number | null): Revision {
  if (timeMs === null) return raised(Math.max(source.highest, above));
  const now = scaleAt(timeMs);
  const sinceSource = Math.max(0, now - scaleAt(source.clockMs));
  const isBelowScale =
    (sinceSource > 0 && source.revision <= scaleAt(source.clockMs)) ||
    raised(source.highest) <= now;
  // A source is above the scale after a wrong clock or `--above`. Its restores still rise with the time.
  const byTime = isBelowScale ? now : Math.max(now, raised(source.highest + sinceSource));
  return revision(above === 0 ? byTime : Math.max(byTime, raised(above)));
}

function raised(last: number): Revision {
  const next = raisedRevision(last);
  if (next === null) throw new BackupError(`revision ${last} is too high to continue from`);
  return next;
}
