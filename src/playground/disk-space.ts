import type { SimServer } from '../sim/server.ts';
import type { World } from '../sim/world.ts';

/**
 * Whether a node's disk is full, whether or not the node has noticed. A node measures its free space only
 * now and then, and its log files are allocated in advance. So it can go on storing entries for a while.
 */
export function isDiskFull({ limits }: World, { disk, replica }: SimServer): boolean {
  if (replica?.view.storageSpace === 'full') return true;
  if (!Number.isFinite(disk.capacityBytes)) return false;
  const growthBytes = replica?.view.stats.growthBytes ?? Number.POSITIVE_INFINITY;
  return disk.freeBytes() < limits.segmentBytes || growthBytes < limits.entryBytesMax;
}

/**
 * Whether a node's disk was freed, but the node or the leader still goes by an earlier measurement.
 * @param reportedBytes the disk space in the node's last reply to a leader; undefined if it is the leader
 */
export function isFreedUnnoticed(
  { disk, replica }: SimServer,
  reportedBytes = Number.POSITIVE_INFINITY,
): boolean {
  const growthBytes = replica?.view.stats.growthBytes ?? Number.POSITIVE_INFINITY;
  return (
    !Number.isFinite(disk.capacityBytes) &&
    (Number.isFinite(growthBytes) || Number.isFinite(reportedBytes))
  );
}
