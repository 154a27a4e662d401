import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { Credentials } from '../../src/nodejs/tls/credentials.ts';
import { TlsPolicy } from '../../src/nodejs/tls/policy.ts';
import { openServer, type RunningServer } from '../../src/server/open-server.ts';
import { slow } from '../amount.ts';
import { DelayProxy } from '../nodejs/network/delay-proxy.ts';
import { issue, newAuthority } from '../nodejs/tls/certificates.ts';
import { members } from '../replica/peer-world.ts';
import { freePorts } from './ports.ts';
import { runDkvs } from './run-dkvs.ts';

const HOST = '127.0.0.1';

/** Longer than every time limit that isn't the user's. */
const ROUND_TRIP_MS = 1100;

for (const isTls of [false, true]) {
  describe(`dkvs far away from its cluster, ${isTls ? 'with' : 'without'} TLS`, () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-distant-'));
    const authority = newAuthority();
    const ca = join(directory, 'ca.pem');
    let server: RunningServer;
    let proxy: DelayProxy;

    before(async () => {
      writeFileSync(ca, authority.cert);
      const identity = { ca: authority.cert, ...issue(authority, HOST) };
      const tls = new TlsPolicy({ mode: 'required', credentials: new Credentials(identity) });
      const port = await freePorts(1);
      const [member] = members(1);
      server = await openServer({
        name: member!.name,
        members: [{ ...member!, host: HOST, port, peerPort: port + 10_000 }],
        dataDirectory: join(directory, 'data'),
        listenClients: null,
        listenPeers: null,
        peerSecret: null,
        ...(isTls ? { tls } : {}),
        log: () => {},
      });
      await server.joined;
      proxy = await DelayProxy.listen(port, ROUND_TRIP_MS);
    });
    after(async () => {
      proxy.close();
      await server.stop();
      rmSync(directory, { recursive: true });
    });

    const codeAndText = async (...argv: string[]) => {
      const env = { DKVS_CONNECT: `${HOST}:${proxy.port}`, ...(isTls && { DKVS_TLS_CA: ca }) };
      const { code, out, err } = await runDkvs(argv, { env });
      return [code, out + err] as const;
    };

    it('works if the user allows the time', { skip: slow }, async () => {
      assert.deepEqual(await codeAndText('set', 'a', '1', '--timeout=20s'), [0, 'OK\n']);
      assert.deepEqual(await codeAndText('get', 'a', '--timeout=20s'), [0, '1\n']);
      const [code, text] = await codeAndText('status', '--timeout=20s', '--json');
      assert.equal(code, 0, text);
      assert.match(text, /"role":"leader"/);
    });

    it('ends when the user wants it to', async () => {
      const [code, text] = await codeAndText('get', 'a', '--timeout=300ms');
      assert.equal(code, 5, text);
    });
  });
}
