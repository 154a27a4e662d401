import { listed } from '../../base/texts.ts';
import { leaderAmong, type MemberReport } from '../../client/members/member-reports.ts';

/** Names the members with `--prefer-leader`, and the missing links that keep them from taking over. */
export function preferenceHints(reports: readonly MemberReport[]): readonly string[] {
  const leader = leaderAmong(reports);
  const lost = reports.find(({ status }) => status === leader)?.details?.unreachedVoters ?? [];
  return reports.flatMap(({ details, status }) => {
    if (status.prefersLeader !== true) return [];
    const missing = (details?.unreachedVoters ?? []).filter((name) => !lost.includes(name));
    if (leader === null || missing.length === 0) return `${status.name} has --prefer-leader.`;
    return `${status.name} has --prefer-leader, but doesn't take over while it can't reach ${listed(missing)}.`;
  });
}
