import type { LiveCluster, LiveNode } from '../page/live-cluster.ts';
import type { NodeView, View } from '../playground/view.ts';

/** Converts a view to the live page's format, so that the playground can reuse its descriptions. */
export const liveClusterOf = ({ nodes }: View): LiveCluster => ({
  nodes: nodes.map(liveNodeOf),
  canAct: true,
});

function liveNodeOf(node: NodeView): LiveNode {
  const { applied, appended, committed, condition, first, name, onDisk, role, trouble } = node;
  return {
    name,
    address: name,
    condition,
    trouble,
    role: role === 'precandidate' ? 'candidate' : role,
    term: node.term,
    leader: node.leader,
    vote: node.isVoter,
    votedFor: node.votedFor,
    log: { first, appended, onDisk, committed, applied },
    traffic: null,
    keys: node.keys,
    dataBytes: null,
    memoryBytes: null,
    clients: null,
    storage: node.isDiskFull ? 'full' : 'ok',
    suspect: node.isSuspect,
    differs: null,
  };
}
