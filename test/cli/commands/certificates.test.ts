import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { runDkvs } from '../run-dkvs.ts';

describe('dkvs certificates', () => {
  const newDirectory = () => {
    const name = mkdtempSync(join(tmpdir(), 'dkvs-certificates-'));
    after(() => rmSync(name, { recursive: true }));
    return name;
  };
  const directory = newDirectory();

  const run = (...args: string[]) => runDkvs(['certificates', ...args]);
  const certificate = (name: string) => new X509Certificate(readFileSync(join(directory, name)));

  it('creates an authority once, and renews the certificates', async () => {
    const first = await run(directory, '--hosts=10.0.0.1,db.example.org', '--days=7');
    assert.equal(first.code, 0, first.err);
    assert.match(first.out, /^Created an authority and certificates in .*, valid for 7 days/);
    const authority = certificate('ca.pem');
    const node = certificate('node.pem');
    assert.equal(node.subjectAltName, 'IP Address:10.0.0.1, DNS:db.example.org');
    for (const name of ['ca-key.pem', 'node-key.pem', 'client-key.pem']) {
      assert.equal(statSync(join(directory, name)).mode & 0o777, 0o600);
    }
    const second = await run(directory);
    assert.match(second.out, /^Renewed the certificates.*\n.*at: 10\.0\.0\.1, db\.example\.org\n/);
    assert.equal(certificate('node.pem').subjectAltName, node.subjectAltName);
    assert.equal(certificate('ca.pem').serialNumber, authority.serialNumber);
    assert.notEqual(certificate('node.pem').serialNumber, node.serialNumber);
    assert.ok(certificate('node.pem').verify(authority.publicKey));
    assert.ok(certificate('client.pem').verify(authority.publicKey));
  });

  it('keeps the hosts until --hosts names others', { skip: slow }, async () => {
    const own = newDirectory();
    const names = () => new X509Certificate(readFileSync(join(own, 'node.pem'))).subjectAltName;
    const all = '::1,2001:db8::7,10.0.0.1,*.example.org,db-1';
    await run(own);
    assert.match(names()!, /^DNS:localhost, IP Address:127\.0\.0\.1, /);
    await run(own, `--hosts=${all}`);
    const first = names();
    for (let time = 0; time < 2; time++) assert.equal((await run(own)).code, 0);
    assert.equal(names(), first);
    assert.equal(first!.split(', ').length, 5);
    await run(own, '--hosts=n1');
    assert.equal(names(), 'DNS:n1');
  });

  it('creates no authority by accident', async () => {
    const own = newDirectory();
    assert.match((await run(own, '--renew')).err, /has no authority/);
    assert.deepEqual(readdirSync(own), []);
    await run(own);
    for (const name of ['ca.pem', 'ca-key.pem']) rmSync(join(own, name));
    assert.match((await run(own)).err, /ca\.pem is missing/);
  });

  it('keeps the mode of a renewed file, and with --renew creates no secret', async () => {
    const own = newDirectory();
    await run(own);
    chmodSync(join(own, 'node-key.pem'), 0o640);
    rmSync(join(own, 'peer-secret'));
    assert.equal((await run(own, '--renew')).code, 0);
    assert.equal(statSync(join(own, 'node-key.pem')).mode & 0o777, 0o640);
    assert.ok(!readdirSync(own).includes('peer-secret'));
  });

  it('renews as an ordinary user, unless that takes a key away from another one', {
    skip: process.getuid?.() !== 0 && 'needs root',
  }, async () => {
    const [user, other] = [4001, 4002];
    const own = newDirectory();
    const key = join(own, 'node-key.pem');
    const renew = () => {
      const before = process.cwd();
      // The user may not enter the directories above it.
      process.chdir(own);
      process.seteuid!(user);
      return run('.', '--renew').finally(() => {
        process.seteuid!(0);
        process.chdir(before);
      });
    };
    await run(own);
    for (const path of [own, join(own, 'ca-key.pem')]) chownSync(path, user, user);
    chownSync(join(own, 'node.pem'), other, other);
    // The keys belong to root, as after a renewal with 0.10.
    assert.equal((await renew()).err, '');
    assert.equal(statSync(key).uid, user);
    chownSync(key, other, other);
    assert.match((await renew()).err, /node-key\.pem would get another owner/);
    chownSync(key, user, other);
    chmodSync(key, 0o640);
    assert.match((await renew()).err, /node-key\.pem would get another owner or group/);
  });

  it('never replaces an authority of which a part is missing', async () => {
    const own = newDirectory();
    const safe = newDirectory();
    await run(own);
    for (const name of ['ca-key.pem', 'ca.pem']) {
      const before = readdirSync(own).map((file) => readFileSync(join(own, file), 'latin1'));
      renameSync(join(own, name), join(safe, name));
      const { code, err: error } = await run(own);
      assert.equal(code, 1);
      assert.match(error, new RegExp(`${name} is missing. Put it back`));
      renameSync(join(safe, name), join(own, name));
      assert.deepEqual(
        readdirSync(own).map((file) => readFileSync(join(own, file), 'latin1')),
        before,
      );
    }
    assert.equal((await run(own)).code, 0);
  });

  it('creates the secrets of a cluster once, and says where each file goes', async () => {
    const first = await run(directory);
    const secrets = ['peer-secret', 'admin-password'].map((name) => join(directory, name));
    const read = () => secrets.map((file) => readFileSync(file, 'utf8'));
    const [peerSecret, password] = read();
    assert.match(peerSecret!, /^[\w-]{43}\n$/);
    assert.match(password!, /^[\w-]{43}\n$/);
    assert.notEqual(peerSecret, password);
    for (const file of secrets) assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.match(first.out, /^FILE +WHERE IT GOES\n/m);
    for (const name of readdirSync(directory)) assert.match(first.out, new RegExp(`${name}\\b`));
    assert.ok(!first.out.includes(peerSecret!.trim()) && !first.out.includes(password!.trim()));
    await run(directory);
    assert.deepEqual(read(), [peerSecret, password]);
  });

  it('refuses what is not a host', async () => {
    for (const host of ['10.0.0.1:7001', '[::1]', 'a b', 'x;y']) {
      const { code, err: error } = await run(directory, `--hosts=${host}`);
      assert.equal(code, 2);
      assert.match(error, /is not a host\n.*leave out ports/);
    }
  });
});
