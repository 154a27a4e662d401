import { type Address, formatAddress } from '../../../platform/network.ts';
import { UNIX_HOST } from '../../../protocol/gateway-introduction.ts';
import type { Program } from '../../../protocol/top.ts';
import type { GatewayLink } from '../../gateway/gateway-link.ts';
import type { Gateways } from '../../gateway/gateways.ts';
import type { MeasuredClient } from '../../load/measured-client.ts';

// The address under which CLIENT and SLOWLOG know a client. For a gateway's client it is that of the
// program. A node can't verify it, so throttles and limits use `remote`.

interface Addressed extends Pick<MeasuredClient, 'identity' | 'remote'> {
  readonly gateway: Pick<GatewayLink, 'clientId' | 'program'> | null;
}

type Suspect = Addressed & Pick<MeasuredClient, 'isBesideUsers'>;

interface Named extends Suspect, Pick<MeasuredClient, 'isInternal'> {
  readonly settings: Pick<MeasuredClient['settings'], 'name' | 'libraryName'>;
}

const LOOPBACK = /^(::1$|(::ffff:)?127\.)/;

/** The address that the gateway reports. It counts only after a login, so that an unauthenticated client
 *  can't pose as a different client. */
const claimedBy = ({ gateway, identity }: Addressed): Address | null =>
  identity.account === null ? null : (gateway?.program ?? null);

/** A program on its gateway's machine has a loopback address, so it is shown with the gateway's host. A
 *  program at a Unix socket has no port either, so its client id serves as the port. */
export function addressOf(client: Addressed, program: Address | null = claimedBy(client)): Address {
  const { gateway, remote } = client;
  if (program === null) return remote;
  if (program.host === UNIX_HOST)
    return { host: `${UNIX_HOST}@${remote.host}`, port: gateway!.clientId };
  return LOOPBACK.test(program.host) ? { host: remote.host, port: program.port } : program;
}

/** A caller on the same machine as the program sees the address of the program's own socket. */
export function addressShownTo(caller: Addressed, client: Addressed): string {
  const program = claimedBy(client);
  const isOwn = program?.host !== UNIX_HOST && caller.remote.host === client.remote.host;
  return formatAddress((isOwn ? program : null) ?? addressOf(client));
}

export const hasAddress = (caller: Addressed, client: Addressed, address: string): boolean =>
  address === addressShownTo(caller, client) || address === formatAddress(addressOf(client));

/** The address in reports about load and errors. A program with a wrong password must be found too. If no
 *  client of its gateway has a login, the gateway can name only its own machine. */
export function reportedAddressOf(client: Suspect): Address {
  const program = client.gateway?.program ?? null;
  if (program === null) return client.remote;
  const isLocal = program.host === UNIX_HOST || LOOPBACK.test(program.host);
  const isCredible = isLocal || claimedBy(client) !== null || client.isBesideUsers;
  return addressOf(client, isCredible ? program : null);
}

/** The program to which a connection belongs. */
export function programOf(client: Named, gateways: Pick<Gateways, 'nameAt'>): Program {
  const { gateway, identity, settings, remote } = client;
  const { host, port } = reportedAddressOf(client);
  return {
    user: client.isInternal ? '' : identity.name,
    name: settings.name || (settings.libraryName && `(${settings.libraryName})`),
    host,
    gateway: gateway === null ? null : gateways.nameAt(remote),
    port,
  };
}
