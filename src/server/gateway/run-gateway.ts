import { version } from '../../nodejs/build-version.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { SOCKET_PATH_BYTES_MAX } from '../../nodejs/lock/beacon.ts';
import { inheritedSockets } from '../../nodejs/network/inherited-sockets.ts';
import type { Environment } from '../../nodejs/settings/environment.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { isMainProcess } from '../../nodejs/systemd.ts';
import type { Log, LogLine } from '../../platform/log.ts';
import { formatAddress } from '../../platform/network.ts';
import type { HttpServer } from '../http/http-server.ts';
import { stopped, stopping } from '../log-lines.ts';
import type { NodeOwner } from '../run-node.ts';
import { loadTls } from '../server-tls.ts';
import { httpAddressOf } from '../settings/serve-settings.ts';
import { keepOpeningHttp, openGatewayHttp } from './gateway-http.ts';
import { formatListen, ListenError } from './gateway-listeners.ts';
import { gatewaySettings } from './gateway-settings.ts';
import { type GatewaySettings, openGateway } from './open-gateway.ts';

const LOOK_MS = 50;

/**
 * The life of `dkvs gateway`, from its settings to its stop.
 * @param events `listens` is called when programs can connect, even if the cluster is down, and `serves`
 *   when the gateway has first reached a leader
 * @returns false if the stop was cut short
 * @throws CliError if it can't start
 */
export async function runGateway(
  given: Settings,
  env: Environment,
  log: Log,
  stops: NodeOwner<unknown>['stops'],
  events: { listens(address: string): void; serves(): void },
): Promise<boolean> {
  const httpAddress = httpAddressOf(given);
  const sockets = inheritedSockets(env);
  const terms = {
    timeoutMs: given.duration('stop-timeout', 1),
    successorWaits: sockets.length > 0 || isMainProcess(env),
  };
  const settings = gatewaySettings(given, log, sockets);
  const open = await openGateway(settings).catch((error) => {
    throw error instanceof ListenError ? listenFailure(settings, error.code) : error;
  });
  let http: Pick<HttpServer, 'close'> | null = null;
  let looks: NodeJS.Timeout | undefined;
  try {
    // systemd keeps the programs' port open, so they would wait for ever for a gateway that keeps failing.
    if (httpAddress !== null && sockets.length > 0) http = keepOpeningHttp(httpAddress, open, log);
    else http = httpAddress && (await openGatewayHttp(httpAddress, open));
    const clients = open.endpoints.map(formatListen).join();
    log(starting(settings, clients));
    open.gateway.start();
    events.listens(clients);
    looks = setInterval(() => {
      if (open.gateway.whyNotReady !== null) return;
      clearInterval(looks);
      events.serves();
    }, LOOK_MS);
    log(stopping(await stops.first));
    // A successor can have both ports while this process finishes its commands.
    http?.close();
    const isClean = await Promise.race([open.stop(terms), stops.second.then(() => false)]);
    log(isClean ? stopped('Stopped') : CUT_SHORT);
    return isClean;
  } finally {
    clearInterval(looks);
    http?.close();
    open.close();
  }
}

/** @throws CliError if a start would reject these settings, or their certificates */
export async function checkSettings(given: Settings, env: Environment): Promise<void> {
  const quiet: Log = () => {};
  httpAddressOf(given);
  given.duration('stop-timeout', 1);
  const { listenTls, tls } = gatewaySettings(given, quiet, inheritedSockets(env));
  for (const [files, role] of [
    [tls, 'client'],
    [listenTls, 'server'],
  ] as const)
    if (files !== null)
      (await loadTls(files, { owner: 'gateway', hosts: [], roles: [role] }, quiet)).stop();
}

function starting({ listenTls, nodes: addresses, tls }: GatewaySettings, clients: string): LogLine {
  const nodes = addresses.map(formatAddress).join();
  const security = (files: object | null) => (files === null ? 'without TLS' : 'with TLS');
  return {
    level: 'info',
    event: 'starting',
    message: `Starting the gateway: clients at ${clients} ${security(listenTls)}, nodes at ${nodes} ${security(tls)}, DKVS ${version()}`,
    fields: { version: version(), clients, nodes, pid: process.pid },
  };
}

const CUT_SHORT: LogLine = {
  ...stopped(
    'Stopped before all clients had finished. A write without a reply may have been applied',
  ),
  level: 'warn',
};

/** The reason and the remedy, by the operating system's error code. */
type Problems = Readonly<Record<string, readonly [reason: string, remedy: string]>>;

const ELSEWHERE = 'choose another address with --listen';

const IN_SOCKET_UNIT =
  'remove the setting "listen", and set ListenStream instead: systemctl edit dkvs-gateway.socket';

const PORT_PROBLEMS: Problems = {
  EADDRINUSE: ['the port is in use', `stop the Redis or gateway that has it, or ${ELSEWHERE}`],
  EACCES: ['this process may not use the port', 'choose a port above 1023 with --listen'],
  EADDRNOTAVAIL: ["the address doesn't belong to this machine", ELSEWHERE],
};

const SOCKET_PROBLEMS: Problems = {
  EADDRINUSE: ['the socket is in use', `stop the process that has it, or ${ELSEWHERE}`],
  EACCES: ['its directory is missing or not writable', `create it for this user, or ${ELSEWHERE}`],
  ENOTSOCK: ['the file exists, and is not a socket', ELSEWHERE],
  ENAMETOOLONG: [`the path is longer than ${SOCKET_PATH_BYTES_MAX} bytes`, ELSEWHERE],
};

function listenFailure({ inherited, listen }: GatewaySettings, code: string): CliError {
  const problems = 'path' in listen ? SOCKET_PROBLEMS : PORT_PROBLEMS;
  const [reason, remedy] = problems[code] ?? [code, ELSEWHERE];
  const message = `the gateway can't listen at ${formatListen(listen)}: ${reason}`;
  return new CliError(ExitCode.Other, message, inherited === undefined ? remedy : IN_SOCKET_UNIT);
}
