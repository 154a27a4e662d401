import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { DAY_MS } from '../../nodejs/tls/certificates.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { type PortBlock, reservePorts } from '../ports.ts';
import { dkvsStatus, untilProblem } from './reports.ts';

describe('a node reports its certificate', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-expiry-'));
  const { authority, node } = certificateFiles(directory);
  const shiftFile = join(directory, 'shift');
  let [cluster, ports, ca] = [] as unknown as [Cluster, PortBlock, string];

  function shiftClock(days: number): void {
    writeFileSync(`${shiftFile}.new`, String(days * DAY_MS));
    renameSync(`${shiftFile}.new`, shiftFile);
  }
  const page = (path: string) =>
    new Promise<string>((resolve, reject) => {
      const url = `https://127.0.0.1:${ports.first}${path}`;
      get(url, { ca, agent: false }, (reply) => resolve(text(reply))).on('error', reject);
    });
  const status = () => dkvsStatus(cluster, `--tls-ca=${authority.cert}`);

  before(async () => {
    writeCertificates(directory, { hosts: ['127.0.0.1'], days: 30 });
    ca = readFileSync(authority.cert, 'latin1');
    shiftClock(0);
    ports = await reservePorts();
    const shifted = fileURLToPath(new URL('../shifted-clock.js', import.meta.url));
    const files = [
      `--tls-ca=${authority.cert}`,
      `--tls-cert=${node.cert}`,
      `--tls-key=${node.key}`,
    ];
    cluster = await Cluster.start({
      size: 1,
      tls: { ca },
      flags: () => [...files, `--http=${ports.first}`],
      program: () => [process.execPath, shifted, shiftFile],
    });
  });
  after(async () => {
    await cluster.close();
    ports.release();
    rmSync(directory, { recursive: true });
  });

  it('if its next start could not load the files, until they are right again', async () => {
    assert.match((await status()).out, / ok\n\nMEMORY/);
    const key = readFileSync(node.key);
    for (const [spoil, reason] of [
      [() => rmSync(node.key), /node-key\.pem doesn't exist/],
      [() => writeFileSync(node.key, readFileSync(authority.key)), /key doesn't belong/],
    ] as const) {
      spoil();
      process.kill(cluster.pid('n1'), 'SIGHUP');
      await untilProblem(cluster, 'n1', 'certificate-unusable');
      const { code, out, err } = await status();
      assert.equal(code, 0);
      assert.match(out, / certificate unusable\n\nMEMORY/);
      assert.match(err, reason);
      assert.equal((await page('/health/voter')).trim(), 'ok');
      writeFileSync(node.key, key);
      process.kill(cluster.pid('n1'), 'SIGHUP');
      await untilProblem(cluster, 'n1', 'certificate-unusable', false);
    }
  });

  it('before and after it expires: in its status, metrics and log, but in no health check', async () => {
    for (const [days, code] of [
      [24, 'certificate-expiring'],
      [31, 'certificate-expired'],
    ] as const) {
      shiftClock(days);
      await untilProblem(cluster, 'n1', code);
      assert.match(
        (await status()).err,
        /certificate of n1 in .*node\.pem .*Renew it with "dkvs certificates"/,
      );
      assert.match(
        await page('/metrics'),
        new RegExp(`^dkvs_problem{node="n1",code="${code}",.*} 1$`, 'm'),
      );
      assert.equal((await page('/health/ready')).trim(), 'ok');
    }
    await until(
      () => /"event":"problem".*"code":"certificate-expired"/.test(cluster.log('n1')),
      () => 'the problem in the log',
    );
  });
});
