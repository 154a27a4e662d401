import { createServer } from 'node:net';
import { join } from 'node:path';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { lockHolder } from '../../nodejs/lock/lock.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { type MemberAddress, PEER_PORT_OFFSET } from '../../server/settings/member-addresses.ts';

const HOST = '127.0.0.1';

/**
 * The members of a cluster on this machine: n1 uses the first port, and the others the next ones.
 * @throws CliError if the peer ports would be above 65535.
 */
export function localMembers(firstPort: number, size: number): readonly MemberAddress[] {
  const portMax = 65_535 - PEER_PORT_OFFSET - (size - 1);
  if (firstPort > portMax) {
    throw usageError(
      `--port ${firstPort} is too high: the peer ports, ${PEER_PORT_OFFSET} higher, would be above 65535`,
      `choose a port up to ${portMax}`,
    );
  }
  return Array.from({ length: size }, (_, i) => ({
    name: `n${i + 1}`,
    host: HOST,
    port: firstPort + i,
    peerPort: firstPort + i + PEER_PORT_OFFSET,
  }));
}

/** The default port of the gateway is this much higher than the first client port: 7099. */
export const GATEWAY_OFFSET = 98;
/** Programs that expect a real Redis at this port must not write to DKVS by accident. */
const REDIS_PORT = 6379;

/** The port that --gateway-port selects; 0 if it is off. @throws CliError */
export function gatewayPortOf(settings: Settings): number {
  const name = 'gateway-port';
  if (settings.has(name)) return settings.isOff(name) ? 0 : settings.count(name, 1, 65_535);
  const port = settings.count('port', 1, 65_535) + GATEWAY_OFFSET;
  return port === REDIS_PORT ? port - 1 : port;
}

/**
 * Checks the ports before any node starts, because a port in use is the most common problem.
 * @param command for the hint: `dkvs cluster`
 * @throws CliError
 */
export async function checkPorts(
  members: readonly MemberAddress[],
  command: string,
): Promise<void> {
  const taken = await firstTaken(members);
  if (taken === null) return;
  throw new CliError(
    ExitCode.Other,
    portProblem(taken.port, taken.code),
    `stop the program that uses it, or choose other ports: ${command} --port 8001`,
  );
}

/** Checks the port in --gateway-port. @param reserved the ports of the nodes @throws CliError */
export async function checkGatewayPort(port: number, reserved: readonly number[]): Promise<void> {
  const code = reserved.includes(port) ? 'EADDRINUSE' : await tryPort(port);
  if (code === null) return;
  throw new CliError(
    ExitCode.Other,
    portProblem(port, code),
    'stop the program that uses it, or choose another port with --gateway-port',
  );
}

/**
 * A node that hangs can't notice the end of its cluster, and keeps its ports.
 * @throws CliError if a process uses the data directory of a member
 */
export async function checkNoNodeIsLeft(
  members: readonly MemberAddress[],
  directory: string,
): Promise<void> {
  for (const { name } of members) {
    const path = join(directory, name);
    const pid = await lockHolder(path).catch(() => null);
    if (pid === null) continue;
    throw new CliError(
      ExitCode.Other,
      `${name} still runs in ${path}, as process ${pid}`,
      `stop it with kill ${pid}, or with kill -9 ${pid} if it hangs`,
    );
  }
}

/** Says why a port can't be used. @param code the error code of the operating system */
export const portProblem = (port: number, code: string): string =>
  `port ${port} ${code === 'EADDRINUSE' ? 'is already in use' : `can't be used (${code})`}`;

/** The candidates for a local cluster's first port. They are below the range of ephemeral ports, because
 *  an outgoing connection could otherwise take the port of a node that restarts. */
const PLACES = Array.from({ length: 40 }, (_, i) => 7101 + 10 * i);

/** The members of a cluster on free ports. @throws CliError if there are none. */
export async function freeMembers(size: number): Promise<readonly MemberAddress[]> {
  for (const place of PLACES) {
    const members = localMembers(place, size);
    if ((await firstTaken(members)) === null) return members;
  }
  throw new CliError(
    ExitCode.Other,
    `no free ports from ${PLACES[0]} to ${PLACES.at(-1)}`,
    'choose other ports with --port',
  );
}

async function firstTaken(members: readonly MemberAddress[]) {
  for (const port of members.flatMap((member) => [member.port, member.peerPort])) {
    const code = await tryPort(port);
    if (code !== null) return { port, code };
  }
  return null;
}

function tryPort(port: number): Promise<string | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ host: HOST, port }, () => server.close(() => resolve(null)));
  });
}
