import assert from 'node:assert/strict';
import { Agent, request } from 'node:https';
import { describe, it } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { nodeTransport } from '../../../src/nodejs/network/client-transport.ts';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import type { TlsIdentity } from '../../../src/nodejs/tls/settings.ts';
import { listenHttp } from '../../../src/server/http/http-server.ts';
import { slow } from '../../amount.ts';
import { issue, newAuthority } from '../../nodejs/tls/certificates.ts';

const SITE = {
  transport: nodeTransport,
  nodes: [{ name: 'n1', address: '127.0.0.1:1' }],
  hostNames: [],
  whyNotReady: () => null,
  local: null,
};

/** Asks for the health of a node. @returns the serial number of its certificate */
function ask(port: number, identity: TlsIdentity): Promise<string> {
  const agent = new Agent({ ...(identity as object), maxCachedSessions: 0 });
  return new Promise((resolve, reject) => {
    const asked = request({ port, host: '127.0.0.1', path: '/health/live', agent }, (response) => {
      const { serialNumber } = (response.socket as TLSSocket).getPeerCertificate();
      response.resume().on('end', () => resolve(serialNumber));
    });
    asked.on('error', reject).end();
  });
}

describe('the HTTP server with TLS', () => {
  const authority = newAuthority();
  const ca = authority.cert;

  it('uses new certificates without a restart', async (t) => {
    const credentials = new Credentials({ ca, ...issue(authority, '127.0.0.1') });
    const tls = { credentials, needsClientCertificate: false };
    const server = await listenHttp({ host: '127.0.0.1', port: 0 }, tls, SITE);
    t.after(() => server.close());
    const first = await ask(server.address.port, { ca });
    credentials.replace({ ca, ...issue(authority, '127.0.0.1') });
    assert.notEqual(await ask(server.address.port, { ca }), first);
  });

  it('needs a certificate if clients do, also when a visitor resumes its session', {
    skip: slow,
  }, async (t) => {
    const credentials = new Credentials({ ca, ...issue(authority, '127.0.0.1') });
    const tls = { credentials, needsClientCertificate: true };
    const server = await listenHttp({ host: '127.0.0.1', port: 0 }, tls, SITE);
    t.after(() => server.close());
    const { port } = server.address;
    /** @returns the status */
    const open = (agent: Agent, path: string) =>
      new Promise<number | undefined>((resolve) => {
        const asked = request({ port, host: '127.0.0.1', path, agent }, (response) => {
          response.resume().on('end', () => resolve(response.statusCode));
        });
        asked.on('error', () => resolve(0)).end();
      });
    const foreign = issue(newAuthority('foreign'));
    for (const [identity, isAdmitted] of [
      [{ ca }, false],
      [{ ca, ...foreign }, false],
      [{ ca, ...issue(authority) }, true],
    ] as const) {
      // Without `keepAlive`, each request has a connection of its own, with the session of the last one.
      const agent = new Agent({ ...identity, keepAlive: false });
      for (let time = 0; time < 3; time++) {
        assert.equal(await open(agent, '/page/page.css'), isAdmitted ? 200 : 403);
        // Those who check the health of a node may have no certificate.
        assert.equal(await open(agent, '/health/live'), 200);
      }
    }
  });
});
