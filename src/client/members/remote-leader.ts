import type { Client } from '../client.ts';
import { NodeGone } from '../nodes/line.ts';
import { NodeStatus } from '../nodes/node-status.ts';
import { latest, type MemberReport, type MemberStatus, reachedAt } from './member-reports.ts';

/** A leader that this command can't reach, as behind a port-forward, but that a follower can. */
export interface RemoteLeader {
  readonly follower: MemberStatus;
  /** A log index that covers every write that was acknowledged before the question. */
  readonly point: number;
  /** Whether the follower forwards commands to the leader. */
  readonly isForwarding: boolean;
}

/**
 * Lets a follower prove that the leader which it has named works. A read of level `index` succeeds only
 * when a majority has confirmed the leader, and the follower has applied all that was committed.
 * @returns null if there is no such proof
 * @throws ReplyError if the follower refuses the login
 */
export async function remoteLeader(
  client: Client,
  reports: readonly MemberReport[],
  timeoutMs: number,
): Promise<RemoteLeader | null> {
  const follower = latest(
    reports.map(({ status }) => status).filter(({ leader }) => leader !== null),
  );
  if (follower === null) return null;
  // Behind a load balancer, only the commands of one connection are sure to reach the same node.
  const line = client.lineTo(reachedAt(follower));
  const ask = (...args: string[]) => line.ask(args, timeoutMs);
  try {
    if ((await ask('READS', 'INDEX', 'DBSIZE')).kind !== 'integer') return null;
    line.connection.setForwarding(true);
    const [reply, read] = await Promise.all([ask('STATUS'), ask('READS', 'LOG', 'DBSIZE')]);
    const status = reply.kind === 'bulk' ? NodeStatus.read(reply.bytes) : null;
    const point = status?.count('term') === follower.term ? status.count('lastApplied') : null;
    return point === null ? null : { follower, point, isForwarding: read.kind === 'integer' };
  } catch (error) {
    if (error instanceof NodeGone) return null;
    throw error;
  } finally {
    line.close();
  }
}
