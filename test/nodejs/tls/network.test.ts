import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  type AddressInfo,
  createServer as createTcpServer,
  connect as dialTcp,
  type Socket,
} from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { createServer as createTlsServer, connect as dialTls, type SecureVersion } from 'node:tls';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import type { TlsPolicyOptions } from '../../../src/nodejs/tls/acceptor.ts';
import { GATEWAY_PROTOCOL } from '../../../src/nodejs/tls/bridge.ts';
import { Credentials } from '../../../src/nodejs/tls/credentials.ts';
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';
import { TlsPolicy } from '../../../src/nodejs/tls/policy.ts';
import type { TlsIdentity, TlsNotice } from '../../../src/nodejs/tls/settings.ts';
import type { Address, Listener, TlsErrorCode } from '../../../src/platform/network.ts';
import { PING } from '../../../src/protocol/peer/frame-encoder.ts';
import { slow } from '../../amount.ts';
import { networkConformance, Recorder } from '../../conformance/network.ts';
import { pass, until } from '../host.ts';
import { tap } from '../network/tap.ts';
import { expired, issue, newAuthority } from './certificates.ts';

const HOST = '127.0.0.1';
const authority = newAuthority();
const ca = authority.cert;
const node: TlsIdentity = { ca, ...issue(authority, HOST, 'localhost') };
const jsStream = findJsStream();
const fail = (error: Error) => assert.fail(error);

type Options = Partial<TlsPolicyOptions> & { readonly identity?: TlsIdentity };

function network({ identity = node, mode = 'required', ...more }: Options = {}): NodeNetwork {
  const policy = new TlsPolicy({
    mode,
    credentials: new Credentials(identity),
    jsStream,
    sharesDialedReads: true,
    ...more,
  });
  return new NodeNetwork(fail, new SharedLookup(), policy);
}

const plain = new NodeNetwork(fail);
// TCP has no broadcasts, so the kernel reports ENETUNREACH.
const unreachable = { host: '255.255.255.255', port: 9 };

const pairs = {
  'TLS between nodes': { server: network(), client: network(), tap },
  'TLS from the library to a gateway': {
    server: network({ jsStream: null }),
    client: network({ jsStream: null, sharesDialedReads: false }),
    tap: null,
  },
  'a plain client of an optional server': {
    server: network({ mode: 'optional' }),
    client: plain,
    tap,
  },
};
for (const [name, pair] of Object.entries(pairs))
  networkConformance(name, { ...pair, serverHost: HOST, unreachable, until, pass });

/** A server that answers everything with `hello`. */
async function greeter(server: NodeNetwork): Promise<Listener> {
  let isListening = false;
  const accept = (stream: Parameters<Parameters<NodeNetwork['listen']>[1]>[0]) => {
    const recorder = new Recorder();
    recorder.onBytes = () => stream.write(Buffer.from('hello'));
    recorder.onEnd = () => stream.end();
    return recorder;
  };
  const listener = server.listen({ host: HOST, port: 0 }, accept, () => {
    isListening = true;
  });
  await until(() => isListening, 'listening');
  return listener;
}

/** What a client gets: the bytes, or why there was no connection. */
async function outcome(client: NodeNetwork, address: Address): Promise<string> {
  const recorder = new Recorder();
  let errorCode: TlsErrorCode | null = null;
  const closed = recorder.onClose.bind(recorder);
  recorder.onClose = (reason, isNameUnknown, tlsErrorCode = null) => {
    errorCode = tlsErrorCode;
    closed(reason, isNameUnknown);
  };
  recorder.stream = client.connect(address, recorder);
  recorder.stream.write(Buffer.from('*1\r\n$4\r\nPING\r\n'));
  await until(() => recorder.chunks.length + recorder.closed.length > 0, 'an answer');
  recorder.stream.destroy();
  return errorCode ?? (recorder.text || recorder.closed[0]!);
}

