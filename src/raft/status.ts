import type { NodeId } from '../base/log/ids.ts';
import type { Durability } from './durability.ts';
import type { Leader } from './leader.ts';
import type { RaftLog } from './log.ts';
import type { ConfigurationHistory } from './membership.ts';
import type { Progress } from './progress.ts';
import type { ReadRounds } from './reads.ts';
import type { LateCommits } from './replication/receiving-state.ts';
import type { RaftState } from './state.ts';

type Readable =
  | 'appliedIndex'
  | 'commitIndex'
  | 'configuration'
  | 'currentTerm'
  | 'id'
  | 'isPeerSuspect'
  | 'isStorageStalled'
  | 'isSuspect'
  | 'leaderId'
  | 'limits'
  | 'membership'
  | 'quorum'
  | 'role'
  | 'stableIndex'
  | 'timing'
  | 'votedFor';

type ReadableInLog =
  'base' | 'clusterLevel' | 'entriesInMemory' | 'firstIndexInMemory' | 'lastIndex' | 'termAt';

/** What a leader knows about a follower, for status commands. The values change with later inputs. */
type ProgressView = Readonly<
  Pick<
    Progress,
    | 'incarnation'
    | 'isLoading'
    | 'lag'
    | 'lastHeardMs'
    | 'sending'
    | 'matchIndex'
    | 'nextIndex'
    | 'standing'
    | 'state'
  >
>;

export interface LeaderStatus
  extends Readonly<Pick<Leader, 'reached' | 'termStart' | 'uncommittedBytes' | 'votesTookMs'>> {
  readonly lateCommits: Readonly<Pick<LateCommits, 'majorityMs'>>;
}

/**
 * The part of the core's state that its host may read. It is the live state under a read-only type, so
 * reading costs nothing. The host changes the state only through the inputs of `Raft`.
 */
export interface RaftStatus extends Readonly<Pick<RaftState, Readable>> {
  readonly log: Readonly<Pick<RaftLog, ReadableInLog>> & {
    readonly configurations: Readonly<
      Pick<ConfigurationHistory, 'configurationBefore' | 'membership' | 'previous' | 'since'>
    >;
  };
  readonly durability: Pick<Durability, 'isTermDurable'>;
  readonly asLeader: LeaderStatus | null;
  readonly reads: Readonly<Pick<ReadRounds, 'confirmed' | 'index'>>;
  progressOf(peer: NodeId): ProgressView | null;
}
