import type { Index, NodeId, Term } from '../base/ids.ts';

export type Role = 'follower' | 'precandidate' | 'candidate' | 'leader';

/** A state transition of the consensus core, for logs and the simulator. No event is allocated if tracing
 *  is off. */
export type TraceEvent =
  | {
      readonly kind: 'role';
      readonly node: NodeId;
      readonly term: Term;
      readonly role: Role;
      readonly reason: string;
    }
  | { readonly kind: 'term'; readonly node: NodeId; readonly term: Term }
  | {
      readonly kind: 'vote';
      readonly node: NodeId;
      readonly term: Term;
      readonly candidate: NodeId;
    }
  | { readonly kind: 'leader'; readonly node: NodeId; readonly term: Term; readonly leader: NodeId }
  | {
      readonly kind: 'append';
      readonly node: NodeId;
      readonly term: Term;
      readonly from: Index;
      readonly to: Index;
    }
  | { readonly kind: 'truncate'; readonly node: NodeId; readonly term: Term; readonly from: Index }
  | {
      readonly kind: 'commit';
      readonly node: NodeId;
      readonly term: Term;
      readonly commitIndex: Index;
    }
  /** §7: a snapshot has replaced the log. */
  | {
      readonly kind: 'snapshot';
      readonly node: NodeId;
      readonly term: Term;
      readonly index: Index;
      readonly snapshotTerm: Term;
    }
  /** §7: the log now starts after this entry. */
  | { readonly kind: 'compact'; readonly node: NodeId; readonly term: Term; readonly index: Index }
  /** A leader has repaired the log of this suspect, durably. The node has a vote again. */
  | { readonly kind: 'reinstated'; readonly node: NodeId; readonly term: Term };

export type Trace = (event: TraceEvent) => void;
