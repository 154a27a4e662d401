import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { majorityOf } from '../../base/log/majority.ts';
import { formatAddress } from '../../client/address.ts';
import type { Client } from '../../client/client.ts';
import {
  ASK_MS,
  askAll,
  leaderAmong,
  type MemberReport,
  whyNoLeader,
} from '../../client/members/member-reports.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { nodeTransport, transportWithTls } from '../../nodejs/network/client-transport.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { Credentials } from '../../nodejs/tls/credentials.ts';
import { createSecret, type LocalTls } from '../../nodejs/tls/local-certificates.ts';
import { readPemFiles } from '../../nodejs/tls/pem-files.ts';
import type { NodeAction } from '../../page/live-cluster.ts';
import { isAccessError } from '../../protocol/access-errors.ts';
import { type HttpServer, listenHttp } from '../../server/http/http-server.ts';
import type { LocalCluster, LocalGateway, Site } from '../../server/http/site.ts';
import { runTypedLine } from '../prompt/typed-line.ts';
import { portProblem } from './local-ports.ts';
import type { LostNodes } from './lost-nodes.ts';
import type { Supervisor } from './supervisor.ts';

const HOST = '127.0.0.1';
/** The default port of the page is this much higher than the first client port: 7100. */
const PORT_OFFSET = 99;
/** The flag that turns HTTP off on the nodes of a local cluster. They could otherwise inherit an HTTP
 *  setting from the environment that is meant for another node. */
export const NO_HTTP: readonly string[] = ['--http=off'];

export interface HttpPort {
  readonly port: number;
  /** Whether the user has chosen the port. If not, another port is used when this one is taken. */
  readonly isChosen: boolean;
}

/** The port that --http selects; null if it is off. @throws CliError */
export function httpPortOf(settings: Settings): HttpPort | null {
  if (settings.isOff('http')) return null;
  const text = settings.text('http');
  if (text === 'true') {
    return { port: settings.count('port', 1, 65_535) + PORT_OFFSET, isChosen: false };
  }
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535)
    return { port: Number(text), isChosen: true };
  throw usageError(`--http must be a port or off, not ${JSON.stringify(text)}`);
}

export interface LocalPage {
  /** The address of the page, with the token that allows actions on nodes. */
  readonly url: string;
  close(): void;
}

/** Why clients can't write; null if the cluster can serve, as far as `reports` say. */
export function whyNotReady(reports: readonly MemberReport[]): string | null {
  if (leaderAmong(reports) !== null) return null;
  // Once the cluster has users, nodes refuse to report their status without a login. If a majority
  // answers at all, it will soon have a leader.
  const answering = reports.filter(({ error }) => isAccessError(error ?? '')).length;
  return answering >= majorityOf(reports.length) ? null : whyNoLeader(reports);
}

const methods = {
  start: 'start',
  kill: 'kill',
  freeze: 'freeze',
  continue: 'thaw',
  'cut-off': 'cutOff',
  connect: 'reconnect',
} as const satisfies Record<Exclude<NodeAction, 'replace'>, keyof Supervisor>;

/** The nodes that the page controls, and their gateway. */
export interface PageNodes {
  readonly supervisor: Supervisor;
  readonly lost: LostNodes;
  /** Undefined until the gateway is open, and if there is none. */
  gateway(): LocalGateway | undefined;
  /** @throws CliError */
  replace(name: string): Promise<void>;
}

/**
 * The token of the page's link. It is kept with the data, so that an open tab works after a restart.
 * @throws CliError if its file holds something else
 */
function tokenIn(directory: string): string {
  const file = join(directory, 'page-token');
  createSecret(file);
  const token = readFileSync(file, 'utf8').trim();
  if (/^[\w-]{24,}$/.test(token)) return token;
  throw new CliError(ExitCode.Other, `${file} holds no valid token`, 'delete it to get a new one');
}

/** Gives the live page control over the nodes of a local cluster. */
const localNodes = (
  { supervisor, lost, gateway, replace }: PageNodes,
  token: string,
): LocalCluster => ({
  token,
  get gateway() {
    return gateway();
  },
  wasKilled: (name) => supervisor.wasKilled(name),
  conditionOf: (name) => (lost.names.includes(name) ? 'lost' : supervisor.conditionOf(name)),
  async act(name, action) {
    if (action === 'replace') {
      return await replace(name).catch(({ message, hint }: CliError) => {
        throw new Error(hint ? `${message} (${hint})` : message);
      });
    }
    if (action === 'start' && lost.look().includes(name))
      throw new Error(`${name} has lost its data directory. Replace it.`);
    const isRunning = supervisor.isRunning(name);
    if (isRunning === (action === 'start')) {
      throw new Error(isRunning ? `${name} runs already.` : `${name} doesn't run.`);
    }
    await supervisor[methods[action]](name);
  },
  command: runTypedLine,
});

/**
 * Serves the live page of a local cluster. With TLS, it uses the nodes' certificate.
 * @param client used for health checks
 * @throws CliError if the chosen port is in use
 */
export async function openLocalPage(
  { isChosen, port }: HttpPort,
  directory: string,
  nodes: PageNodes,
  { client: tls, files }: LocalTls,
  client: Client,
): Promise<LocalPage> {
  const { supervisor } = nodes;
  const local = localNodes(nodes, tokenIn(directory));
  const site: Site = {
    transport: tls === false ? nodeTransport : transportWithTls(tls),
    nodes: supervisor.members.map((member) => ({
      name: member.name,
      address: formatAddress(member),
    })),
    hostNames: [],
    whyNotReady: async () => whyNotReady(await askAll(client, supervisor.addresses, ASK_MS)),
    local,
  };
  const https = files && {
    credentials: new Credentials(await readPemFiles(files)),
    needsClientCertificate: false,
  };
  const listen = (at: number): Promise<HttpServer> =>
    listenHttp({ host: HOST, port: at }, https, site);
  const server = await listen(port).catch((error: Error) => {
    if (!isChosen) return listen(0);
    const problem = portProblem(port, error.message);
    throw new CliError(ExitCode.Other, problem, 'choose another one: --http=7200');
  });
  const url = `${https === null ? 'http' : 'https'}://${formatAddress(server.address)}/#${local.token}`;
  return { url, close: () => server.close() };
}
