import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import {
  certificateFiles,
  writeCertificates,
} from '../../../../src/nodejs/tls/local-certificates.ts';
import { until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import { reservePorts } from '../../ports.ts';

test('with TLS, the Sentinel ports require it, list each other, and lead to the master', async (t) => {
  const host = '127.0.0.1';
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-sentinel-'));
  const { authority, node } = certificateFiles(directory);
  writeCertificates(directory, { hosts: [host], days: 30 });
  const secret = join(directory, 'secret');
  writeFileSync(secret, 'a secret that all members of this test know', { mode: 0o600 });
  const tls = { ca: readFileSync(authority.cert, 'latin1') };
  const ports = await reservePorts();
  const port = ports.first;
  const flags = (name: string) => [
    ...[`--tls-ca=${authority.cert}`, `--tls-cert=${node.cert}`, `--tls-key=${node.key}`],
    ...[`--peer-secret-file=${secret}`, '--follower=sentinel'],
    `--sentinel-port=${port + Number(name[1]) - 1}`,
  ];
  const cluster = await Cluster.start({ flags, tls });
  const plain = new Redis({ host, port, retryStrategy: () => null }).on('error', () => {});
  const sentinel = new Redis({ host, port, tls });
  const master = new Redis({
    sentinels: [{ host, port }],
    name: 'mymaster',
    tls,
    sentinelTLS: tls,
    enableTLSForSentinelMode: true,
  });
  t.after(async () => {
    for (const client of [sentinel, master]) client.disconnect();
    await cluster.close();
    ports.release();
  });

  await assert.rejects(plain.ping());
  assert.match(await sentinel.info(), /redis_mode:sentinel/);
  assert.equal(await master.set('k', 'v'), 'OK');
  const listsOthers = async () => {
    const listed = String(await sentinel.call('SENTINEL', 'SENTINELS', 'mymaster'));
    return [port + 1, port + 2].every((other) => listed.includes(`,port,${other},`));
  };
  await until(listsOthers, () => 'n1 to list the other Sentinel ports');
});
