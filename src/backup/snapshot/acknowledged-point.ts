import type { Client } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import {
  ASK_MS,
  askAll,
  leaderAmong,
  type MemberReport,
  type MemberStatus,
  reachedAt,
  refusalIn,
  whyUnavailable,
} from '../../client/members/member-reports.ts';
import { remoteLeader } from '../../client/members/remote-leader.ts';
import { START_NODES } from '../../client/nodes/findings.ts';
import { NodeGone } from '../../client/nodes/line.ts';
import { pause } from '../../client/pause.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { BackupError, unavailable } from '../error.ts';

const PAUSE_MS = 50;

/**
 * Finds a log index that covers every write acknowledged before the call. The node that seems to
 * lead runs a read through its log and then, on the same connection, reports its index. The read
 * succeeds only on the real leader, and its entry comes after every acknowledged write. If the
 * leader can't be reached from here, a follower asks it (members/remote-leader.ts).
 * @returns the index, and what the members have said, which spares the caller two round trips
 * @throws BackupError when no leader answers within `deadlineMs`; ReplyError when the user lacks permission.
 */
export async function acknowledgedPoint(
  client: Client,
  seeds: readonly string[],
  deadlineMs: number,
): Promise<{ readonly point: number; readonly reports: readonly MemberReport[] }> {
  const { clock } = client.transport;
  const untilMs = clock.now() + deadlineMs;
  for (;;) {
    const reports = await askAll(client, seeds, Math.max(1, untilMs - clock.now()));
    const refusal = refusalIn(reports);
    if (refusal !== null) throw refusal;
    const leader = leaderAmong(reports);
    // Silent addresses may have used up the time, which is no reason not to ask a leader that answers.
    const leftMs = Math.max(untilMs - clock.now(), Math.min(deadlineMs, ASK_MS));
    const point = leader === null ? null : await pointAt(client, leader, leftMs);
    if (point !== null) return { point, reports };
    const remote = await remoteLeader(client, reports, leftMs);
    if (remote !== null) return { point: remote.point, reports };
    if (clock.now() + PAUSE_MS >= untilMs) {
      throw unavailable(
        leader === null
          ? whyUnavailable(reports)
          : `The leader, ${leader.name ?? leader.address}, doesn't answer.`,
        `${START_NODES} To read the data of stopped members, use --data.`,
      );
    }
    await pause(clock, PAUSE_MS);
  }
}

/** Asks one node for a log index that covers all acknowledged writes. Returns null if the node isn't the
 *  leader or doesn't answer. */
async function pointAt(
  client: Client,
  leader: MemberStatus,
  deadlineMs: number,
): Promise<number | null> {
  const session = client.lineTo(reachedAt(leader));
  try {
    const [level, read, point] = await Promise.all([
      // The node's default level may skip the log. If it doesn't, a refusal of READS is harmless.
      session.ask(['READS', 'LOG'], deadlineMs),
      session.ask(['DBSIZE'], deadlineMs),
      session.ask(['BACKUP', 'POINT'], deadlineMs),
    ]);
    const refusal = [read, point].find(
      (reply) => reply.kind === 'error' && isAccessError(reply.text),
    );
    if (refusal?.kind === 'error') throw new ReplyError(refusal.text);
    if (point.kind === 'error') throw new BackupError(point.text);
    if (read.kind !== 'integer' || point.kind !== 'integer') return null;
    if (Number(point.value) > 0) return Number(point.value);
    if (level.kind === 'error') throw new ReplyError(level.text);
    return null;
  } catch (error) {
    if (error instanceof NodeGone) return null;
    throw error;
  } finally {
    session.close();
  }
}
