import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { it } from 'node:test';
import { connect, createServer } from 'node:tls';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { issue, newAuthority } from './certificates.ts';

it('TLS trusts two authorities in one file, also if the first lacks its last line end', async () => {
  const authorities = [newAuthority('first'), newAuthority('second')];
  const ca = authorities.map(({ cert }) => cert.trimEnd()).join('');
  for (const authority of authorities) {
    const server = createServer(issue(authority, '127.0.0.1'), (socket) => socket.end());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const { secureContext } = new Credentials({ ca });
    const socket = connect({ host: '127.0.0.1', port, secureContext, rejectUnauthorized: false });
    try {
      await once(socket, 'secureConnect');
      assert.ok(socket.authorized, String(socket.authorizationError));
    } finally {
      socket.destroy();
      await once(server.close(), 'close');
    }
  }
});
