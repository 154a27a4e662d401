import type { RaftStatus } from '../../raft/status.ts';
import { slowMsOf } from '../../raft/timing.ts';
import type { DiskSpeed } from './node-stats.ts';
import type { SyncWatch } from './sync-watch.ts';

/** The condition and speed of this node's disk, as its syncs show, for the operator's log and
 *  STATUS. */
export function diskSpeedOf(syncs: SyncWatch, status: RaftStatus, nowMs: number): DiskSpeed {
  const { timing } = status;
  // A snapshot's long sync doesn't count as hanging while writes to the log still complete.
  const hangsMs = status.isStorageStalled(nowMs) ? syncs.runningMs(nowMs) : 0;
  const syncMs = Math.max(syncs.usualMs, hangsMs > timing.storageStallMs ? hangsMs : 0);
  if (syncMs > timing.storageStallMs) return { condition: 'stalled', syncMs };
  return { condition: syncMs > slowMsOf(timing) ? 'slow' : 'ok', syncMs };
}
