import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments/arguments.ts';
import type { Environment } from '../../../src/nodejs/settings/environment.ts';
import { resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import { tlsFilesOf, tlsOptions } from '../../../src/nodejs/settings/tls-options.ts';

const read = (flags: readonly string[], env: Environment = {}) => {
  const { flags: parsed } = parseArguments(flags, tlsOptions, '');
  return tlsFilesOf(resolveSettings(tlsOptions, tlsOptions, parsed, env));
};

describe('the settings of TLS', () => {
  it('turn it on with any file, unless --tls says otherwise', () => {
    const files = { ca: 'ca.pem' };
    assert.equal(read([]), null);
    assert.deepEqual(read(['--tls']), { mode: 'required', files: {} });
    assert.deepEqual(read(['--tls-ca', 'ca.pem']), { mode: 'required', files });
    assert.deepEqual(read(['--tls=optional', '--tls-ca=ca.pem']), { mode: 'optional', files });
    assert.equal(read(['--tls=off', '--tls-ca=ca.pem']), null);
    assert.throws(() => read(['--tls=requird']), /must be one of.*not "requird"/);
  });

  it('can come from the environment', () => {
    const env = { DKVS_TLS_CA: 'ca.pem', DKVS_TLS: 'optional' };
    assert.deepEqual(read([], env), { mode: 'optional', files: { ca: 'ca.pem' } });
    assert.equal(read(['--tls=off'], env), null);
    assert.equal(read([], { DKVS_TLS_CA: '' }), null);
  });
});
