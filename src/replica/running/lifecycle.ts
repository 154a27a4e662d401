import type { RaftDriver } from '../driver/raft-driver.ts';
import type { Failure } from '../failure.ts';
import type { Phase } from '../node-view.ts';
import type { Drain } from './drain.ts';

/** The life of a node. Only `Replica.enter` changes the state. A node with a driver takes part in Raft. */
export type NodeState = Readonly<
  /** The directory is new, and the node may not vote yet. Or the node hasn't been started. */
  | { kind: 'joining'; driver: null }
  | { kind: 'running'; driver: RaftDriver }
  /** The node hands over its leadership and answers its last requests. */
  | { kind: 'draining'; driver: RaftDriver | null; drain: Drain }
  /** A file is gone, so the node has left the cluster. It serves stale reads, and says why not more. */
  | { kind: 'halted'; driver: null; missingFile: string; lastPhase: Phase }
  /** The node has no connections and takes no turns. Its last writes may be in flight. */
  | { kind: 'closed'; driver: RaftDriver | null; onDiskError: (failure: Failure) => void }
>;

/** The states that may follow each state. A new node can get its driver while it drains. */
export const legalEdges: Record<NodeState['kind'], readonly NodeState['kind'][]> = {
  joining: ['running', 'draining', 'halted', 'closed'],
  running: ['draining', 'halted', 'closed'],
  draining: ['draining', 'closed'],
  halted: ['closed'],
  closed: [],
};

/** Whether the node hasn't begun to end. */
export const isOpen = ({ kind }: NodeState): boolean => kind === 'running' || kind === 'joining';

/** Whether the node still talks to its peers, and may append to its log. */
export const isActive = ({ kind }: NodeState): boolean => kind !== 'halted' && kind !== 'closed';

export const phaseOf = (state: NodeState): Phase =>
  state.kind === 'halted' ? state.lastPhase : state.kind === 'draining' ? 'stopping' : state.kind;
