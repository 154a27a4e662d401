import type { MemberReport } from '../../client/members/member-reports.ts';

/** Tells the operator about each member that runs, but doesn't answer at its address. */
export function addressHints(reports: readonly MemberReport[]): readonly string[] {
  // If no member answers at its address, the way from here is the reason, as behind a port-forward.
  const isInside = reports.some(({ facts, status }) => facts !== null && status.answersAt === null);
  if (!isInside && reports.length > 1) return [];
  return reports.flatMap(({ status: { address, answersAt, name } }) => {
    if (answersAt === null) return [];
    return [
      `${name ?? 'A node'} answers at ${answersAt}, but not at its address ${address}, to which the cluster ` +
        'sends clients. Start it at that address, or correct the address with "dkvs member move".',
    ];
  });
}
