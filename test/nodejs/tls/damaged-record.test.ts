import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';
import { TlsPolicy } from '../../../src/nodejs/tls/policy.ts';
import type { TlsNotice } from '../../../src/nodejs/tls/settings.ts';
import type { Stream } from '../../../src/platform/network.ts';
import { Recorder } from '../../conformance/network.ts';
import { until } from '../host.ts';
import { issue, newAuthority } from './certificates.ts';
import { damagingRelay } from './damaging-relay.ts';

const host = '127.0.0.1';
const authority = newAuthority();
const credentials = new Credentials({ ca: authority.cert, ...issue(authority, host) });

const node = { jsStream: findJsStream(), sharesDialedReads: true };
const gateway = { isGateway: true, sharesDialedReads: true };
const library = {};

const KINDS = {
  'between two nodes': { dialer: node, acceptor: node, isForClients: false },
  'from a client to a node': { dialer: library, acceptor: node, isForClients: true },
  'from a gateway to a node': { dialer: gateway, acceptor: node, isForClients: true },
  'from a client to a gateway': { dialer: library, acceptor: gateway, isForClients: false },
};

for (const [name, kind] of Object.entries(KINDS)) {
  for (const side of ['dialer', 'acceptor'] as const) {
    test(`a damaged record closes a connection ${name} at its ${side}, with one notice`, async (t) => {
      const notices: TlsNotice[] = [];
      const networkOf = (options: object) => {
        const onNotice = (notice: TlsNotice) => notices.push(notice);
        const policy = new TlsPolicy({ mode: 'required', credentials, onNotice, ...options });
        return new NodeNetwork(assert.ifError, new SharedLookup(), policy);
      };
      const ends = { dialer: new Recorder(), acceptor: new Recorder() };
      const accept = (stream: Stream) => Object.assign(ends.acceptor, { stream });
      let isListening = false;
      const listening = () => (isListening = true);
      const server = networkOf(kind.acceptor);
      const listener = server.listen({ host, port: 0 }, accept, listening, kind.isForClients);
      t.after(() => listener.close());
      await until(() => isListening, 'the listener');
      const relay = await damagingRelay(listener.address.port);
      t.after(relay.close);
      const dialed = networkOf(kind.dialer).connect({ host, port: relay.port }, ends.dialer);
      t.after(() => [dialed, ends.acceptor.stream].map((stream) => stream?.destroy()));
      dialed.write(bytesOf('PING'));
      await until(() => ends.acceptor.chunks.length > 0, 'the request');
      ends.acceptor.stream.write(bytesOf('PONG'));
      await until(() => ends.dialer.chunks.length > 0, 'the reply');

      void relay.damage(side);
      await until(() => ends[side].closed.length > 0, 'the close');
      assert.deepEqual(ends[side].closed, ['reset']);
      assert.deepEqual(
        notices.map((notice) => notice.kind),
        ['broken'],
      );
      assert.match(notices[0]!.detail, /decryption failed|bad record mac/);
    });
  }
}
