import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { runDkvs } from '../cli/run-dkvs.ts';

const folder = mkdtempSync(join(tmpdir(), 'dkvs-misplaced-'));
const [data, config] = [join(folder, 'data'), join(folder, 'config.json')];
after(() => rmSync(folder, { recursive: true }));

const DATA = `"data": ${JSON.stringify(data)}`;
const OWN = {
  serve: `"name": "n1", "cluster": "n1=127.0.0.1:1", ${DATA}`,
  gateway: '"listen": "1"',
  cluster: `"port": 1, ${DATA}`,
};

/** The command, further keys of its file or a variable, and the refusal. */
const CASES: readonly (readonly [keyof typeof OWN, string | Record<string, string>, RegExp])[] = [
  ['gateway', '"tls-client-auth": true', /"tls-client-auth" in .* has no effect.*`listen-ca`/s],
  ['gateway', { DKVS_TLS_CLIENT_AUTH: 'true' }, /DKVS_TLS_CLIENT_AUTH has no effect.*`listen-ca`/s],
  ['gateway', '"database": 2', /"database" in .* has no effect.*URL of your program/s],
  ['gateway', { DKVS_DATABASE: '2' }, /DKVS_DATABASE has no effect/],
  ['gateway', '"connect": "redis://127.0.0.1:1/2"', /no database in --connect/],
  ['gateway', { DKVS_CONNECT: 'redis://127.0.0.1:1/2' }, /no database in --connect/],
  ['gateway', '"connect": "redis://app:hunter2@127.0.0.1:1"', /no login in --connect/],
  ['gateway', '"password-file": "x"', /no login of its own/],
  ['gateway', '"reads": "stale"', /"reads" in .* has no effect on a gateway/],
  ['gateway', '"memory-limit": "1gb"', /"memory-limit" in .* has no effect on a gateway/],
  ['gateway', '"socket-mode": "600"', /--socket-mode needs a Unix socket/],
  ['serve', '"listen-cert": "x"', /"listen-cert" in .* has no effect on a node.*`tls-cert`/s],
  ['serve', { DKVS_LISTEN_CERT: 'x' }, /DKVS_LISTEN_CERT has no effect.*`tls-cert`/s],
  ['serve', '"listen-ca": "x"', /`tls-client-auth`/],
  ['serve', '"password-file": "x"', /"password-file" in .* no effect.*`admin-password-file`/s],
  ['serve', '"connect": "n1:1", "password-file": "x"', /doesn't protect.*--admin-password-file/s],
  ['serve', { DKVS_ADMIN_PASSWORD: '' }, /the empty DKVS_ADMIN_PASSWORD doesn't protect/],
  ['serve', { DKVS_PASSWORD: 'hunter2' }, /DKVS_PASSWORD doesn't protect.*DKVS_ADMIN_PASSWORD/s],
  ['serve', '"timeout": 300', /config set timeout/],
  ['serve', '"admin-user": "ops"', /--admin-user needs --admin-password-file/],
  ['serve', '"sentinel-masters": "cache"', /needs --follower sentinel/],
  ['serve', '"d\\u0061ta": "other"', /"data" is in .* twice/],
  ['serve', '"tls-ca": "a\\u0000b"', /"tls-ca" in .* contains a NUL/],
  ['serve', '"tls-ca": ["a", "b"]', /must be one path/],
  ['cluster', '"tls": true', /"tls" in .* has no effect.*the flag --tls/s],
  ['cluster', '"tls-client-auth": true', /"tls-client-auth" in .* has no effect/],
];

describe('a setting without an effect is refused before the start', () => {
  for (const [command, given, refusal] of CASES) {
    const isInFile = typeof given === 'string';
    it(`dkvs ${command} with ${isInFile ? given : JSON.stringify(given)}`, async () => {
      writeFileSync(config, `{ ${OWN[command]}${isInFile ? `, ${given}` : ''} }`);
      const options = { env: isInFile ? {} : given, expectedCode: 2 };
      const { err } = await runDkvs([command, '--config', config], options);
      assert.match(err, refusal);
      assert.doesNotMatch(err, /hunter2|^\s+at /m);
      assert.equal(existsSync(data), false);
    });
  }
});
