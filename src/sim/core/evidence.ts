import type { NodeId, Term } from '../../base/log/ids.ts';
import type { Progress } from '../../raft/progress.ts';
import type { ReadRounds } from '../../raft/reads.ts';
import type { RaftState } from '../../raft/state.ts';
import type { CoreNode } from './core-node.ts';
import type { CoreSnapshots } from './core-snapshots.ts';

// Everything that core-checker.ts may look at. A running cluster has these shapes, and so have the copies
// that the exhaustive search keeps, so one checker serves both.

export type CheckedPeer = Pick<Progress, 'peer' | 'matchIndex' | 'incarnation'>;

export interface CheckedState
  extends Pick<RaftState, 'id' | 'role' | 'currentTerm' | 'commitIndex' | 'log'> {
  readonly asLeader: { readonly followers: readonly CheckedPeer[] } | null;
  readonly quorum: { readonly sets: readonly { readonly voters: readonly NodeId[] }[] };
  readonly reads: Pick<ReadRounds, 'confirmed' | 'index'>;
}

export interface CheckedNode
  extends Pick<
    CoreNode,
    'id' | 'name' | 'incarnation' | 'image' | 'logBeforeCorruption' | 'machine'
  > {
  readonly raft: { readonly state: CheckedState } | null;
}

export interface CheckedCluster {
  readonly nodes: readonly CheckedNode[];
  readonly snapshots: Pick<CoreSnapshots, 'fileOf'>;
}

export interface Committed {
  readonly term: Term;
  /** The term of the leader that committed the entry. */
  readonly inTerm: Term;
  /** The sets of voters that had to agree. The commit needed a majority of each set. */
  readonly voters: readonly (readonly NodeId[])[];
  /** A hash of all entries up to this one, which equals the state of a machine that has applied them. NaN
   *  if the checker missed an append. */
  readonly hash: number;
}

interface PendingRead {
  readonly round: number;
  /** How many entries were committed anywhere when the read began. */
  readonly floor: number;
}

/** A table of the history. Its values are replaced, never changed in place. */
export interface Facts<Key extends string | number, Value> {
  get(key: Key): Value | undefined;
  set(key: Key, value: Value): void;
  readonly size: number;
}

/** What the checker remembers of a run. */
export class History {
  /** The ledger: for each index, the entry that was committed there first. */
  readonly ledger: Facts<number, Committed>;
  readonly leaders: Facts<Term, NodeId>;
  /** By node and term: the candidate that the node has voted for. */
  readonly grants: Facts<string, NodeId>;
  /** By index and term: the entry's record and the previous entry's term. If all logs agree on these,
   *  they agree on whole prefixes, by induction. */
  readonly entries: Facts<string, { readonly record: Uint8Array; readonly previousTerm: Term }>;
  /** The highest term that each node has announced. */
  readonly sentTerm: Facts<NodeId, Term>;
  /** Each node's reads that aren't confirmed yet, oldest first. */
  readonly reads: Facts<NodeId, readonly PendingRead[]>;

  constructor(
    table: <Key extends string | number, Value>() => Facts<Key, Value> = () => new Map(),
  ) {
    this.ledger = table();
    this.leaders = table();
    this.grants = table();
    this.entries = table();
    this.sentTerm = table();
    this.reads = table();
  }
}
