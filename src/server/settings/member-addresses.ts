import { nodeId } from '../../base/log/ids.ts';
import { type Address, formatAddress, parseAddress } from '../../client/address.ts';
import { usageError } from '../../nodejs/exit.ts';
import { listItems } from '../../nodejs/settings/settings.ts';
import type { Member } from '../../raft/configuration.ts';

/** An address of a node, with a port for clients and one for peers. */
export interface Endpoint extends Address {
  readonly peerPort: number;
}

/** A member as listed in `--cluster`. */
export interface MemberAddress extends Endpoint {
  readonly name: string;
}

const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const MEMBERS_MAX = 7;
/** The default peer port is this much higher than the client port, as in Redis Cluster. */
export const PEER_PORT_OFFSET = 10_000;

/** Formats an address as `host:port` or `host:port@peerport`, as `parseEndpoint` reads it. */
export function formatEndpoint(endpoint: Endpoint): string {
  const { peerPort, port } = endpoint;
  return formatAddress(endpoint) + (peerPort === port + PEER_PORT_OFFSET ? '' : `@${peerPort}`);
}

/** The client addresses of all members except the named one. */
export const othersThan = (name: string, members: readonly MemberAddress[]): readonly string[] =>
  members.filter((member) => member.name !== name).map(formatAddress);

/**
 * Parses `host:port` or `host:port@peerport`.
 * @throws CliError
 */
export function parseEndpoint(text: string): Endpoint {
  const at = text.lastIndexOf('@');
  const place = at < 0 ? text : text.slice(0, at);
  const address = parseAddress(place);
  // An IPv6 address must be in brackets, or its end could be taken for a port.
  if (address?.host.includes(':') && !place.startsWith('[')) {
    throw usageError(
      `${JSON.stringify(text)} is not host:port`,
      `put an IPv6 host in brackets: ${formatAddress(address)}`,
    );
  }
  if (address === null) {
    throw usageError(
      `${JSON.stringify(text)} is not host:port`,
      'a member is name=host:port, or name=host:port@peerport; ports are 1 to 65535',
    );
  }
  const peerText = at < 0 ? String(address.port + PEER_PORT_OFFSET) : text.slice(at + 1);
  const peerPort = /^\d{1,5}$/.test(peerText) ? Number(peerText) : 0;
  const isPort = peerPort >= 1 && peerPort <= 65_535;
  if (!isPort && at < 0) {
    throw usageError(
      `the peer port of ${text} would be ${peerText} (client port + ${PEER_PORT_OFFSET}), which is above 65535`,
      `add a peer port: ${text}@PEERPORT`,
    );
  }
  if (!isPort) throw usageError(`${JSON.stringify(peerText)} is not a valid peer port`);
  if (peerPort === address.port) {
    throw usageError(`${text}: clients and peers can't share a port`);
  }
  return { ...address, peerPort };
}

/**
 * Parses `n1=host:port,n2=host:port@peerport,…`: 1 to 7 members with different names and ports.
 * @throws CliError
 */
export function parseMembers(text: string): readonly MemberAddress[] {
  const items = listItems(text);
  const members = (items.length === 0 ? [''] : items).map(parseMember);
  if (members.length > MEMBERS_MAX) {
    throw usageError(`${members.length} members are too many: a cluster has 1 to ${MEMBERS_MAX}`);
  }
  const names = new Set<string>();
  const places = new Map<string, string>();
  for (const { name, host, port, peerPort } of members) {
    if (names.has(name)) throw usageError(`two members are named ${name}`);
    names.add(name);
    for (const taken of [port, peerPort]) {
      const place = formatAddress({ host, port: taken });
      const other = places.get(place);
      if (other !== undefined) throw usageError(`${other} and ${name} would share ${place}`);
      places.set(place, name);
    }
  }
  return members;
}

export function parseMember(text: string): MemberAddress {
  const equals = text.indexOf('=');
  if (equals < 0) {
    throw usageError(
      `${JSON.stringify(text)} is not a member`,
      'members look like n1=10.0.0.1:7001,n2=10.0.0.2:7001,n3=10.0.0.3:7001',
    );
  }
  const name = text.slice(0, equals);
  if (!NAME.test(name)) {
    throw usageError(
      `${JSON.stringify(name)} is not a valid member name`,
      'a name has 1 to 64 characters: letters, digits, dots, underscores and hyphens',
    );
  }
  return { name, ...parseEndpoint(text.slice(equals + 1)) };
}

/**
 * Numbers the members by name, so that all nodes assign the same ids, whatever the order of their
 * `--cluster` lists. Names are ASCII, so `<` compares bytes.
 */
export function numberedMembers(members: readonly MemberAddress[]): readonly Member[] {
  return [...members]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, host, port, peerPort }, at) => ({
      id: nodeId(at + 1),
      name,
      host,
      port,
      peerPort,
    }));
}
