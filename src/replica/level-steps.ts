import { isRiseOfNewCluster, LEVEL_WITH } from '../base/log/feature-level.ts';
import { type Index, index } from '../base/log/ids.ts';
import type { RaftLog } from '../raft/log.ts';
import type { RaftOptions } from '../raft/raft.ts';

/** A rise in one step tells the state machine that the cluster is new, and gets all databases. So the
 *  leader of any other cluster takes two steps. */
export const levelSteps: RaftOptions['levelSteps'] = (level, log, termStart) =>
  isRiseOfNewCluster(log.clusterLevel, level) && hasEarlierCommands(log, termStart)
    ? [LEVEL_WITH.databases - 1, level]
    : [level];

/** Whether earlier leaders, which may have run an older build, have appended more than the first
 *  configuration and one no-op each. */
function hasEarlierCommands(log: RaftLog, termStart: Index): boolean {
  if (termStart === 1) return false;
  if (log.base.index > 0) return true;
  for (let at = 3; at < termStart; at++)
    if (log.termAt(index(at)) === log.termAt(index(at - 1))) return true;
  return false;
}
