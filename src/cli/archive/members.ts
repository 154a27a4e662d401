import type { Client } from '../../client/client.ts';
import {
  askAll,
  type MemberReport,
  reachedAt,
  refusalIn,
  whyNoMember,
  whyUnavailable,
} from '../../client/members/member-reports.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { Settings } from '../../host/settings/settings.ts';
import type { Member } from '../../recovery/archive/node-log.ts';
import { NodeFailed } from '../../recovery/backup/node-replies.ts';
import { nodesOf } from '../connect.ts';

/** The members that have answered, or the one in `--node`. @throws CliError if there is no such member */
export function membersIn(
  client: Client,
  reports: readonly MemberReport[],
  settings: Settings,
): readonly Member[] {
  const node = settings.has('node') ? settings.text('node') : null;
  const named = reports
    .map(({ status }) => status)
    .filter(({ name }) => node === null || name === node);
  if (node !== null && named.length === 0) {
    throw new CliError(ExitCode.Unavailable, whyNoMember(node, reports));
  }
  return named
    .filter(({ role }) => role !== 'unreachable' || node !== null)
    .map((status) => ({
      name: status.name ?? status.address,
      connect: () => client.lineTo(reachedAt(status)),
    }));
}

/** Lists the members again and again, also when those in `--connect` have left the cluster. */
export function memberLister(client: Client, settings: Settings): () => Promise<readonly Member[]> {
  let known: readonly string[] = [];
  return async () => {
    const seeds = [...new Set([...nodesOf(settings), ...known])];
    const reports = await askAll(client, seeds, settings.duration('timeout', 1));
    if (reports.every(({ status }) => status.role === 'unreachable')) {
      throw refusalIn(reports) ?? new NodeFailed(whyUnavailable(reports));
    }
    known = reports.flatMap(({ status }) => (status.name === null ? [] : reachedAt(status)));
    return membersIn(client, reports, settings);
  };
}
