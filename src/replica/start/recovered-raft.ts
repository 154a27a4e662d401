import { isKnown } from '../../base/log/cluster-id.ts';
import { type LevelRise, OLDEST_LIVE_LEVEL } from '../../base/log/feature-level.ts';
import { decodeConfiguration, encodeConfiguration, type Member } from '../../raft/configuration.ts';
import { membershipOf } from '../../raft/membership.ts';
import { Raft } from '../../raft/raft.ts';
import type { Trace } from '../../raft/trace.ts';
import type { Storage } from '../../storage/storage.ts';
import { levelSteps } from '../level-steps.ts';
import { featureLevelOf, type ReplicaOptions } from '../options.ts';
import { DIALED_WITHIN_MS } from '../peers/peer-dialer.ts';
import { configurationsOf } from '../peers/start-configuration.ts';

/** Creates the core of a node that may vote, from what is durable and nothing else (§5.2). */
export function recoveredRaft(
  options: ReplicaOptions,
  self: Member,
  storage: Storage,
  levelRises: readonly LevelRise[],
  trace: Trace,
): Raft {
  const { recovered, state } = storage;
  const first = decodeConfiguration(state.membersImage)!;
  return new Raft({
    id: self.id,
    voters: membershipOf(first).voters,
    hardState: {
      currentTerm: state.currentTerm,
      votedFor: state.votedFor,
      suspect: state.suspect,
    },
    incarnation: state.incarnation,
    log: {
      base: recovered.base,
      lastIndex: recovered.lastIndex,
      termRuns: recovered.termRuns,
      levelRises,
      configurations: configurationsOf(storage),
    },
    featureLevel: featureLevelOf(options),
    oldestLevel: OLDEST_LIVE_LEVEL,
    levelSteps,
    snapshot: recovered.snapshot,
    commitIndex: recovered.commitIndex,
    firstConfiguration: encodeConfiguration({
      // Keep the cluster's id if the hard state has one, as it does on a member that has lost its whole
      // log.
      clusterId: isKnown(state.clusterId) ? state.clusterId : options.freshClusterId,
      members: first.members,
    }),
    timing: options.raftTiming,
    // A node that is the only voter waits before it leads, because its directory may be an old copy from
    // before the cluster grew. The other members, unknown to this node, can then dial it and stop it. At
    // the first start, the admission has already waited for them.
    onlyVoterDelayMs: state.incarnation === 1 ? 0 : DIALED_WITHIN_MS,
    limits: options.limits,
    random: options.random.fork(),
    trace,
    nowMs: options.clock.now(),
  });
}
