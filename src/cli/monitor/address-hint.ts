import { isMisplaced, type MemberReport } from '../../client/members/member-reports.ts';

/** Tells the operator about each member that runs, but doesn't answer at its address. */
export function addressHints(reports: readonly MemberReport[]): readonly string[] {
  // If no member answers at its address, the way from here is the reason, as behind a port-forward.
  const isInside = reports.some((report) => report.facts !== null && !isMisplaced(report));
  if (!isInside && reports.length > 1) return [];
  return reports.filter(isMisplaced).map(({ facts, status: { address, answersAt, name } }) => {
    const remedy =
      facts?.announced === undefined
        ? 'Start it at that address, or correct the address with "dkvs member move".'
        : 'Publish its port there, or correct its --announce.';
    return (
      `${name ?? 'A node'} answers at ${answersAt}, but not at its address ` +
      `${facts?.announced ?? address}, to which the cluster sends clients. ${remedy}`
    );
  });
}
