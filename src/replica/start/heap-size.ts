import type { HostStats } from '../../platform/process-stats.ts';
import { HEAP_MIB } from '../../protocol/problems.ts';
import type { OperatorLog } from '../reports/operator-log.ts';

/** Warns if a command could fill the heap. The node starts anyway: its commands may all be small. */
export function checkHeap(host: HostStats | undefined, operatorLog: OperatorLog): void {
  if (host !== undefined && host.heapBytesMax < HEAP_MIB * 2 ** 20) {
    operatorLog.heapTooSmall(host.heapBytesMax, HEAP_MIB);
  }
}
