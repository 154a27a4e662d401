import assert from 'node:assert/strict';
import { SharedLookup } from '../../../src/host/lookup.ts';
import { NodeNetwork } from '../../../src/host/network.ts';
import { Credentials } from '../../../src/host/tls/credentials.ts';
import { findJsStream } from '../../../src/host/tls/js-stream.ts';
import { TlsPolicy } from '../../../src/host/tls/policy.ts';
import { issue, newAuthority } from './certificates.ts';

export const HOST = '127.0.0.1';
const authority = newAuthority();
export const ca: string = authority.cert;

/** The network of a node that requires TLS. */
export function bridgedNetwork(): NodeNetwork {
  const credentials = new Credentials({ ca, ...issue(authority, HOST) });
  const jsStream = findJsStream();
  const policy = new TlsPolicy({ mode: 'required', credentials, jsStream, sharesReads: true });
  return new NodeNetwork(assert.ifError, new SharedLookup(), policy);
}
