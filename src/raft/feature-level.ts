import { EntryType, unsealedRecord } from '../base/log/entry.ts';
import { encodeFeatureLevel, type FeatureLevel } from '../base/log/feature-level.ts';
import { type Index, NOBODY, type NodeId } from '../base/log/ids.ts';
import type { Leader } from './leader.ts';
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
export function raiseFeatureLevel(leader: Leader, leaving: NodeId = NOBODY): Index | null {
  const { state } = leader;
  const { log, peers, appliedIndex, snapshot } = state;
  let level = state.featureLevel;
  if (level <= log.clusterLevel || leader.transfer !== null) return null;
  // Don't raise the feature level while a snapshot is being restored, because the snapshot's own level
  // isn't known yet.
  if (snapshot !== null && appliedIndex < snapshot.index) return null;
  for (const { featureLevel, id } of peers) {
    if (id !== leaving) level = Math.min(level, featureLevel);
  }
  if (level <= log.clusterLevel) return null;
  for (const step of state.levelSteps(level, log, leader.termStart)) {
    leader.appendEntry(EntryType.FeatureLevel, unsealedRecord(encodeFeatureLevel(step)));
  }
  return log.lastIndex;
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
  for (const { id, featureLevel } of state.peers) {
    if (featureLevel >= level) continue;
    blockers.push({ id, featureLevel: featureLevel === 0 ? null : featureLevel });
  }
  return blockers;
}
