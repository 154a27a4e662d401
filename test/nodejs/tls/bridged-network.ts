import assert from 'node:assert/strict';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';
import { TlsPolicy } from '../../../src/nodejs/tls/policy.ts';
import { issue, newAuthority } from './certificates.ts';

export const HOST = '127.0.0.1';
const authority = newAuthority();
export const ca: string = authority.cert;

/** The network of a node that requires TLS. */
export function bridgedNetwork(): NodeNetwork {
  const credentials = new Credentials({ ca, ...issue(authority, HOST) });
  const jsStream = findJsStream();
  const policy = new TlsPolicy({
    mode: 'required',
    credentials,
    jsStream,
    sharesDialedReads: true,
  });
  return new NodeNetwork(assert.ifError, new SharedLookup(), policy);
}
