import { createServer, type Server, type ServerOptions } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { NodeListener } from '../../nodejs/network/listener.ts';
import { SharedLookup } from '../../nodejs/network/lookup.ts';
import type { Credentials } from '../../nodejs/tls/credentials.ts';
import type { Address } from '../../platform/network.ts';
import { httpLimits } from './limits.ts';
import type { Handler } from './reply.ts';
import { Routes } from './routes.ts';
import type { Site } from './site.ts';

/** How the server uses TLS. */
export interface HttpTls {
  readonly credentials: Credentials;
  /** Visitors need a certificate from an authority that the node trusts. */
  readonly needsClientCertificate: boolean;
}

export interface HttpServer {
  readonly address: Address;
  /** Closes all connections. */
  close(): void;
}

/**
 * Starts the HTTP server of a node or a local cluster.
 * @throws Error with a code such as EADDRINUSE as its message
 */
export async function listenHttp(
  address: Address,
  tls: HttpTls | null,
  site: Site,
): Promise<HttpServer> {
  const scheme = tls === null ? 'http' : 'https';
  return await serveHttp(
    address,
    tls,
    new Routes(site, scheme, tls?.needsClientCertificate ?? false),
  );
}

/**
 * Serves any routes within `httpLimits`.
 * @throws as `listenHttp` does
 */
export async function serveHttp(
  address: Address,
  tls: HttpTls | null,
  routes: { readonly answer: Handler; close(): void },
): Promise<HttpServer> {
  const servers: (Server | SecureServer)[] = [];
  const make = () => {
    const server = makeServer(tls);
    server.on('request', (request, response) => void routes.answer(request, response));
    servers.push(server);
    return server;
  };
  const close = () => {
    listener.close();
    for (const server of servers) server.closeAllConnections();
    routes.close();
  };
  const listening = Promise.withResolvers<string | null>();
  const listener = new NodeListener(address, new SharedLookup(), make, listening.resolve);
  const error = await listening.promise;
  if (error === null) return { address: listener.address, close };
  close();
  throw new Error(error);
}

const options: ServerOptions = {
  maxHeaderSize: httpLimits.headerBytesMax,
  headersTimeout: httpLimits.requestMs,
  requestTimeout: httpLimits.requestMs,
  connectionsCheckingInterval: 1000,
  keepAliveTimeout: httpLimits.idleMs,
  noDelay: true,
  // Health checks may omit the Host header. `Routes` refuses every other request without it.
  requireHostHeader: false,
};

function makeServer(tls: HttpTls | null): Server | SecureServer {
  const server = tls === null ? createServer(options) : makeSecureServer(tls);
  server.maxConnections = httpLimits.connectionsMax;
  server.maxHeadersCount = httpLimits.headersMax;
  // An error while accepting a connection is ignored: that connection is lost, but the server keeps
  // listening. `NodeListener` handles errors at startup.
  server.on('error', () => {});
  return server;
}

function makeSecureServer({ credentials, needsClientCertificate }: HttpTls): SecureServer {
  const server = createSecureServer({
    ...options,
    handshakeTimeout: httpLimits.requestMs,
    requestCert: needsClientCertificate,
    // `Routes` refuses a visitor without a certificate, except for health checks.
    rejectUnauthorized: false,
  });
  credentials.serve(server, needsClientCertificate);
  return server;
}
