import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { test } from 'node:test';
import { nodeId } from '../../src/base/log/ids.ts';
import { listenFailure, portRemedy, portUserIn } from '../../src/server/listen-error.ts';
import { missingFile } from '../tools.ts';

const n1 = { id: nodeId(1), name: 'n1', host: '127.0.0.1', port: 7001, peerPort: 17_001 };

test('the socket table tells a listener from an outgoing connection', () => {
  const table = [
    '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid',
    '   0: 0100007F:1B59 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0',
    '   1: 0100007F:4269 0100007F:1B59 01 00000000:00000000 00:00000000 00000000     0',
    '  12: 00000000000000000000000001000000:1B5A 00000000000000000000000000000000:0000 0A 00',
  ].join('\n');
  assert.equal(portUserIn(table, 7001), 'listener');
  assert.equal(portUserIn(table, 7002), 'listener');
  assert.equal(portUserIn(table, 17_001), 'connection');
  assert.equal(portUserIn(table, 7003), 'unknown');
  assert.equal(portUserIn('', 7001), 'unknown');
});

test('an error about a port in use names its user and a remedy', {
  skip: missingFile('/proc/net/tcp'),
}, async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  const local = socket.localPort!;

  const failure = (audience: 'clients' | 'members', taken: number) =>
    listenFailure(n1, audience, { host: '127.0.0.1', port: taken }, 'EADDRINUSE');
  const listener = failure('clients', port);
  assert.equal(
    listener.message,
    `n1 can't listen for clients at 127.0.0.1:${port}: the port is in use`,
  );
  assert.match(listener.remedy, /^Another process listens on port/);
  const connection = failure('members', local);
  assert.equal(
    connection.message,
    `n1 can't listen for other members at 127.0.0.1:${local}: an outgoing connection uses the port`,
  );
  assert.match(connection.remedy, new RegExp(`ip_local_reserved_ports=${local}`));
  assert.match(connection.remedy, /n1=127\.0\.0\.1:7001@PEERPORT in --cluster/);
  socket.destroy();
  server.close();
});

test('names both possible causes if the user of a port is unknown', () => {
  const remedy = portRemedy(n1, 'members', 17_001, 'unknown');
  assert.match(
    remedy,
    /Another process listens .* outgoing connection .*reserved_ports.*@PEERPORT/,
  );
});
