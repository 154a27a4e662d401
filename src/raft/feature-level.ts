import { EntryType, unsealedRecord } from '../base/entry.ts';
import {
  encodeFeatureLevel,
  type FeatureLevel,
  isRiseOfNewCluster,
  LEVEL_WITH,
} from '../base/feature-level.ts';
import { type Index, index, NOBODY, type NodeId } from '../base/ids.ts';
import { appendEntry } from './leader.ts';
import type { RaftState } from './state.ts';

// How the cluster's feature level rises. It is replicated like a configuration (§6): in force on each
// node from the moment its entry is appended, and taken back if that is truncated.

/**
 * Called with each heartbeat. Proposes the highest level that every member supports, if the log has a
 * lower one. Suspects and nodes that lag count as well, because they will have to apply the later
 * entries. So does a node without a connection: it may come back with an older build.
 * @param leaving a member that is about to be removed, and so doesn't count. If it comes back before
 * that, the others refuse its connections until it has been upgraded.
 * @returns the index of the entry with the new level; null if the level stays
 */
export function raiseFeatureLevel(state: RaftState, leaving: NodeId = NOBODY): Index | null {
  const { log, peers, transfer, appliedIndex, snapshot } = state;
  let level = state.featureLevel;
  if (level <= log.clusterLevel || transfer !== null) return null;
  // Don't raise the feature level while a snapshot is being restored, because the snapshot's own level
  // isn't known yet.
  if (snapshot !== null && appliedIndex < snapshot.index) return null;
  for (const { featureLevel, peer } of peers) {
    if (peer !== leaving) level = Math.min(level, featureLevel);
  }
  if (level <= log.clusterLevel) return null;
  if (isRiseOfNewCluster(log.clusterLevel, level) && hasEarlierCommands(state))
    appendLevel(state, LEVEL_WITH.databases - 1);
  return appendLevel(state, level);
}

const appendLevel = (state: RaftState, level: FeatureLevel): Index =>
  appendEntry(state, EntryType.FeatureLevel, unsealedRecord(encodeFeatureLevel(level)));

/** Whether earlier leaders, which may have run an older build, have appended more than the first
 *  configuration and one no-op each. */
function hasEarlierCommands({ log, termStart }: RaftState): boolean {
  if (termStart === 1) return false;
  if (log.base.index > 0) return true;
  for (let at = 3; at < termStart; at++)
    if (log.termAt(index(at)) === log.termAt(index(at - 1))) return true;
  return false;
}

/** A member that the cluster has to wait for before it can have a higher feature level. */
export interface LevelBlocker {
  readonly id: NodeId;
  /** The highest level that the member's build supports; null while this node has no connection to it. */
  readonly featureLevel: FeatureLevel | null;
}

/** The members that are not known to support `level`. Each node can tell, not only the leader. */
export function levelBlockers(state: RaftState, level: FeatureLevel): readonly LevelBlocker[] {
  const blockers: LevelBlocker[] = [];
  if (state.featureLevel < level) blockers.push({ id: state.id, featureLevel: state.featureLevel });
  for (const { peer, featureLevel } of state.peers) {
    if (featureLevel >= level) continue;
    blockers.push({ id: peer, featureLevel: featureLevel === 0 ? null : featureLevel });
  }
  return blockers;
}
