import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { Server, connect as secure } from 'node:tls';
import { CLOSES_PER_PASS, HANDSHAKES_PER_PASS } from '../../../src/base/shares.ts';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';
import { TlsPolicy } from '../../../src/nodejs/tls/policy.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { until } from '../../until.ts';
import { issue, newAuthority } from './certificates.ts';

const host = '127.0.0.1';
const CLIENTS = 3 * CLOSES_PER_PASS;

/** The most by which a count grows in one pass of the event loop, until it has reached CLIENTS. */
async function mostPerPass(count: () => number): Promise<number> {
  let most = 0;
  for (let before = 0; before < CLIENTS; before = count()) {
    await new Promise(setImmediate);
    most = Math.max(most, count() - before);
  }
  return most;
}

for (const [owner, jsStream] of [
  ['node', findJsStream()],
  ['gateway', null],
] as const)
  test(`a ${owner} spreads handshakes and resets that arrive at once over many passes`, {
    skip: slow,
  }, async (t) => {
    const authority = newAuthority();
    const ca = authority.cert;
    const credentials = new Credentials({ ca, ...issue(authority, host) });
    const policy = new TlsPolicy({ mode: 'required', credentials, jsStream });
    const counts = { accepted: 0, closed: 0 };
    const accept = () => {
      counts.accepted++;
      return Object.assign(new Recorder(), { onClose: () => counts.closed++ });
    };
    const network = new NodeNetwork(assert.ifError, new SharedLookup(), policy);
    const listener = network.listen({ host, port: 0 }, accept, assert.ifError);
    t.after(() => listener.close());
    const port = await until(
      async () => listener.address.port || null,
      () => 'the port',
    );
    const sockets = Array.from({ length: CLIENTS }, () => connect(port, host));
    await until(
      async () => counts.accepted === CLIENTS || null,
      () => 'all connections',
    );

    const { mock } = t.mock.method(Server.prototype, 'emit');
    const begun = () =>
      mock.calls.filter((call) => String(call.arguments[0]) === 'connection').length;
    const { secureContext } = credentials;
    const secured = sockets.map((socket) =>
      once(secure({ socket, host, secureContext }), 'session'),
    );
    const handshakes = await mostPerPass(begun);
    await Promise.all(secured);
    for (const socket of sockets) socket.resetAndDestroy();
    const closes = await mostPerPass(() => counts.closed);
    // The first share runs with the events, and the second at the end of their pass.
    assert.ok(handshakes <= 2 * HANDSHAKES_PER_PASS, `${handshakes} handshakes`);
    assert.ok(closes <= 2 * CLOSES_PER_PASS, `${closes} closes`);
  });
