import type { Bytes, Consumer, Group, PendingEntry } from '../../../page/data/messages.ts';
import { dataLimits } from './limits.ts';
import { hasCode, type NodeReader, numberOrNull, pairsOf } from './node-reader.ts';

/** An object in a reply of XINFO: each name is followed by its value. */
type Fields = readonly (Bytes | null)[];

const objectsIn = (reply: readonly Fields[] | null) =>
  (reply ?? []).slice(0, dataLimits.groupsMax).map((fields) => new Map(pairsOf(fields)));

/** The first consumer groups of a stream. @param opened the group whose details are read, too */
export async function groupsOf(
  reader: NodeReader,
  key: Bytes,
  opened: Bytes | null,
): Promise<readonly Group[]> {
  const groups = objectsIn(await reader.optional<Fields[]>('XINFO', 'GROUPS', key));
  const none = { consumers: [], pending: [] };
  const details = opened === null ? null : await detailsOf(reader, key, opened);
  return groups.map((group) => ({
    name: group.get('name')!,
    consumerCount: Number(group.get('consumers')),
    pendingCount: Number(group.get('pending')),
    lastId: group.get('last-delivered-id')!,
    lag: numberOrNull(group.get('lag')),
    ...(group.get('name') === opened ? (details ?? none) : none),
  }));
}

/**
 * Reads the details of a consumer group.
 * @returns null if the group doesn't exist
 */
async function detailsOf(
  reader: NodeReader,
  key: Bytes,
  group: Bytes,
): Promise<{ consumers: readonly Consumer[]; pending: readonly PendingEntry[] } | null> {
  try {
    const [consumers, pending] = await Promise.all([
      reader.optional<Fields[]>('XINFO', 'CONSUMERS', key, group),
      reader.optional<Bytes[][]>('XPENDING', key, group, '-', '+', String(dataLimits.groupsMax)),
    ]);
    return {
      consumers: objectsIn(consumers).map((consumer) => ({
        name: consumer.get('name')!,
        pendingCount: Number(consumer.get('pending')),
        idleMs: Number(consumer.get('idle')),
      })),
      pending: (pending ?? []).map(([id, consumer, idleMs, deliveries]) => ({
        id: id!,
        consumer: consumer!,
        idleMs: Number(idleMs),
        deliveries: Number(deliveries),
      })),
    };
  } catch (error) {
    if (hasCode(error, 'NOGROUP')) return null;
    throw error;
  }
}
