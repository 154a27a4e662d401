import type { Client } from '../../client/client.ts';
import {
  askAll,
  type MemberReport,
  type MemberStatus,
  reachedAt,
  refusalIn,
  whyNoMember,
  whyUnavailable,
} from '../../client/members/member-reports.ts';
import type { Member } from '../archive/node-log.ts';
import { unavailable } from '../error.ts';
import { NodeFailed } from '../snapshot/node-replies.ts';

/** How to reach a running cluster. */
export interface RunningCluster {
  readonly client: Client;
  readonly seeds: readonly string[];
  /** The time limit for each step, except for the transfer of data. */
  readonly timeoutMs: number;
  /** The name of the only member to read from; null allows all. */
  readonly node: string | null;
}

/** The members that may be read from. @throws BackupError if none has the requested name */
export function allowedAmong(
  { node }: RunningCluster,
  reports: readonly MemberReport[],
): readonly MemberStatus[] {
  const all = reports.map(({ status }) => status);
  if (node === null) return all;
  const named = all.filter(({ name }) => name === node);
  // Any node that answers lists all members, so one answer shows whether the name exists.
  if (named.length > 0 || all.every(({ role }) => role === 'unreachable')) return named;
  throw unavailable(whyNoMember(node, reports));
}

/** The members that have answered, or the requested one. @throws as `allowedAmong` */
export function membersIn(
  cluster: RunningCluster,
  reports: readonly MemberReport[],
): readonly Member[] {
  const { client, node } = cluster;
  return allowedAmong(cluster, reports)
    .filter(({ role }) => role !== 'unreachable' || node !== null)
    .map((status) => ({
      name: status.name ?? status.address,
      connect: () => client.lineTo(reachedAt(status)),
    }));
}

/** Lists the members again and again, also when the seeds have left the cluster. */
export function memberLister(cluster: RunningCluster): () => Promise<readonly Member[]> {
  let known: readonly string[] = [];
  return async () => {
    const seeds = [...new Set([...cluster.seeds, ...known])];
    const reports = await askAll(cluster.client, seeds, cluster.timeoutMs);
    if (reports.every(({ status }) => status.role === 'unreachable')) {
      throw refusalIn(reports) ?? new NodeFailed(whyUnavailable(reports));
    }
    known = reports.flatMap(({ status }) => (status.name === null ? [] : reachedAt(status)));
    return membersIn(cluster, reports);
  };
}
