import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { damagingRelay } from '../../nodejs/tls/damaging-relay.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { Endpoint } from '../endpoint.ts';
import { reservePorts } from '../ports.ts';
import { production } from '../profile.ts';
import { RawLink } from '../raw-link.ts';

const CLIENTS = 10;

test('clients whose TLS has failed are closed, and take no later jobs', async (t) => {
  const profile = production();
  const http = await reservePorts();
  t.after(() => http.release());
  const flags = () => [`--http=${http.first}`];
  await withCluster({ size: 1, profile, flags }, async (cluster) => {
    const [cert, key] = (['cert', 'key'] as const).map((name) => {
      const file = join(cluster.directory, `${name}.pem`);
      writeFileSync(file, profile.identity![name], { mode: 0o600 });
      return file;
    });
    const gateway = await cluster.startGateway({
      flags: [`--listen-cert=${cert}`, `--listen-key=${key}`],
    });
    const entrances = [
      { name: 'node', port: cluster.member('n1').port, log: () => cluster.log('n1') },
      { name: 'gateway', port: cluster.gatewayPort, log: () => gateway.stderr },
    ];
    const blocked = (count: number) => async () =>
      (await cluster.ask('n1', 'INFO', 'clients')).text.includes(`blocked_clients:${count}\\r`) ||
      null;

    for (const { name, port, log } of entrances) {
      await t.test(`at a ${name}`, async (t) => {
        const relay = await damagingRelay(port);
        t.after(relay.close);
        const endpoint = new Endpoint(relay.port, profile.authority, profile.logins!.app);
        for (let i = 0; i < CLIENTS; i++) {
          const socket = (await endpoint.dial()).on('error', () => {});
          new RawLink(socket).send([['BLPOP', name, '0']]);
        }
        await until(blocked(CLIENTS), () => 'the waiting clients');
        await relay.damage('acceptor');
        await until(blocked(0), () => 'the end of the waiting clients');
        await cluster.ask('n1', 'RPUSH', name, ...Array(CLIENTS).fill('job'));
        assert.equal((await cluster.ask('n1', 'LLEN', name)).text, `${CLIENTS}`);
        assert.equal(log().match(/because TLS has failed: decryption failed/g)?.length, 1, log());
      });
    }

    await t.test('at the port for HTTPS', async (t) => {
      const relay = await damagingRelay(http.first);
      t.after(relay.close);
      const socket = new Endpoint(relay.port, profile.authority).open().on('error', () => {});
      socket.write('GET /health/live HTTP/1.1\r\n\r\n');
      assert.match(`${await once(socket, 'data')}`, /^HTTP\/1.1 200/);
      await relay.damage('acceptor');
    });
  });
});
