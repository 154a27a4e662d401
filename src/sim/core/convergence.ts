import { Violation } from '../observer.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode } from './core-node.ts';

const ROUNDS_MAX = 100;
/** How many rounds run before convergence counts, because messages in flight may still depose the
 *  leader. */
const ROUNDS_MIN = 11;
const ROUND_MS = 50;

/**
 * L1, L2, L4: once the faults have stopped and all nodes run, there is soon one leader, all logs are
 * equal and committed, and a new entry is committed and applied everywhere.
 */
export function checkConvergence(cluster: CoreCluster): void {
  cluster.reconnect();
  for (let round = 0; round < ROUNDS_MAX; round++) {
    if (round >= ROUNDS_MIN && hasConverged(cluster)) break;
    cluster.run(ROUND_MS);
    for (const { id } of cluster.nodes) cluster.snapshots.apply(id);
  }
  const leader = cluster.leaders()[0];
  if (leader === undefined) fail(cluster, 'L1', 'no node leads after the faults have stopped');
  if (!hasConverged(cluster)) fail(cluster, 'L4', 'the logs differ after the faults have stopped');
  const last = cluster.propose(leader, 'after the faults');
  cluster.run(2 * ROUND_MS);
  const members = membersOf(cluster);
  for (const { id } of members) cluster.snapshots.apply(id);
  const isApplied = ({ up, machine }: CoreNode) =>
    up.status.commitIndex >= last && machine.index >= last;
  if (members.every(isApplied)) return;
  fail(cluster, 'L2', `entry ${last} is not committed and applied on all nodes`);
}

/** The members according to the leader's log, or all nodes while there is no leader. */
function membersOf(cluster: CoreCluster): readonly CoreNode[] {
  const [leader] = cluster.leaders();
  if (leader === undefined) return cluster.nodes;
  const { voters, outgoing, learners } = cluster.raft(leader).status.membership;
  return cluster.nodes.filter(({ id }) => [...voters, ...outgoing, ...learners].includes(id));
}

function hasConverged(cluster: CoreCluster): boolean {
  const members = membersOf(cluster);
  const { leaderId, log, membership } = members[0]!.up.status;
  const { lastIndex } = log;
  if (membership.outgoing.length > 0) return false;
  return members.every(
    ({ up }) =>
      up.status.leaderId !== 0 &&
      up.status.leaderId === leaderId &&
      up.status.log.lastIndex === lastIndex &&
      up.status.commitIndex === lastIndex &&
      up.status.stableIndex === lastIndex &&
      !up.status.isSuspect,
  );
}

function fail({ nodes }: CoreCluster, invariant: string, what: string): never {
  const states = nodes.map(
    ({ name, up }) =>
      `${name} ${up.status.role} of term ${up.status.currentTerm}, follows n${up.status.leaderId}, ` +
      `last ${up.status.log.lastIndex}, stable ${up.status.stableIndex}, commit ${up.status.commitIndex}`,
  );
  throw new Violation(invariant, [what, ...states].join('\n'));
}
