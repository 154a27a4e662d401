import type { NodeId } from '../base/ids.ts';
import type { Patience } from './election/patience.ts';
import type { RaftLog } from './log.ts';
import type { ConfigurationHistory } from './membership.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';

type Readable =
  | 'appliedIndex'
  | 'currentTerm'
  | 'id'
  | 'isStorageStalled'
  | 'limits'
  | 'membership'
  | 'quorum'
  | 'role'
  | 'termStart'
  | 'timing'
  | 'uncommittedBytes'
  | 'votedFor';

/**
 * The part of the core's state that its host may read. It is the live state under a read-only type, so
 * reading costs nothing. The host changes the state only through the inputs of `Raft`.
 */
export interface RaftStatus extends Readonly<Pick<RaftState, Readable>> {
  readonly log: Readonly<Pick<RaftLog, 'base' | 'termAt'>> & {
    readonly configurations: Readonly<Pick<ConfigurationHistory, 'configurationBefore' | 'since'>>;
  };
  readonly patience: Readonly<Pick<Patience, 'votesTookMs'>>;
  peer(peer: NodeId): Readonly<Pick<Progress, 'incarnation' | 'isLoading' | 'matchIndex'>> | null;
}
