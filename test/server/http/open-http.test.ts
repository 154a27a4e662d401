import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { slow } from '../../amount.ts';
import { freePorts } from '../../cli/ports.ts';
import { ServedNode } from '../served-node.ts';

/** Where other members reach the node. Nothing listens there, as if this were another network. */
const PUBLIC_HOST = '127.0.0.9';

interface Started {
  /** Asks the HTTP server. @returns the status and the text */
  get(path: string, identity?: object): Promise<readonly [number, string]>;
  readonly files: ReturnType<typeof certificateFiles>;
}

/** Starts a node with TLS behind a translated address. */
async function start(t: TestContext, ...flags: readonly string[]): Promise<Started> {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-http-'));
  writeCertificates(directory, { hosts: [PUBLIC_HOST], days: 30 });
  const files = certificateFiles(directory);
  const port = await freePorts(2);
  const secret = join(directory, 'secret');
  writeFileSync(secret, 'a peer secret for tests');
  const line = [
    ...[
      '--name',
      'n1',
      '--cluster',
      `n1=${PUBLIC_HOST}:${port}`,
      '--data',
      join(directory, 'data'),
    ],
    ...['--listen', `127.0.0.1:${port}`, '--http', `127.0.0.1:${port + 1}`, '--insecure'],
    ...['--tls-ca', files.authority.cert, '--tls-cert', files.node.cert],
    ...['--tls-key', files.node.key, '--peer-secret-file', secret, ...flags],
  ];
  const node = new ServedNode(line);
  await node.ready();
  t.after(() => node.stop());
  t.after(() => rmSync(directory, { recursive: true }));
  const ca = readFileSync(files.authority.cert);
  const get = (path: string, identity: object = {}): Promise<readonly [number, string]> => {
    const agent = new Agent({ ca, checkServerIdentity: () => undefined, ...identity });
    return new Promise((resolve, reject) => {
      const asked = request({ host: '127.0.0.1', port: port + 1, path, agent }, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('end', () => resolve([response.statusCode ?? 0, text]));
      });
      asked.on('error', reject).end();
    });
  };
  return { get, files };
}

describe('the HTTP server of a node with TLS', () => {
  it('reaches its node behind NAT', { skip: slow }, async (t) => {
    const { get } = await start(t);
    const [status, text] = await get('/metrics');
    assert.equal(status, 200, text);
    assert.match(text, /^dkvs_is_leader\{node="n1"\} 1$/m);
  });
});
