import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { SecretLogin } from '../../client/nodes/login.ts';
import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import {
  identifySelf,
  isRunning,
  type ProcessIdentity,
} from '../../nodejs/lock/process-identity.ts';

// How a second `dkvs cluster` finds the one that runs in its data directory. The first one describes itself
// in a file that only its user can read, and takes requests on a loopback port, with a token from that
// file. The file isn't a lock: each node locks its own directory.

const FILE = 'running.json';
const HOST = '127.0.0.1';
/** The header of a reply that names the node on which the cluster has acted. */
const NODE_HEADER = 'dkvs-node';
/** A cluster that hasn't accepted a request after this long is taken to be suspended. */
const ACCEPT_MS = 10_000;

export const ACTIONS = [
  'kill',
  'restart',
  'replace',
  'stop',
  'freeze',
  'continue',
  'cut-off',
  'reconnect',
] as const;
export type Action = (typeof ACTIONS)[number];

/** The tokens of this process's clusters. Without /proc, `isRunning` doesn't recognize its own process. */
const ownTokens = new Set<string>();

export interface RunningCluster {
  readonly owner: ProcessIdentity;
  /** The real path of the data directory, which tells it from a copy. */
  readonly path: string;
  /** Where users reach the cluster, as lines to print. */
  readonly places: readonly string[];
  readonly port: number;
  readonly token: string;
  /** The requests that it understands. */
  readonly actions?: readonly Action[];
}

export interface ControlRequest {
  readonly action: Action;
  /** The node; null only to stop the whole cluster. */
  readonly name: string | null;
  readonly login: Login | null;
}

/** Carries out a request. @returns the name of the node @throws CliError */
export type Control = (request: ControlRequest) => Promise<string>;

export interface Announcement {
  /** Whether the file exists, without which no command finds the cluster. */
  exists(): boolean;
  /** Removes the file, and closes all connections. That tells `stop` that the cluster has ended. */
  withdraw(): void;
}

/** A login in a form that JSON can carry. */
export interface PlainLogin {
  readonly user: string;
  readonly password: string;
}

export const plainLogin = (login: Login | null): PlainLogin | null =>
  login && { user: login.user, password: Buffer.from(login.password).toString() };

type SentRequest = Omit<ControlRequest, 'login'> & {
  readonly login: PlainLogin | null;
};
type Failure = Pick<CliError, 'exitCode' | 'message' | 'hint'>;

/** The cluster that runs in this data directory; null if none does. */
export function findRunning(directory: string): RunningCluster | null {
  try {
    const found: RunningCluster = JSON.parse(readFileSync(join(directory, FILE), 'utf8'));
    const isAlive = ownTokens.has(found.token) || isRunning(found.owner);
    return isAlive && found.path === realpathSync(directory) ? found : null;
  } catch {
    return null;
  }
}

/**
 * @param stopCommand the command line that would stop it
 * @throws CliError if a cluster runs in this data directory
 */
export async function checkNotRunning(directory: string, stopCommand: string): Promise<void> {
  const found = findRunning(directory);
  if (found === null) return;
  // Without /proc, an unrelated process that has got the same id passes for the owner.
  if (!(await isListening(found.port))) return rmSync(join(directory, FILE), { force: true });
  throw new CliError(
    ExitCode.Other,
    `the cluster in ${directory} is already running, as process ${found.owner.pid}`,
    [
      ...found.places,
      `To stop it, run: ${stopCommand}`,
      'A second cluster needs its own --data and --port.',
    ].join('\n  '),
  );
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, HOST);
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Lets other commands find and control this cluster. */
export async function announceRunning(
  directory: string,
  places: readonly string[],
  control: Control,
): Promise<Announcement> {
  const token = randomUUID();
  const server = createServer((asked, response) => {
    if (asked.headers.authorization !== token) response.writeHead(403).end();
    else void carryOut(asked, response, control);
  });
  await once(server.listen(0, HOST), 'listening');
  const { port } = server.address() as AddressInfo;
  ownTokens.add(token);
  const file = join(directory, FILE);
  const isOwn = () => findRunning(directory)?.token === token;
  try {
    const path = realpathSync(directory);
    const owner = identifySelf();
    const self: RunningCluster = { owner, path, places, port, token, actions: ACTIONS };
    if (findRunning(directory) === null) {
      // The mode applies only to a new file.
      rmSync(file, { force: true });
      writeFileSync(file, JSON.stringify(self), { mode: 0o600, flag: 'wx' });
    }
  } catch {
    // A cluster must start even on a full disk.
  }
  const wasWritten = isOwn();
  return {
    exists: () => wasWritten && existsSync(file),
    withdraw() {
      if (isOwn()) rmSync(file, { force: true });
      ownTokens.delete(token);
      server.close().closeAllConnections();
    },
  };
}

