import { formatAddress } from '../../client/address.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { transportWith } from '../../nodejs/network/client-transport.ts';
import { lockFailure } from '../directory/data-directory.ts';
import { type RunningServer, StartError } from '../open-server.ts';
import type { ServeSettings } from '../serve-contract.ts';
import type { ServerTls } from '../server-tls.ts';
import { listenHttp } from './http-server.ts';

/** The HTTP server of a node. It listens before the node starts, so that health checks see the start. */
export interface NodeHttp {
  show(node: RunningServer): void;
  close(): void;
}

const NONE: NodeHttp = { show: () => {}, close: () => {} };

/**
 * Starts a node's HTTP server.
 * @throws CliError if it can't listen
 */
export async function openHttp(settings: ServeSettings, tls: ServerTls | null): Promise<NodeHttp> {
  const { http, listen, log, self } = settings;
  if (http === null) return NONE;
  let node: RunningServer | null = null;
  const needsClientCertificate = settings.tls?.needsClientCertificate ?? false;
  const security = tls === null ? null : { credentials: tls.credentials, needsClientCertificate };
  // The HTTP server reaches its own node at the listening address, because behind NAT a node can't reach
  // the address that the others use.
  const near = EVERY_ADDRESS.get(listen.host) ?? listen.host;
  const site = {
    transport: transportWith(tls === null ? null : tls.policyWith(new Map([[near, self.host]]))),
    nodes: [{ name: self.name, address: formatAddress({ host: near, port: listen.port }) }],
    hostNames: [http.host, self.host].map((name) => name.toLowerCase()),
    isStarting: () => node === null,
    whyNotReady: () => (node === null ? `${self.name} is starting.` : node.whyNotReady()),
    whyNotVoting: () => (node === null ? `${self.name} is starting.` : node.whyNotVoting()),
    local: null,
  };
  const server = await listenHttp(http, security, site).catch(async (error: Error) => {
    // If this node is running already, it has the port itself, and another port wouldn't help.
    const locked = await lockFailure(settings.dataDirectory);
    if (locked !== null) throw new StartError(locked);
    const reason = error.message === 'EADDRINUSE' ? 'the port is in use' : error.message;
    throw new CliError(
      ExitCode.Other,
      `${self.name} can't serve HTTP at ${formatAddress(http)}: ${reason}`,
      'choose another port with --http',
    );
  });
  const url = `${tls === null ? 'http' : 'https'}://${formatAddress(server.address)}/`;
  return {
    show: (running) => {
      node = running;
      log({ level: 'info', event: 'http', message: `The live page is at ${url}`, fields: { url } });
    },
    close: () => server.close(),
  };
}

const EVERY_ADDRESS: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::1'],
]);
