import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { SecretLogin } from '../../client/nodes/login.ts';
import type { Login } from '../../client/transport.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import { identifySelf, isRunning, type ProcessIdentity } from '../../host/lock/process-identity.ts';

// How a second `dkvs cluster` finds the one that runs in its data directory. The first one describes itself
// in a file that only its user can read, and takes requests on a loopback port, with a token from that
// file. The file isn't a lock: each node locks its own directory.

const FILE = 'running.json';
const HOST = '127.0.0.1';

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
}

interface Replacement {
  readonly name: string;
  readonly login: { readonly user: string; readonly password: string } | null;
}

type Failure = Pick<CliError, 'exitCode' | 'message' | 'hint'>;
type Replace = (name: string, login: Login | null) => Promise<void>;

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

/** @throws CliError if a cluster runs in this data directory */
export async function checkNotRunning(directory: string): Promise<void> {
  const found = findRunning(directory);
  if (found === null) return;
  // Without /proc, an unrelated process that has got the same id passes for the owner.
  if (!(await isListening(found.port))) return rmSync(join(directory, FILE), { force: true });
  throw new CliError(
    ExitCode.Other,
    `the cluster in ${directory} is already running, as process ${found.owner.pid}`,
    [
      ...found.places,
      `To stop it, press Ctrl-C in its terminal, or run: kill ${found.owner.pid}`,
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

/** Lets other commands find this cluster. @returns the function that ends that */
export async function announceRunning(
  directory: string,
  places: readonly string[],
  replace: Replace,
): Promise<() => void> {
  const token = randomUUID();
  const server = createServer(async (asked, response) => {
    if (asked.headers.authorization !== token) response.writeHead(403).end();
    else response.end(JSON.stringify(await carryOut(asked, replace)));
  });
  await once(server.listen(0, HOST), 'listening');
  const { port } = server.address() as AddressInfo;
  ownTokens.add(token);
  const file = join(directory, FILE);
  try {
    const path = realpathSync(directory);
    const self: RunningCluster = { owner: identifySelf(), path, places, port, token };
    if (findRunning(directory) === null) writeFileSync(file, JSON.stringify(self), { mode: 0o600 });
  } catch {
    // A cluster must start even on a full disk.
  }
  return () => {
    server.close().closeAllConnections();
    if (findRunning(directory)?.token === token) rmSync(file, { force: true });
    ownTokens.delete(token);
  };
}

async function carryOut(asked: IncomingMessage, replace: Replace): Promise<Failure | null> {
  try {
    const { name, login } = (await json(asked)) as Replacement;
    await replace(name, login && new SecretLogin(login.user, login.password));
    return null;
  } catch (error) {
    const { exitCode = ExitCode.Other, message, hint = '' } = error as CliError;
    return { exitCode, message, hint };
  }
}

/** Has a running cluster replace a lost node, and waits for the result. @throws CliError */
export async function askToReplace(
  { port, token }: RunningCluster,
  name: string,
  login: Login | null,
): Promise<void> {
  const replacement: Replacement = {
    name,
    login: login && { user: login.user, password: Buffer.from(login.password).toString() },
  };
  const headers = { authorization: token };
  const sent = request({ host: HOST, port, method: 'POST', headers, agent: false });
  const failure = await once(sent.end(JSON.stringify(replacement)), 'response')
    .then(([response]) => json(response) as Promise<Failure | null>)
    .catch(() => {
      throw new CliError(
        ExitCode.Other,
        'the cluster has stopped',
        `start it, and see whether ${name} runs`,
      );
    });
  if (failure !== null) throw new CliError(failure.exitCode, failure.message, failure.hint);
}
