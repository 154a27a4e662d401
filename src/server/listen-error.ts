import { readFileSync } from 'node:fs';
import type { Address } from '../platform/network.ts';
import type { Member } from '../raft/configuration.ts';
import type { Failure } from '../replica/failure.ts';
import type { Audience } from '../replica/replica.ts';

/** What occupies a port that the node needs; `unknown` if the system doesn't say. */
export type PortUser = 'listener' | 'connection' | 'unknown';

const TCP_LISTEN = '0A';

/**
 * The failure of a node that can't listen at an address.
 * @param error the operating system's code
 */
export function listenFailure(
  self: Member,
  audience: Audience,
  { host, port }: Address,
  error: string,
): Failure {
  const who = audience === 'clients' ? 'clients' : 'other members';
  const what = `${self.name} can't listen for ${who} at ${host}:${port}`;
  if (error === 'EADDRINUSE') {
    const user = portUser(port);
    const why =
      user === 'connection' ? 'an outgoing connection uses the port' : 'the port is in use';
    const remedy = portRemedy(self, audience, port, user);
    return { code: 'address', message: `${what}: ${why}`, remedy };
  }
  const remedy =
    error === 'EACCES'
      ? 'Ports below 1024 need a right that this process lacks. Listen on a higher one.'
      : `The address must belong to this machine or container. If ${self.name} has moved, start it with its ` +
        'new address in --cluster or --address. If others reach it under another address, keep that and ' +
        `add --listen 0.0.0.0:${self.port}`;
  return { code: 'address', message: `${what}: ${error}`, remedy };
}

/** Tells the operator how to free the port, or to choose another one. */
export function portRemedy(
  { name, host, port: clientPort }: Member,
  audience: Audience,
  port: number,
  user: PortUser,
): string {
  const listener =
    `Another process listens on port ${port}; "ss -ltnp" shows which. If that is ${name}, the node is ` +
    'running already. Otherwise stop that process.';
  const connection =
    `A program of this machine has an outgoing connection from port ${port}, which the system had picked. ` +
    'Start again when the connection has ended. To reserve the port for the node: ' +
    `sysctl -w net.ipv4.ip_local_reserved_ports=${port} (add the ports that are reserved already).`;
  const causes = {
    listener,
    connection,
    unknown: `There are two possible causes. 1. ${listener} 2. ${connection}`,
  };
  if (audience === 'clients') return causes[user];
  return (
    `${causes[user]} A new cluster can use another port between its members: ` +
    `${name}=${host}:${clientPort}@PEERPORT in --cluster.`
  );
}

function portUser(port: number): PortUser {
  return portUserIn(`${socketTable('tcp')}\n${socketTable('tcp6')}`, port);
}

function socketTable(name: string): string {
  try {
    return readFileSync(`/proc/net/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/**
 * Finds out what occupies a port.
 * @param table as /proc/net/tcp: `N: ADDRESS:PORT ADDRESS:PORT STATE …`, in hexadecimal
 */
export function portUserIn(table: string, port: number): PortUser {
  const states = table
    .split('\n')
    .map((line) => /^ *\d+: [0-9A-F]+:([0-9A-F]{4}) \S+ ([0-9A-F]{2}) /.exec(line))
    .filter((row) => row !== null && Number.parseInt(row[1]!, 16) === port)
    .map((row) => row![2]);
  if (states.includes(TCP_LISTEN)) return 'listener';
  return states.length > 0 ? 'connection' : 'unknown';
}
