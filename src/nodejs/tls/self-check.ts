import { duplexPair } from 'node:stream';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { Credentials } from './credentials.ts';
import { tlsDetail } from './error-code.ts';
import type { TlsIdentity } from './settings.ts';

/** A node is the server of its clients, and the client of other members. */
export type TlsRole = 'server' | 'client';

/**
 * Lets a node shake hands with itself, in memory. Host names aren't checked.
 * @returns why a member with the same files would refuse the certificate in this role; null: it wouldn't
 * @throws Error if the files can't be used at all
 */
export async function refusalOfOwn(identity: TlsIdentity, role: TlsRole): Promise<string | null> {
  const credentials = new Credentials(identity);
  const requestCert = role === 'client';
  const server = createServer({ requestCert, rejectUnauthorized: false });
  credentials.serve(server, requestCert);
  const [near, far] = duplexPair();
  server.emit('connection', far);
  const { secureContext } = credentials;
  const checkServerIdentity = () => undefined;
  const client = connect({
    socket: near,
    secureContext,
    checkServerIdentity,
    rejectUnauthorized: false,
  });
  try {
    const accepted = await new Promise<TLSSocket>((resolve, reject) => {
      server.on('secureConnection', (socket) => resolve(socket.on('error', reject)));
      server.on('tlsClientError', reject);
      client.on('error', reject);
    });
    const verifier = role === 'server' ? client : accepted;
    return verifier.authorized ? null : String(verifier.authorizationError);
  } catch (error) {
    return tlsDetail(error as Error);
  } finally {
    for (const stream of [client, near, far]) stream.destroy();
  }
}
