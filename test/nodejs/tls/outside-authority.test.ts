import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, it, type TestContext } from 'node:test';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { readPemFiles } from '../../../src/nodejs/tls/pem-files.ts';
import { CertificateReloader } from '../../../src/nodejs/tls/reload.ts';
import type { TlsRole } from '../../../src/nodejs/tls/self-check.ts';
import { problemsOf } from '../../../src/protocol/problems.ts';
import { slow } from '../../amount.ts';
import { missingTool } from '../../tools.ts';

describe('TLS: certificates of an outside authority', {
  skip: slow || missingTool('openssl'),
}, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'dkvs-outside-'));
  const files = { ca: join(cwd, 'ca.pem'), cert: join(cwd, 'cert.pem'), key: join(cwd, 'n1.key') };
  const openssl = (line: string) =>
    execFileSync('openssl', line.split(' '), { cwd, stdio: 'pipe' });

  before(() => {
    const newKey = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
    for (const name of ['root', 'middle', 'n1'])
      openssl(`req -new ${newKey} -subj /CN=${name} -keyout ${name}.key -out ${name}.csr`);
    const authority = 'basicConstraints=critical,CA:true';
    const leaf = 'subjectAltName=DNS:n1\nextendedKeyUsage=serverAuth';
    for (const [name, subject, days, extensions] of [
      ['root', 'root', 900, authority],
      ['middle', 'middle', 400, authority],
      ['ending', 'middle', 1, authority],
      ['ended', 'middle', 0, authority],
      ['leaf', 'n1', 90, `${leaf},clientAuth`],
      ['day', 'n1', 1, `${leaf},clientAuth`],
      ['week', 'n1', 7, `${leaf},clientAuth`],
      ['servers', 'n1', 90, leaf],
    ] as const) {
      const issuer = subject === 'n1' ? 'middle' : 'root';
      const signer = name === 'root' ? '-signkey root.key' : `-CA ${issuer} -CAkey ${issuer}.key`;
      writeFileSync(join(cwd, 'more'), extensions);
      openssl(`x509 -req -in ${subject}.csr ${signer} -days ${days} -extfile more -out ${name}`);
    }
  });

  function write(chain: string, authorities = 'root'): void {
    const joined = (names: string) =>
      names
        .split(' ')
        .map((name) => readFileSync(join(cwd, name)))
        .join('');
    writeFileSync(files.cert, joined(chain));
    writeFileSync(files.ca, joined(authorities));
  }

  async function start(t: TestContext, roles: readonly TlsRole[] = ['server', 'client']) {
    const identity = await readPemFiles(files);
    const uses = { hosts: ['n1'], roles };
    const reloader = new CertificateReloader(
      files,
      identity,
      new Credentials(identity),
      uses,
      () => {},
    );
    t.after(() => reloader.stop());
    return reloader;
  }

  for (const [chain, authorities, reason] of [
    ['leaf ended', 'root', /as a server's: CERT_HAS_EXPIRED/],
    ['leaf middle', 'middle', /none of the authorities .* root/],
    ['leaf', 'root', /none of the authorities .* intermediate/],
    ['servers middle', 'root', /as a client's: INVALID_PURPOSE/],
  ] as const) {
    it(`"${chain}" with the authority "${authorities}" replaces only files that fail too`, async (t) => {
      write('leaf middle');
      const working = await start(t);
      write(chain, authorities);
      await working.look(true);
      assert.match(working.status!.error!, reason);
      const failing = await start(t);
      write(chain, `${authorities} ${authorities}`);
      await failing.look(true);
      assert.equal(failing.status!.error, null);
    });
  }

  const problems = ({ status }: CertificateReloader) =>
    problemsOf({ name: 'n1', certificate: status });

  it('a start with a certificate for servers only is a problem if clients need one, until it is replaced', async (t) => {
    write('servers middle');
    assert.deepEqual(problems(await start(t, ['server'])), []);
    const reloader = await start(t);
    assert.deepEqual(
      problems(reloader).map(({ code }) => code),
      ['certificate-server-only'],
    );
    write('leaf middle');
    await reloader.look(true);
    assert.deepEqual(problems(reloader), []);
  });

  it('the advice on an expiry names the authority, not "dkvs certificates"', async (t) => {
    for (const chain of ['leaf ending', 'leaf ended']) {
      write(chain);
      assert.match(
        problems(await start(t))[0]!.advice,
        /^Renew it with your certificate authority/,
      );
    }
  });

  it('a certificate for servers is enough if clients need none', async (t) => {
    write('leaf middle');
    const reloader = await start(t, ['server']);
    write('servers middle');
    await reloader.look(true);
    assert.equal(reloader.status!.error, null);
  });

  for (const [chain, authorities, daysLeft, expiring] of [
    ['leaf ending', 'root', 0, true],
    ['leaf', 'root ending', 0, true],
    ['leaf ended', 'root middle', 89, false],
    ['day middle', 'root', 0, false],
    ['week middle', 'root', 6, false],
  ] as const) {
    it(`"${chain}" with the authority "${authorities}" has ${daysLeft} days left`, async (t) => {
      write(chain, authorities);
      const { status } = await start(t);
      assert.deepEqual([status!.daysLeft, status!.expiring], [daysLeft, expiring]);
    });
  }
});