describe('TLS: bridges', () => {
  const program = () => network({ jsStream: null });
  const gateway = () => network({ jsStream: null, isGateway: true });

  /** Answers whether the connection can carry heartbeats. */
  async function answering(t: TestContext, server: NodeNetwork, isForClients: boolean) {
    const accept = (stream: Recorder['stream']) => {
      const recorder = new Recorder();
      recorder.onBytes = () => stream.write(Buffer.from(`${!stream.lacksHeartbeats}`));
      recorder.onEnd = () => stream.end();
      return recorder;
    };
    const listener = server.listen({ host: HOST, port: 0 }, accept, assert.ifError, isForClients);
    t.after(() => listener.close());
    await until(() => listener.address.port > 0, 'listening');
    return listener.address;
  }

  it('gives one to a gateway, but never to a program', async (t) => {
    const address = await answering(t, network(), true);
    assert.equal(await outcome(gateway(), address), 'true');
    assert.equal(await outcome(program(), address), 'false');
    assert.equal(await outcome(program(), address), 'false');
  });

  it("gives one to every connection at the members' port", async (t) => {
    assert.equal(await outcome(program(), await answering(t, network(), false)), 'true');
  });

  it('reports no lack if a gateway would get none either', async (t) => {
    const withoutClass = await answering(t, network({ jsStream: null }), true);
    assert.equal(await outcome(program(), withoutClass), 'true');
    const optional = await answering(t, network({ mode: 'optional' }), true);
    assert.equal(await outcome(plain, optional), 'true');
  });

  for (const mode of ['required', 'optional'] as const)
    it(`passes a proxy that refuses the gateway's protocol, with TLS ${mode}`, async (t) => {
      let dials = 0;
      const proxy = createTlsServer({ ...(node as object), ALPNProtocols: ['h2'] }, (socket) =>
        socket.on('error', () => {}).once('data', () => socket.end('hello')),
      ).on('connection', () => dials++);
      t.after(() => proxy.close());
      await once(proxy.listen(0, HOST), 'listening');
      const address = { host: HOST, port: (proxy.address() as AddressInfo).port };
      const notices: unknown[] = [];
      const onNotice = (notice: unknown) => notices.push(notice);
      const client = network({ jsStream: null, isGateway: true, mode, onNotice });
      assert.deepEqual([await outcome(client, address), dials], ['hello', 3]);
      assert.deepEqual(notices, []);
    });

  for (const how of ['end', 'resetAndDestroy'] as const)
    it(`leaves out its name after two handshakes that ${how} has ended`, async (t) => {
      const named: boolean[] = [];
      const server = createTcpServer((socket) =>
        socket
          .on('error', () => {})
          .once('data', (hello) => {
            named.push(hello.includes(GATEWAY_PROTOCOL));
            socket[how]();
          }),
      );
      t.after(() => server.close());
      await once(server.listen(0, HOST), 'listening');
      const address = { host: HOST, port: (server.address() as AddressInfo).port };
      const recorder = new Recorder();
      // As a trunk does.
      recorder.onEnd = () => recorder.stream.destroy();
      recorder.stream = gateway().connect(address, recorder);
      await until(() => recorder.closed.length > 0, 'the close');
      assert.deepEqual(named, [true, true, false]);
    });
});

