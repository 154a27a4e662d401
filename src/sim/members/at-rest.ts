import { NOBODY, type NodeId } from '../../base/log/ids.ts';
import { VOTERS_MAX } from '../../raft/configuration.ts';
import type { Recoverable } from '../recoverable.ts';
import type { SimServer } from '../server.ts';
import type { World } from '../world.ts';

/**
 * Whether the membership has settled: the last change is committed, each learner that runs or is about to
 * start has become a voter, and removed nodes that can reach the leader have exited.
 */
export function areAtRest(world: World, recoverable: Recoverable): boolean {
  const { damageLimit, leader, roster, servers } = world;
  if (leader === null) return false;
  const { commitIndex, log, membership } = leader.raftState!;
  const { learners, outgoing, voters } = membership;
  const isCommitted = log.configurations.since <= commitIndex && roster.has(leader.id);
  if (!isCommitted || outgoing.length > 0 || !voters.includes(leader.id)) return false;
  const works = (server: SimServer) => server.isUp && !damageLimit.isDamaged(server);
  const willWork = (server: SimServer) =>
    (server.isUp || server.isAboutToStart) && !damageLimit.isDamaged(server);
  const replacements = log.configurations.configuration?.replacements;
  const hasPlace = (id: NodeId) =>
    voters.length < VOTERS_MAX || voters.includes(replacements?.get(id) ?? NOBODY);
  if (learners.some((id) => hasPlace(id) && willWork(servers[id - 1]!))) return false;
  return !servers.some((server) => {
    const place = server.replica?.view.memberOf(leader.id)?.host;
    const reaches = place === leader.member.host && recoverable.areConnected(server, leader);
    return reaches && works(server) && !roster.has(server.id);
  });
}
