import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import type { Issued } from '../../../src/nodejs/tls/issue.ts';
import { readPemFiles } from '../../../src/nodejs/tls/pem-files.ts';
import { CertificateReloader } from '../../../src/nodejs/tls/reload.ts';
import type { LogLine } from '../../../src/platform/log.ts';
import { until } from '../host.ts';
import { DAY_MS, expired, issue, newAuthority } from './certificates.ts';

const NEVER_MS = 1_000_000;

describe('TLS: certificates that change while a node runs', () => {
  const authority = newAuthority();
  const lines: LogLine[] = [];
  let directory: string;
  let credentials: Credentials;
  let reloader: CertificateReloader;
  /** The certificate in use. */
  let used: unknown;

  const write = ({ cert, key }: Issued) => {
    writeFileSync(join(directory, 'key.pem'), key);
    writeFileSync(join(directory, 'cert.pem'), cert);
  };
  const start = async (lookMs: number, hosts = ['n1']) => {
    const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => join(directory, `${name}.pem`));
    const files = { ca: ca!, cert: cert!, key: key! };
    const identity = await readPemFiles(files);
    credentials = new Credentials(identity);
    credentials.follow(({ cert }) => {
      used = cert;
    });
    reloader = new CertificateReloader(
      files,
      identity,
      credentials,
      { hosts, roles: ['server', 'client'] },
      (line) => lines.push(line),
      lookMs,
    );
  };
  const logged = (event: string) => lines.filter((line) => line.event === event);

  beforeEach(() => {
    lines.length = 0;
    directory = mkdtempSync(join(tmpdir(), 'dkvs-reload-'));
    writeFileSync(join(directory, 'ca.pem'), authority.cert);
    write(issue(authority, 'n1'));
  });
  afterEach(() => {
    reloader.stop();
    rmSync(directory, { recursive: true });
  });

  it('are used soon after their files have changed', async () => {
    await start(10);
    const next = issue(authority, 'n1');
    write(next);
    await until(() => used === next.cert, 'the new certificate');
    assert.match(
      logged('tls-certificates')[0]!.message,
      /^Loaded new TLS certificates: valid until/,
    );
  });

  it('stay as they were if the new files are broken or missing', async () => {
    await start(NEVER_MS);
    const first = used;
    const next = issue(authority, 'n1');
    writeFileSync(join(directory, 'cert.pem'), next.cert);
    await reloader.look(true);
    assert.match(
      logged('tls-certificates')[0]!.message,
      /key doesn't belong.*old ones stay in use/,
    );
    rmSync(join(directory, 'key.pem'));
    await reloader.look(true);
    assert.match(logged('tls-certificates')[1]!.message, /key.pem doesn't exist.*old ones stay/);
    assert.equal(used, first);
    write(next);
    await reloader.look(true);
    assert.equal(used, next.cert);
  });

  it('are tried only when two looks have found the same, unless a signal asks', async () => {
    await start(NEVER_MS);
    const next = issue(authority, 'n1');
    writeFileSync(join(directory, 'cert.pem'), next.cert);
    await reloader.look(false);
    writeFileSync(join(directory, 'key.pem'), next.key);
    await reloader.look(false);
    assert.deepEqual(logged('tls-certificates'), []);
    await reloader.look(false);
    assert.equal(used, next.cert);
  });

  it('stay in use if the new one does not name the node, until they have expired', async (t) => {
    await start(NEVER_MS);
    const first = used;
    const other = issue(authority, 'n2', '10.0.0.1');
    write(other);
    for (const isAsked of [false, false, true]) await reloader.look(isAsked);
    assert.equal(used, first);
    const [warning] = logged('tls-certificates');
    assert.equal(warning!.level, 'warn');
    assert.match(warning!.message, /cert.pem doesn't name n1, .*The old one stays in use/);
    const right = issue(authority, 'n2', 'n1');
    write(right);
    await reloader.look(true);
    assert.equal(used, right.cert);
    write(other);
    t.mock.method(Date, 'now', () => performance.timeOrigin + performance.now() + 2 * DAY_MS);
    await reloader.look(true);
    assert.equal(used, other.cert);
  });

  it('must name the announced host too', async () => {
    await start(NEVER_MS, ['n1', 'outside']);
    assert.match(logged('tls-certificates')[0]!.message, /doesn't name outside,/);
    const both = issue(authority, 'n1', 'outside');
    for (const next of [both, issue(authority, 'n1')]) {
      write(next);
      await reloader.look(true);
      assert.equal(used, both.cert);
    }
  });

  it('stay in use if the new one has expired, or is from an authority that the node lacks', async () => {
    await start(NEVER_MS);
    const first = used;
    const otherAuthority = newAuthority();
    const foreign = issue(otherAuthority, 'n1');
    for (const [next, defect] of [
      [expired(authority, 'n1'), /is valid only from .* until /],
      [foreign, /is from none of the authorities in .*ca.pem/],
    ] as const) {
      write(next);
      await reloader.look(true);
      assert.equal(used, first);
      assert.match(logged('tls-certificates').at(-1)!.message, defect);
    }
    writeFileSync(join(directory, 'ca.pem'), authority.cert + otherAuthority.cert);
    await reloader.look(true);
    assert.equal(used, foreign.cert);
  });

  it('are replaced if neither the old nor the new one names the node', async () => {
    write(issue(authority, 'n2'));
    await start(NEVER_MS);
    assert.match(logged('tls-certificates')[0]!.message, /doesn't name n1.*They refuse to connect/);
    const next = issue(authority, 'n3');
    write(next);
    await reloader.look(true);
    assert.equal(used, next.cert);
  });

  it('are announced before they expire', async (t) => {
    await start(NEVER_MS);
    assert.deepEqual(logged('tls-expiry'), []);
    // The certificates of these tests have one of their two days left.
    const laterMs = Date.now() + 0.6 * DAY_MS;
    t.mock.method(Date, 'now', () => laterMs);
    await reloader.look(false);
    assert.match(logged('tls-expiry')[0]!.message, /expires in \d days/);
  });
});
