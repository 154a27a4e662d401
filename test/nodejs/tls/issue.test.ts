import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { integer, objectIdentifier, octetString, time } from '../../../src/nodejs/tls/der.ts';
import { createAuthority, issueCertificate } from '../../../src/nodejs/tls/issue.ts';
import { missingTool } from '../../tools.ts';
import { issue, newAuthority } from './certificates.ts';

const HOSTS = ['localhost', '10.0.0.1', '::1', '2001:db8::7:0:1', 'n1.example.org'];

describe('certificates', () => {
  it('encodes DER as the standard says', () => {
    const hex = (bytes: Buffer) => bytes.toString('hex');
    assert.equal(hex(integer(Buffer.from([0, 0, 0x80]))), '02020080');
    assert.equal(hex(integer(Buffer.from([0, 0]))), '020100');
    assert.equal(hex(objectIdentifier('1.2.840.113549')), '06062a864886f70d');
    assert.equal(hex(octetString(Buffer.alloc(200))).slice(0, 6), '0481c8');
    assert.equal(hex(octetString(Buffer.alloc(70_000))).slice(0, 10), '0483011170');
    assert.equal(time(Date.UTC(2049, 11, 31, 23, 59, 59)).toString('latin1', 2), '491231235959Z');
    assert.equal(time(Date.UTC(2050, 0, 1)).toString('latin1', 2), '20500101000000Z');
  });

  it('are signed by their authority, for all hosts', () => {
    const authority = newAuthority();
    const issued = issue(authority, ...HOSTS);
    const root = new X509Certificate(authority.cert);
    const leaf = new X509Certificate(issued.cert);
    assert.deepEqual([root.ca, leaf.ca], [true, false]);
    assert.ok(leaf.checkIssued(root) && leaf.verify(root.publicKey));
    assert.ok(leaf.checkPrivateKey(createPrivateKey(issued.key)));
    for (const host of HOSTS) {
      const found =
        host.includes('l') && !host.includes(':') ? leaf.checkHost(host) : leaf.checkIP(host);
      assert.ok(found, host);
    }
    assert.equal(leaf.checkHost('example.org'), undefined);
    assert.equal(leaf.checkIP('10.0.0.2'), undefined);
  });

  it('carry their times, also after 2049', () => {
    const times = { fromMs: Date.UTC(2026, 0, 2, 3, 4, 5), untilMs: Date.UTC(2060, 5, 7) };
    const { cert } = createAuthority({ name: 'Zürich', ...times });
    const read = new X509Certificate(cert);
    assert.deepEqual([Date.parse(read.validFrom), Date.parse(read.validTo)], Object.values(times));
  });

  it('refuses the key of another authority', () => {
    const mixed = { ...newAuthority(), key: newAuthority().key };
    const options = { name: 'n1', hosts: ['n1'], fromMs: 0, untilMs: 1 };
    assert.throws(() => issueCertificate(mixed, options), /doesn't belong/);
  });

  it('satisfy openssl in its strict mode', { skip: missingTool('openssl') }, () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-x509-'));
    try {
      const authority = newAuthority();
      const root = join(directory, 'ca.pem');
      writeFileSync(root, authority.cert);
      for (const [purpose, hosts] of [
        ['sslserver', HOSTS],
        ['sslclient', []],
      ] as const) {
        const file = join(directory, 'leaf.pem');
        writeFileSync(file, issue(authority, ...hosts).cert);
        const flags = ['verify', '-x509_strict', '-purpose', purpose, '-CAfile', root, file];
        const { status, stdout, stderr } = spawnSync('openssl', flags, { encoding: 'utf8' });
        assert.equal(status, 0, stdout + stderr);
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});