describe('TLS: connections', () => {
  it('says why one failed', { skip: slow }, async () => {
    const foreign = newAuthority('foreign');
    const rows: [string, NodeNetwork, NodeNetwork][] = [
      ['hello', network(), network({ identity: { ca } })],
      ['not-tls', plain, network()],
      ['not-tls', plain, network({ jsStream: null })],
      ['-ERR this port only accepts connections with TLS\r\n', network(), plain],
      ['unknown-authority', network(), network({ identity: { ca: foreign.cert } })],
      ['wrong-host', network({ identity: { ca, ...issue(authority, 'n2') } }), network()],
      ['expired', network({ identity: { ca, ...expired(authority, HOST) } }), network()],
    ];
    for (const [expected, server, client] of rows) {
      const listener = await greeter(server);
      assert.equal(await outcome(client, listener.address), expected);
      listener.close();
    }
  });

  it('asks clients for a certificate', async () => {
    const listener = await greeter(network({ needsClientCertificate: true }));
    const foreign = issue(newAuthority('foreign'));
    const needed = '-ERR this node only accepts clients with a certificate from its authority\r\n';
    const ask = (identity: TlsIdentity) => outcome(network({ identity }), listener.address);
    assert.equal(await ask({ ca, ...issue(authority) }), 'hello');
    assert.equal(await ask({ ca }), needed);
    assert.equal(await ask({ ca, ...foreign }), needed);
    listener.close();
  });

  /** Connects again and again, each time with the newest session of the same client.
   *  @returns the replies, and whether the server has resumed a session */
  async function resuming(port: number, identity: TlsIdentity, maxVersion: SecureVersion) {
    let session: Buffer | undefined;
    const replies: string[] = [];
    let isReused = false;
    for (let time = 0; time < 3; time++) {
      const socket = dialTls({ ...(identity as object), host: HOST, port, maxVersion, session });
      socket.on('session', (newest) => {
        session = newest;
      });
      socket.write('*1\r\n$4\r\nPING\r\n');
      const [reply] = await once(socket, 'data');
      replies.push(String(reply));
      isReused ||= socket.isSessionReused();
      // The session of TLS 1.3 arrives after the handshake, but before the reply.
      socket.destroy();
    }
    return { replies, isReused };
  }

  it('asks for the certificate again when a client resumes its session', {
    skip: slow,
  }, async (t) => {
    const strict = await greeter(network({ needsClientCertificate: true }));
    t.after(() => strict.close());
    const open = await greeter(network());
    t.after(() => open.close());
    const needed = '-ERR this node only accepts clients with a certificate from its authority\r\n';
    const foreign = { ca, ...issue(newAuthority('foreign')) };
    const member = { ca, ...issue(authority) };
    for (const version of ['TLSv1.3', 'TLSv1.2'] as const) {
      const { port } = strict.address;
      for (const [identity, reply] of [
        [{ ca }, needed],
        [foreign, needed],
        [member, 'hello'],
      ] as const) {
        const { replies } = await resuming(port, identity, version);
        assert.deepEqual(replies, [reply, reply, reply]);
      }
      // Where no certificate is needed, sessions save time.
      const { replies, isReused } = await resuming(open.address.port, { ca }, version);
      assert.deepEqual(replies, ['hello', 'hello', 'hello']);
      assert.ok(isReused);
    }
  });

  it('while optional, connects in spite of a wrong certificate, and reports it', async () => {
    const notices: TlsNotice[] = [];
    const onNotice = (notice: TlsNotice) => notices.push(notice);
    const old = { ca, ...expired(authority, HOST) };
    const listener = await greeter(network({ mode: 'optional', identity: old }));
    const client = network({ mode: 'optional', onNotice });
    assert.equal(await outcome(client, listener.address), 'hello');
    const [notice] = notices;
    assert.ok(notice?.kind === 'dialed' && notice.isPlain && notice.errorCode === 'expired');
    listener.close();
  });

  it('uses new certificates for later connections, and keeps the old ones if those are broken', async () => {
    const credentials = new Credentials({ ca, ...expired(authority, HOST) });
    const server = new TlsPolicy({ mode: 'required', credentials });
    const listener = await greeter(new NodeNetwork(fail, new SharedLookup(), server));
    assert.equal(await outcome(network(), listener.address), 'expired');
    credentials.replace(node);
    assert.equal(await outcome(network(), listener.address), 'hello');
    const mixed = { ca, cert: node.cert!, key: issue(authority, HOST).key };
    assert.throws(() => credentials.replace(mixed), /key doesn't belong to the certificate/);
    assert.throws(() => credentials.replace({ ...node, ca: 'nothing' }), /no certificate/);
    assert.equal(await outcome(network(), listener.address), 'hello');
    listener.close();
  });

  /** Connects without TLS, and returns both ends. */
  async function rawPair(
    acceptor: NodeNetwork = network(),
  ): Promise<{ client: Socket; server: Recorder; listener: Listener }> {
    const server = new Recorder();
    let isListening = false;
    const accept = (stream: Recorder['stream']) => {
      server.stream = stream;
      return server;
    };
    const listener = acceptor.listen({ host: HOST, port: 0 }, accept, () => {
      isListening = true;
    });
    await until(() => isListening, 'listening');
    const client = dialTcp(listener.address.port, HOST).on('error', () => {});
    await until(() => server.stream !== undefined, 'a connection');
    return { client, server, listener };
  }

  it('never takes a frame of a member for a handshake', async () => {
    // A frame begins with its checksum, which can be any four bytes.
    for (const checksum of ['16030100', '16030301']) {
      const { client, server, listener } = await rawPair(network({ mode: 'optional' }));
      const frame = Buffer.from(PING);
      frame.write(checksum, 'hex');
      // In pieces, as slow networks deliver it.
      client.setNoDelay();
      for (const piece of [frame.subarray(0, 1), frame.subarray(1, 6), frame.subarray(6)]) {
        client.write(piece);
        await pass(5);
      }
      await until(() => server.bytes.length === frame.length, 'the frame');
      assert.deepEqual(server.bytes, new Uint8Array(frame));
      client.destroy();
      server.stream.destroy();
      listener.close();
    }
  });

  it('can give up a silent connection', async () => {
    const { client, server, listener } = await rawPair();
    server.stream.write(Buffer.from('early'));
    server.stream.destroy();
    await until(() => server.closed.length > 0 && client.destroyed, 'the end');
    assert.deepEqual(server.closed, ['reset']);
    listener.close();
  });

  it('notices that the other side has hung up during the handshake', async () => {
    const { client, server, listener } = await rawPair();
    // The header of a record, and the beginning of the handshake in it.
    client.end(Buffer.from('16030102000100', 'hex'));
    await until(() => server.closed.length > 0, 'the end');
    assert.deepEqual(server.closed, ['reset']);
    listener.close();
  });
});