async function carryOut(asked: IncomingMessage, response: ServerResponse, control: Control) {
  try {
    const { action, name, login } = (await json(asked)) as SentRequest;
    if (!ACTIONS.includes(action)) throw usageError(`the cluster doesn't know ${action}`);
    const secret = login && new SecretLogin(login.user, login.password);
    response.setHeader(NODE_HEADER, await control({ action, name, login: secret })).end('null');
  } catch (error) {
    const { exitCode = ExitCode.Other, message, hint = '' } = error as CliError;
    response.end(JSON.stringify({ exitCode, message, hint } satisfies Failure));
  }
}

/**
 * Sends a request to the cluster that runs in a data directory, and waits until it is carried out.
 * @returns the name of the node; null if the whole cluster was stopped
 * @throws CliError
 */
export async function askRunning(
  directory: string,
  { action, name, login }: ControlRequest,
): Promise<string | null> {
  const running = findRunning(directory);
  if (running === null) throw notRunning(directory);
  if (!running.actions?.includes(action)) {
    throw new CliError(
      ExitCode.Other,
      `the cluster in ${directory} runs an older version, which doesn't know ${action}`,
      `stop it with Ctrl-C or kill ${running.owner.pid}, and start it again`,
    );
  }
  const sent = await acceptedRequest(directory, running);
  sent.end(JSON.stringify({ action, name, login: plainLogin(login) } satisfies SentRequest));
  let failure: Failure | null;
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    failure = (await json(response)) as Failure | null;
    if (failure === null) return (response.headers[NODE_HEADER] as string | undefined) ?? name;
  } catch {
    if (name === null) return null;
    const hint = `start it, and see whether ${name} runs`;
    throw new CliError(ExitCode.Other, 'the cluster has stopped', hint);
  }
  throw new CliError(failure.exitCode, failure.message, failure.hint);
}

/** Opens a request, and waits until the cluster asks for its body. So a suspended cluster doesn't carry
 *  out a request later that was reported as failed. @throws CliError */
async function acceptedRequest(directory: string, { owner, port, token }: RunningCluster) {
  const headers = { authorization: token, expect: '100-continue' };
  const sent = request({ host: HOST, port, method: 'POST', headers, agent: false });
  const signal = AbortSignal.timeout(ACCEPT_MS);
  try {
    await once(sent, 'continue', { signal });
    return sent;
  } catch {
    sent.on('error', () => {}).destroy();
    if (!signal.aborted) throw notRunning(directory);
    throw new CliError(
      ExitCode.Unavailable,
      `the cluster in ${directory} doesn't answer`,
      `if it was suspended with Ctrl-Z, continue it: fg in its terminal, or kill -CONT ${owner.pid}`,
    );
  }
}

const notRunning = (directory: string): CliError =>
  new CliError(
    ExitCode.Unavailable,
    `no cluster is running in ${directory}`,
    'run this command in the folder where you started the cluster, or name its directory with --data',
  );
