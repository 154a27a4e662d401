import type { Group } from '../../collections/streams/group.ts';
import type { Range } from '../../collections/streams/records.ts';
import type { Stream } from '../../collections/streams/stream.ts';
import type { StreamId } from '../../collections/streams/stream-id.ts';
import type { CommandContext } from '../../command-context.ts';

/*
 * The options DELREF and ACKED ask every group of a stream about the entries that a command deletes.
 * Each group is visited once for all IDs. It is searched for each ID only if it has more pending entries
 * in their range than there are IDs. So a group without any costs the same for any number of IDs.
 */

/** What it costs to visit a group, besides its searches (kv/work.ts). */
const GROUP_UNITS = 1;
/** Searching for this many IDs is as fast as counting the pending entries between them. */
const FEW_IDS = 2;
/** Trimming keeps at most this many IDs on the heap. */
const BATCH_IDS_MAX = 16_384;

/** The number of groups for which a command's estimate charges each ID. Older builds visit every group
 *  for each ID, and scripts have to count the same steps as there. */
export const groupsChargedForEachId = (state: CommandContext, groupCount: number): number =>
  state.rules.measuredWork ? 0 : groupCount;

/** Makes these entries no longer pending for any group. */
export function acknowledgeInAll(
  state: CommandContext,
  stream: Stream,
  ids: readonly StreamId[],
): void {
  if (ids.length === 0) return;
  const wanted = new Candidates(ids);
  for (const group of stream.groups()) {
    state.work.measure(GROUP_UNITS);
    group.acknowledgeAll(wanted.pendingIn(group));
  }
}

/** Finds the entries that all groups have received and acknowledged. */
export function unneeded(state: CommandContext, stream: Stream, ids: readonly StreamId[]): IdSet {
  const left = new Candidates(ids);
  if (left.isEmpty) return left;
  for (const group of stream.groups()) {
    state.work.measure(GROUP_UNITS);
    left.removeAbove(group.lastId);
    for (const id of left.pendingIn(group)) left.remove(id);
    if (left.isEmpty) break;
  }
  return left;
}

/**
 * The IDs of the entries in a range, in batches that double in size. The stream may lose entries of a
 * batch before the next one is read.
 */
export function* batchesOf(
  stream: Stream,
  range: Range,
  firstSize: number,
): Generator<StreamId[], void> {
  let size = Math.min(firstSize, BATCH_IDS_MAX);
  let batch: StreamId[] = [];
  for (const id of stream.ids(range)) {
    if (batch.push(id) < size) continue;
    yield batch;
    batch = [];
    size = Math.min(2 * size, BATCH_IDS_MAX);
  }
  if (batch.length > 0) yield batch;
}

export interface IdSet {
  has(id: StreamId): boolean;
}

/** A set of IDs that can only shrink. It is a sorted list, because a `Set` hashes only the lower half of
 *  an ID, which is the same for most entries. */
class Candidates implements IdSet {
  private ids: StreamId[];
  /** 1 at the position of each removed ID. They leave the list when they are half of it. */
  private readonly removed: Uint8Array;
  private removedCount = 0;
  /** The result of the last search. Most searches are for the same ID or the next one. */
  private latest = 0;

  constructor(ids: readonly StreamId[]) {
    const isAscending = ids.every((id, i) => i === 0 || ids[i - 1]! < id);
    this.ids = isAscending
      ? [...ids]
      : ids
          .toSorted((a, b) => (a < b ? -1 : Number(a > b)))
          .filter((id, i, all) => id !== all[i - 1]);
    this.removed = new Uint8Array(this.ids.length);
  }

  get isEmpty(): boolean {
    return this.ids.length === this.removedCount;
  }

  has(id: StreamId): boolean {
    const at = this.positionOf(id);
    return this.ids[at] === id && this.removed[at] === 0;
  }

  remove(id: StreamId): void {
    const { ids, removed } = this;
    if (this.has(id)) {
      removed[this.positionOf(id)] = 1;
      this.removedCount++;
    }
    if (2 * this.removedCount < ids.length) return;
    this.ids = ids.filter((_, at) => removed[at] === 0);
    removed.fill(0, 0, ids.length);
    this.removedCount = 0;
  }

  removeAbove(idMax: StreamId): void {
    const { ids } = this;
    while (ids.length > 0 && ids.at(-1)! > idMax) {
      ids.pop();
      this.removedCount -= this.removed[ids.length]!;
    }
  }

  /** The position of an ID in the list, or where it would belong. */
  private positionOf(id: StreamId): number {
    const { ids } = this;
    if (ids[this.latest] === id || ids[++this.latest] === id) return this.latest;
    let [low, high] = [0, ids.length];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (ids[middle]! < id) low = middle + 1;
      else high = middle;
    }
    this.latest = low;
    return low;
  }

  /** Those of the IDs that are pending for a group. Removed ones may be among them. */
  pendingIn(group: Group): StreamId[] {
    const { ids } = this;
    const between = ids.length > FEW_IDS ? group.pendingRange(ids[0]!, ids.at(-1)!) : null;
    if (between === null || between.to - between.from > ids.length) {
      return ids.filter((id) => group.pending(id) !== undefined);
    }
    const found: StreamId[] = [];
    for (const { id } of group.pendingIn(between)) if (this.has(id)) found.push(id);
    return found;
  }
}
