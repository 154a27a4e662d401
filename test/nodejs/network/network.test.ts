import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { SharedLookup } from '../../../src/nodejs/network/lookup.ts';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { slow } from '../../amount.ts';
import { networkConformance, Recorder } from '../../conformance/network.ts';
import { missingStrace } from '../../real/strace/strace.ts';
import { Stopwatch } from '../../stopwatch.ts';
import { missingAddress } from '../../tools.ts';
import { pass, until } from '../host.ts';
import { tap } from './tap.ts';

const fail = (error: Error) => assert.fail(error);

networkConformance('node', {
  server: new NodeNetwork(fail),
  client: new NodeNetwork(fail),
  serverHost: '127.0.0.1',
  // TCP has no broadcasts, so the kernel reports ENETUNREACH.
  unreachable: { host: '255.255.255.255', port: 9 },
  until,
  pass,
  tap,
});

const missingIpv6 = await missingAddress('::1');
const missingSecond = await missingAddress('127.0.0.2');

describe('node: sockets', () => {
  it('reports the input and the end of a new connection before later input of an old one', {
    skip: slow,
  }, async () => {
    const events: string[] = [];
    let listening = false;
    const listener = new NodeNetwork(fail).listen(
      { host: '127.0.0.1', port: 0 },
      (stream) => ({
        onOpen() {},
        onBytes: (bytes) => events.push(Buffer.from(bytes).toString()),
        onEnd() {
          events.push('end');
          stream.end();
        },
        onDrain() {},
        onClose: () => events.push('closed'),
      }),
      () => {
        listening = true;
      },
    );
    await until(() => listening, 'the listener');
    const { port } = listener.address;
    const old = connect(port, '127.0.0.1').setNoDelay();
    old.write('hello');
    await until(() => events.length === 1, 'the first bytes');
    await pass(5);
    // This process accepts nothing while the script runs.
    const script = `const s = net.connect(${port}, '127.0.0.1').end('first', () => s.destroy())`;
    spawnSync(process.execPath, ['-e', script]);
    old.end('second');
    await until(() => events.filter((event) => event === 'closed').length === 2, 'both closes');
    listener.close();
    assert.deepEqual(events.slice(0, 4), ['hello', 'first', 'end', 'second']);
  });

  it('joins what is written in one turn', async () => {
    const network = new NodeNetwork(fail);
    const server = new Recorder();
    let listening = false;
    const listener = network.listen(
      { host: '127.0.0.1', port: 0 },
      (stream) => {
        server.stream = stream;
        return server;
      },
      () => {
        listening = true;
      },
    );
    await until(() => listening, 'listening');
    const client = new Recorder();
    client.stream = network.connect(listener.address, client);
    await until(() => client.opened === 1 && server.stream !== undefined, 'a connection');
    for (let i = 0; i < 100; i++) client.stream.write(new Uint8Array(100).fill(i));
    assert.equal(client.stream.bufferedBytes, 10_000);
    await until(() => server.chunks.length > 0, 'the bytes');
    assert.equal(server.chunks[0]?.length, 10_000);
    // `flush` sends before the end of the turn.
    client.stream.write(new Uint8Array(100));
    assert.equal(client.stream.bufferedBytes, 100);
    client.stream.flush();
    assert.equal(client.stream.bufferedBytes, 0);
    await until(() => server.chunks.length > 1, 'what was flushed');
    client.stream.end();
    server.stream.end();
    await until(() => client.closed.length + server.closed.length === 2, 'the end');
    listener.close();
  });

  it('closes a connection that is destroyed just after its end', async () => {
    const network = new NodeNetwork(fail);
    const open = () => process.getActiveResourcesInfo().filter((one) => one === 'TCPSocketWrap');
    const before = open().length;
    const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
    await until(() => server.listening, 'listening');
    const client = new Recorder();
    const { port } = server.address() as AddressInfo;
    client.stream = network.connect({ host: '127.0.0.1', port }, client);
    await until(() => client.opened === 1, 'a connection');
    client.stream.end();
    client.stream.destroy();
    await until(() => open().length === before, 'the end of both sockets');
    server.close();
  });

  it('gives up on a host that does not answer', { skip: slow }, async () => {
    // A suspended process accepts no connection. When its backlog is full, the kernel stops answering.
    const script = `const server = require('net').createServer();
      server.listen({ port: 0, host: '127.0.0.1', backlog: 1 },
        () => console.log(server.address().port))`;
    const child = spawn(process.execPath, ['-e', script]);
    try {
      const port = await new Promise<number>((resolve) => {
        child.stdout.once('data', (line) => resolve(Number(line)));
      });
      child.kill('SIGSTOP');
      const clients = Array.from({ length: 4 }, () => new Recorder());
      const startMs = performance.now();
      const watch = new Stopwatch();
      for (const client of clients) {
        client.stream = new NodeNetwork(fail).connect({ host: '127.0.0.1', port }, client);
      }
      const silent = () => clients.filter((client) => client.closed.length > 0);
      await until(() => silent().length >= 2, 'giving up');
      assert.ok(performance.now() - startMs >= 490);
      watch.stopWithin(1500);
      for (const client of silent()) assert.deepEqual(client.closed, ['unreachable']);
      // Connections in the backlog are open until the process is killed; then the kernel resets them.
      const standing = clients.filter((client) => client.opened > 0);
      assert.ok(standing.length > 0);
      child.kill('SIGKILL');
      await until(() => standing.every((client) => client.closed.length > 0), 'the resets');
      for (const client of standing) assert.deepEqual(client.closed, ['reset']);
    } finally {
      child.kill('SIGKILL');
    }
  });

  it('tells an unknown host name from a stopped process', async () => {
    const client = new Recorder();
    const unknown = Object.assign(new Error('no such name'), { code: 'ENOTFOUND' });
    const lookup = new SharedLookup((_name, _options, done) => setImmediate(done, unknown, []));
    new NodeNetwork(fail, lookup).connect({ host: 'no-such-host.invalid', port: 9 }, client);
    await until(() => client.closed.length > 0, 'an answer');
    assert.deepEqual([client.closed, client.isNameUnknown], [['unreachable'], true]);
  });

  it('asks after two minutes of silence whether the other host is still there', {
    skip: slow || missingStrace(),
  }, () => {
    const script = fileURLToPath(new URL('./silent-connection.js', import.meta.url));
    const strace = ['-f', '-qq', '-e', 'trace=setsockopt', process.execPath, script];
    const { stderr } = spawnSync('strace', strace, { encoding: 'utf8' });
    const seconds = [...stderr.matchAll(/TCP_KEEPIDLE, \[(\d+)\], 4\) += 0/g)].map(([, s]) => s);
    assert.deepEqual(seconds, ['120', '120'], 'both ends of the connection');
  });

  /** Listens at `name`. @returns the hosts at which it can be reached, or the error */
  async function answering(hosts: readonly string[], port = 0): Promise<string[]> {
    const family = (address: string) => (address.includes(':') ? 6 : 4);
    const found = hosts.map((address) => ({ address, family: family(address) }));
    const network = new NodeNetwork(
      fail,
      new SharedLookup((_name, _options, done) => done(null, found)),
    );
    let outcome: string | null | undefined;
    const accepted: Recorder[] = [];
    const listener = network.listen(
      { host: 'name', port },
      (stream) => {
        const recorder = new Recorder();
        recorder.stream = stream;
        accepted.push(recorder);
        return recorder;
      },
      (error) => {
        outcome = error;
      },
    );
    await until(() => outcome !== undefined, 'an outcome');
    const opened: string[] = [];
    for (const host of ['127.0.0.1', '127.0.0.2', '::1']) {
      const client = new Recorder();
      client.stream = network.connect({ host, port: listener.address.port }, client);
      await until(() => client.opened + client.closed.length > 0, 'an answer');
      if (client.opened > 0) opened.push(host);
      client.stream.destroy();
    }
    listener.close();
    return typeof outcome === 'string' ? [outcome, ...opened] : opened;
  }

  it('listens at every address of a name, but for those that this host does not have', {
    skip: missingSecond,
  }, async () => {
    assert.deepEqual(await answering(['127.0.0.1', '127.0.0.2', '127.0.0.1']), [
      '127.0.0.1',
      '127.0.0.2',
    ]);
    assert.deepEqual(await answering(['192.0.2.1', '127.0.0.2']), ['127.0.0.2']);
  });

  it('listens with IPv4 and IPv6 if a name has both', { skip: missingIpv6 }, async () => {
    assert.deepEqual(await answering(['127.0.0.1', '::1']), ['127.0.0.1', '::1']);
  });

  it('listens nowhere when it may not listen everywhere', { skip: missingSecond }, async () => {
    assert.deepEqual(await answering(['192.0.2.1'], 9), ['EADDRNOTAVAIL']);
    const other = createServer((socket) => socket.on('error', () => {}));
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.2', resolve));
    const { port } = other.address() as AddressInfo;
    assert.deepEqual(await answering(['127.0.0.1', '127.0.0.2'], port), [
      'EADDRINUSE',
      '127.0.0.2',
    ]);
    other.close();
  });
});
