import type { Index, NodeId, Term } from '../base/log/ids.ts';

export type Role = 'follower' | 'precandidate' | 'candidate' | 'leader';

type Event<Kind extends string, Fields = unknown> = Readonly<
  { kind: Kind; node: NodeId; term: Term } & Fields
>;

/** A state transition of the consensus core, for logs and the simulator. No event is allocated if tracing
 *  is off. */
export type TraceEvent =
  | Event<'role', { role: Role; reason: string }>
  | Event<'term'>
  | Event<'vote', { candidate: NodeId }>
  | Event<'leader', { leader: NodeId }>
  | Event<'append', { from: Index; to: Index }>
  | Event<'truncate', { from: Index }>
  | Event<'commit', { commitIndex: Index }>
  /** §7: a snapshot has replaced the log. */
  | Event<'snapshot', { index: Index; snapshotTerm: Term }>
  /** §7: the log now starts after this entry. */
  | Event<'compact', { index: Index }>
  /** A leader has repaired the log of this suspect, durably. The node has a vote again. */
  | Event<'reinstated'>;

export type Trace = (event: TraceEvent) => void;
