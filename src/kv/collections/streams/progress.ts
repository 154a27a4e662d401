import type { Group } from './group.ts';
import type { Stream } from './stream.ts';
import type { StreamId } from './stream-id.ts';

/*
 * Computes how far a consumer group has read, by Redis's rules. A stream only counts its entries, so the
 * progress is unknown once XDEL has removed an entry that the group hasn't read yet.
 */

/** The counters and IDs of a stream from which the progress of a group follows. */
export type Counts = Pick<
  Stream,
  'entriesAdded' | 'firstId' | 'lastId' | 'length' | 'maxDeletedId'
>;

/** Copies the counters, so that they aren't looked up in the tree again for each entry. */
export const countsOf = ({
  entriesAdded,
  firstId,
  lastId,
  length,
  maxDeletedId,
}: Stream): Counts => ({ entriesAdded, firstId, lastId, length, maxDeletedId });

/** How many entries the group hasn't got yet; null: unknown. */
export function lagOf(stream: Counts, { lastId, entriesRead }: Group): number | null {
  const { entriesAdded, firstId, length, maxDeletedId } = stream;
  if (length === 0) return 0;
  // All remaining entries come after the group's position, and none of them was deleted.
  if (lastId < firstId && maxDeletedId < firstId) return length;
  const isCounted = entriesRead !== null && !hasGapFrom(stream, lastId);
  const read = isCounted ? entriesRead : countUpTo(stream, lastId);
  return read === null ? null : entriesAdded - read;
}

/** Updates the group's position and read counter when the entry with this ID is delivered to it. */
export function advance(stream: Counts, group: Group, id: StreamId): void {
  if (id <= group.lastId) return;
  const { entriesRead, lastId } = group;
  const isCounted = entriesRead !== null && lastId >= stream.firstId && !hasGapFrom(stream, lastId);
  group.entriesRead = isCounted ? entriesRead + 1 : countUpTo(stream, id);
  group.lastId = id;
}

/** Whether an entry with this ID or a higher one may have been removed. */
const hasGapFrom = ({ length, maxDeletedId }: Counts, id: StreamId): boolean =>
  length > 0 && maxDeletedId > 0n && id <= maxDeletedId;

/** How many entries the stream has ever had up to this ID; null if that is unknown. */
function countUpTo(stream: Counts, id: StreamId): number | null {
  const { entriesAdded, firstId, lastId, length, maxDeletedId } = stream;
  if (entriesAdded === 0) return 0;
  if (length === 0 && id <= lastId) return entriesAdded;
  if (id !== 0n && id < maxDeletedId) return null;
  if (id >= lastId) return id === lastId ? entriesAdded : null;
  if (maxDeletedId !== 0n && maxDeletedId >= firstId) return null;
  if (id > firstId) return null;
  return entriesAdded - length + (id === firstId ? 1 : 0);
}
