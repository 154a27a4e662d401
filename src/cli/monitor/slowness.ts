import { listed } from '../../base/texts.ts';
import type { MemberReport } from '../../client/members/member-reports.ts';
import { lateCommitsText } from '../../protocol/late-commits.ts';

/** Why elections and writes take long, or never succeed; empty if nothing is slow. */
export function slownessHints(reports: readonly MemberReport[]): readonly string[] {
  const slow = disksThatAre('slow', reports);
  const stalled = disksThatAre('stalled', reports);
  const hints = reports.flatMap(latenessHints);
  if (slow !== null) hints.push(`Slow fsync on ${slow}. Writes and elections wait for the disks.`);
  if (stalled !== null) {
    hints.push(
      `Stalled fsync on ${stalled}. Such a node can't vote or lead. If the disk is always this slow, ` +
        'raise --election-timeout to the time of one fsync.',
    );
  }
  if (hints.length > 0) return hints;
  return reports.flatMap(({ facts, status }) => {
    const tookMs = facts?.slowVotesMs ?? null;
    if (tookMs === null) return [];
    return `The votes for ${status.name} took ${tookMs} ms to arrive: the other members are distant, or their disks were slow.`;
  });
}

function latenessHints({ status }: MemberReport): readonly string[] {
  const { address, lateCommits, snapshotError } = status;
  const name = status.name ?? address;
  if (lateCommits !== null) return [`${lateCommitsText(name, lateCommits)}.`];
  if (snapshotError === null) return [];
  return [
    `${name} can't store the snapshot that it needs: ${snapshotError}. If its disk is full, free some space.`,
  ];
}

/** Lists the members whose disks have this speed, with their fsync times, as in `n1 (700 ms) and n2 (702
 *  ms)`. Returns null if there are none. */
function disksThatAre(speed: string, reports: readonly MemberReport[]): string | null {
  const found = reports.map(({ status }) => status).filter(({ diskSpeed }) => diskSpeed === speed);
  if (found.length === 0) return null;
  return listed(found.map(({ name, recentFsyncMs }) => `${name} (${recentFsyncMs} ms)`));
}
