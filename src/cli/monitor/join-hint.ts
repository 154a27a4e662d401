import { parseAddress } from '../../client/address.ts';
import type { MemberReport } from '../../client/members/member-reports.ts';
import { formatEndpoint, PEER_PORT_OFFSET } from '../../server/settings/member-addresses.ts';

/** Tells the operator how to change the command line of each member that still starts as a one-node
 *  cluster. Empty if there is no such member. */
export function joinHints(reports: readonly MemberReport[]): readonly string[] {
  return reports.flatMap(({ details, status }) => {
    const place = parseAddress(status.address);
    if (details?.startsAlone !== true || place === null) return [];
    const peerPort = details.peerPort ?? place.port + PEER_PORT_OFFSET;
    const address = formatEndpoint({ ...place, peerPort });
    const others = reports.map((one) => one.status.address).filter((one) => one !== status.address);
    return [
      `${status.name} was started with --cluster, as if it were alone. If it lost its data directory, it could ` +
        'begin a second, empty cluster. In its command, replace --cluster by:',
      `  --address ${address} --join ${others.join(',')}`,
    ];
  });
}
