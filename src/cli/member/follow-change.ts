import type { Client } from '../../client/client.ts';
import { DkvsError } from '../../client/errors.ts';
import { ASK_MS, askAll, leaderAmong } from '../../client/members/member-reports.ts';
import { type ListedMember, listMembers } from '../../server/joining/member-list.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import type { MemberChange } from './member-change.ts';

const ASK_EVERY_MS = 200;

/**
 * Waits until the cluster has completed a change, and shows how far a new member is.
 * @returns the members afterwards; null if the user has interrupted the wait, which changes nothing
 */
export async function followChange(
  client: Client,
  change: MemberChange,
  io: Io,
): Promise<readonly ListedMember[] | null> {
  const progress = new ProgressLine(io, { plainMs: 5000 });
  const interruption = new Interruption(io);
  try {
    while (!interruption.signal.aborted) {
      const members = await interruption.before(membersNow(client));
      if (members !== null && isComplete(change, members)) return members;
      const text = await interruption.before(progressOf(client, change, members ?? []));
      if (text !== null) progress.show(text);
      await interruption.pause(ASK_EVERY_MS);
    }
    return null;
  } finally {
    interruption.release();
    progress.clear();
  }
}

/** The current members; null while the cluster has no leader. */
async function membersNow(client: Client): Promise<readonly ListedMember[] | null> {
  try {
    return await listMembers(client);
  } catch (error) {
    if (error instanceof DkvsError) return null;
    throw error;
  }
}

function isComplete({ joins, leaves }: MemberChange, members: readonly ListedMember[]): boolean {
  const joined = members.find(({ name }) => name === joins?.name);
  return (
    (joins === null || joined?.role === 'voter') &&
    members.every(({ name, role }) => name !== leaves && role !== 'leaving')
  );
}

async function progressOf(
  client: Client,
  { joins }: MemberChange,
  members: readonly ListedMember[],
): Promise<string> {
  if (members.length === 0) return 'Waiting for a leader';
  if (joins === null) return 'The members are changing';
  const addresses = members.map(({ address }) => address.replace(/@\d+$/, ''));
  // Behind a NAT, only the addresses that the client has found lead to the members.
  const reached = client.nodes.all.filter(({ wasReached }) => wasReached).map(({ name }) => name);
  const reports = await askAll(client, [...new Set([...addresses, ...reached])], ASK_MS);
  const joined = reports.find(({ status }) => status.name === joins.name)?.status;
  if (joined?.lastApplied == null) return `Waiting for ${joins.name} to start`;
  const all = leaderAmong(reports)?.lastIndex ?? '?';
  return `${joins.name} has ${joined.lastApplied} of ${all} log entries`;
}
