import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { DAY_MS } from '../../nodejs/tls/certificates.ts';
import { until } from '../../until.ts';
import { Cluster, withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { DKVS, Program } from '../program.ts';
import { dkvsStatus } from './reports.ts';

test('a second start with the same --http names the running process', async (t) => {
  const ports = await reservePorts();
  t.after(() => ports.release());
  const http = `--http=${ports.first}`;
  await withCluster({ size: 1, flags: () => [http] }, async (cluster) => {
    const serve = async (data: string) => {
      const flags = ['--name=n1', `--cluster=n1=${cluster.address('n1')}`, `--data=${data}`, http];
      const program = new Program([...DKVS, 'serve', ...flags], { cwd: cluster.directory });
      await program.ended();
      return program.stderr;
    };
    const second = await serve(cluster.dataDirectory('n1'));
    assert.match(second, new RegExp(`process ${cluster.pid('n1')} has the directory`));
    assert.doesNotMatch(second, /another port/);
    assert.match(await serve('other'), /choose another port with --http/);
  });
});

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-advice-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function untilAdvice(
  cluster: Cluster,
  advice: RegExp,
  ...flags: readonly string[]
): Promise<void> {
  let err = '';
  await until(
    async () => {
      ({ err } = await dkvsStatus(cluster, ...flags));
      return advice.test(err);
    },
    () => `${advice} in: ${err}`,
  );
  assert.doesNotMatch(err, /firewall|Start the/);
}

test('dkvs status names a wrong peer secret, and not the firewall', async (t) => {
  const directory = scratch(t);
  const flags = (name: string) => {
    writeFileSync(join(directory, name), `a secret that only ${name} knows`);
    return [`--peer-secret-file=${join(directory, name)}`];
  };
  const cluster = await Cluster.create({ size: 2, flags });
  t.after(() => cluster.close());
  await cluster.startAll();
  await untilAdvice(cluster, /have different peer secrets: start every node with the same/);
});

test('dkvs status names a wrong authority, and an expired certificate', async (t) => {
  const [right, wrong] = [scratch(t), scratch(t)].map((directory) => {
    writeCertificates(directory, { hosts: ['127.0.0.1'], days: 30 });
    return certificateFiles(directory);
  });
  const { authority, node } = right!;
  const flags = (name: string) => [
    `--tls-ca=${(name === 'n2' ? wrong! : right!).authority.cert}`,
    `--tls-cert=${node.cert}`,
    `--tls-key=${node.key}`,
  ];
  const tls = { ca: readFileSync(authority.cert, 'latin1') };
  const cluster = await Cluster.create({ size: 2, flags, tls });
  t.after(() => cluster.close());
  await cluster.startAll();
  const trust = `--tls-ca=${authority.cert}`;
  await untilAdvice(cluster, /n2 can't connect .* unknown authority: .* same --tls-ca/, trust);
  await cluster.stop('n1');
  const pastMs = Date.now() - 10 * DAY_MS;
  const now = t.mock.method(Date, 'now', () => pastMs);
  const old = scratch(t);
  writeCertificates(old, { hosts: ['127.0.0.1'], days: 1 });
  now.mock.restore();
  const expired = certificateFiles(old);
  writeFileSync(node.cert, readFileSync(expired.node.cert));
  writeFileSync(node.key, readFileSync(expired.node.key));
  await cluster.start('n1');
  await untilAdvice(cluster, /Renew the certificate of /, `--tls-ca=${expired.authority.cert}`);
});
