import type { Client } from '../../client/client.ts';
import type { NodeStatus } from '../../client/nodes/node-status.ts';
import type { PastEvent } from '../../page/live-cluster.ts';
import { httpLimits } from './limits.ts';
import { askStatus, memberAddresses } from './node-status.ts';
import type { SiteNode } from './site.ts';
import { accessErrorOf } from './visitors.ts';

/** Reports of different nodes within this time are about the same event. */
const SAME_MS = 2000;

/**
 * The recent events that the reachable members remember, oldest first.
 * @throws ReplyError if the visitor may not see them
 */
export async function pastEvents(
  client: Client,
  nodes: readonly SiteNode[],
): Promise<readonly PastEvent[]> {
  const answers = (await memberAddresses(client, nodes)).map((address) =>
    askStatus(client, address, httpLimits.distantMs).catch((error) => {
      if (accessErrorOf(error) !== null) throw error;
      return [];
    }),
  );
  return mergedEvents((await Promise.all(answers)).flat());
}

/** Makes one event of the reports that several nodes have about the same thing. */
export function mergedEvents(statuses: readonly NodeStatus[]): readonly PastEvent[] {
  const reports = statuses.flatMap((status) =>
    status.list('events').map((report) => ({
      atMs: report.count('atMs') ?? 0,
      event: report.text('event') ?? '',
      member: report.text('member') ?? status.text('name') ?? '',
      term: report.count('term'),
      witnesses: [status.text('name') ?? ''],
    })),
  );
  const events: typeof reports = [];
  for (const report of reports.sort((a, b) => a.atMs - b.atMs)) {
    const { atMs, event, member, term } = report;
    const witness = report.witnesses[0]!;
    const last = events.findLast(
      (one) => one.event === event && one.member === member && one.term === term,
    );
    const isSame = last !== undefined && atMs - last.atMs < SAME_MS;
    if (isSame && !last.witnesses.includes(witness)) last.witnesses.push(witness);
    else if (last === undefined || term === null) events.push(report);
  }
  // A node that was away hears of a leader long after its election. So the time of an election is known
  // only from the leader itself, or from two nodes that agree.
  return events.filter(
    ({ member, term, witnesses }) =>
      term === null || witnesses.length > 1 || witnesses.includes(member),
  );
}
