import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { main } from '../../src/cli/main.ts';
import { Credentials } from '../../src/nodejs/tls/credentials.ts';
import { TlsPolicy } from '../../src/nodejs/tls/policy.ts';
import { openServer, type RunningServer } from '../../src/server/open-server.ts';
import { slow } from '../amount.ts';
import { DelayProxy } from '../nodejs/network/delay-proxy.ts';
import { issue, newAuthority } from '../nodejs/tls/certificates.ts';
import { members } from '../replica/peer-world.ts';
import { FakeIo } from './fake-io.ts';
import { freePorts } from './ports.ts';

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

    const dkvs = async (...argv: string[]) => {
      const io = new FakeIo();
      io.env['DKVS_CONNECT'] = `${HOST}:${proxy.port}`;
      if (isTls) io.env['DKVS_TLS_CA'] = ca;
      const code = await main(argv, io);
      return [code, io.stdout.text + io.stderr.text] as const;
    };

    it('works if the user allows the time', { skip: slow }, async () => {
      assert.deepEqual(await dkvs('set', 'a', '1', '--timeout=20s'), [0, 'OK\n']);
      assert.deepEqual(await dkvs('get', 'a', '--timeout=20s'), [0, '1\n']);
      const [code, text] = await dkvs('status', '--timeout=20s', '--json');
      assert.equal(code, 0, text);
      assert.match(text, /"role":"leader"/);
    });

    it('ends when the user wants it to', async () => {
      const [code, text] = await dkvs('get', 'a', '--timeout=300ms');
      assert.equal(code, 5, text);
    });
  });
}
