import { EntryType, unsealedRecord } from '../base/log/entry.ts';
import { encodeFeatureLevel, type FeatureLevel } from '../base/log/feature-level.ts';
import type { NodeId } from '../base/log/ids.ts';
import type { Leader } from './leader.ts';
import type { RaftState } from './state.ts';

// How the cluster's feature level rises. It is replicated like a configuration (§6): in force on each
// node from the moment its entry is appended, and taken back if that is truncated.

/**
 * Called after a leader's no-op, and with each heartbeat. Proposes the highest level that every member
 * supports, if the log has a lower one. A member supports `oldestLevel` even while it is absent, because
 * it can't return with less. So no command of this term precedes that level.
 */
export function raiseFeatureLevel(leader: Leader): void {
  const { state } = leader;
  const { log } = state;
  if (state.featureLevel <= log.clusterLevel || leader.transfer !== null) return;
  const level = Math.max(state.oldestLevel, announcedByAll(state));
  if (level <= log.clusterLevel) return;
  for (const step of state.levelSteps(level, log, leader.termStart)) {
    leader.appendEntry(EntryType.FeatureLevel, unsealedRecord(encodeFeatureLevel(step)));
  }
}

/** Suspects and nodes that lag count as well, because they will have to apply the later entries. So does
 *  a node without a connection: it may come back with an older build. */
function announcedByAll({ appliedIndex, featureLevel, peers, snapshot }: RaftState): FeatureLevel {
  // While a snapshot is being restored, its own level isn't known yet, and may be this one already.
  if (snapshot !== null && appliedIndex < snapshot.index) return 0;
  return peers.reduce((level, peer) => Math.min(level, peer.featureLevel), featureLevel);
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
