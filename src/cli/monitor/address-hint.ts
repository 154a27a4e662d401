import {
  isMisplaced,
  leaderAmong,
  type MemberReport,
} from '../../client/members/member-reports.ts';
import { SILENT_AFTER_MS } from '../../replica/member-readings.ts';

/** Tells the operator about each member that runs, but doesn't answer at its address. */
export function addressHints(reports: readonly MemberReport[]): readonly string[] {
  // If no member answers at its address, the way from here is the reason, as behind a port-forward.
  const isInside = reports.some((report) => report.details !== null && !isMisplaced(report));
  if (!isInside && reports.length > 1) return outsideHints(reports);
  return reports.filter(isMisplaced).map(({ details, status: { address, answersAt, name } }) => {
    const remedy =
      details?.announced === undefined
        ? 'Start it at that address, or correct the address with "dkvs member move".'
        : 'Publish its port there, or correct its --announce.';
    return (
      `${name ?? 'A node'} answers at ${answersAt}, but not at its address ` +
      `${details?.announced ?? address}, to which the cluster sends clients. ${remedy}`
    );
  });
}

/** Says which members only seem to be down, because the leader hears them. */
function outsideHints(reports: readonly MemberReport[]): readonly string[] {
  const leader = leaderAmong(reports);
  const followers = reports.find(({ status }) => status === leader)?.details?.followers ?? [];
  const names = followers
    .filter((follower) => (follower.count('lastHeardMs') ?? SILENT_AFTER_MS) < SILENT_AFTER_MS)
    .map((follower) => follower.text('name'))
    .filter((name) =>
      reports.some(({ details, status }) => status.name === name && details === null),
    );
  if (names.length === 0) return [];
  return [
    `The leader hears ${names.join(', ')}, which this machine can't reach. To see all members from here, ` +
      'publish a port for each, and start it with --announce.',
  ];
}
