import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import { clusterOptions } from '../../../src/cli/commands/cluster.ts';
import { standalonePortOf } from '../../../src/cli/local/local-ports.ts';
import { Relay } from '../../../src/cli/local/relay.ts';
import { commonOptions, resolveSettings } from '../../../src/host/settings/settings.ts';
import { until } from '../../until.ts';
import { freePorts } from '../ports.ts';

/** A client of a relay in front of `serve`. The first `deadChecks` checks name a port that is closed. */
async function clientOf(t: TestContext, serve: (socket: Socket) => void, deadChecks = 0) {
  const port = await freePorts(3);
  const node = createServer({ allowHalfOpen: true }, (socket) =>
    serve(socket.on('error', () => {})),
  );
  await once(node.listen(port + 1, '127.0.0.1'), 'listening');
  let checks = 0;
  const relay = await Relay.listen(port, {
    checkHealth: () => [{ port: port + (checks++ < deadChecks ? 2 : 1), state: 'follower' }],
  });
  t.after(async () => {
    relay.close();
    await once(node.close(), 'close');
  });
  const client = connect(port, '127.0.0.1');
  await once(client, 'connect');
  relay.start();
  return client;
}

const echoAtEnd = (socket: Socket) => {
  const chunks: Buffer[] = [];
  socket
    .on('data', (chunk: Buffer) => chunks.push(chunk))
    .on('end', () => socket.end(Buffer.concat(chunks)));
};

describe('the relay of a local cluster', () => {
  it('delivers a large reply to a client that has ended its side', async (t) => {
    const bytes = Buffer.alloc(4 << 20, 'abcdefg');
    const client = await clientOf(t, echoAtEnd);
    assert.ok((await buffer(client.end(bytes))).equals(bytes));
  });

  it('takes a client to the next node if the chosen one has just died', async (t) => {
    const client = await clientOf(t, echoAtEnd, 2);
    assert.equal(await text(client.end('PING')), 'PING');
  });

  it('ends the connection of a client whose node resets it', async (t) => {
    const client = await clientOf(t, (socket) => socket.on('data', () => socket.resetAndDestroy()));
    client.write('PING');
    assert.equal(await text(client), '');
  });

  it('closes the connection to the node if the client resets its own', async (t) => {
    let isClosed = false;
    const client = await clientOf(t, (socket) =>
      socket.pipe(socket).on('close', () => (isClosed = true)),
    );
    client.write('PING');
    await once(client, 'data');
    client.resetAndDestroy();
    await until(
      () => isClosed,
      () => 'the close',
    );
  });

  it('has the port of Redis only if the user asks for it', () => {
    const specs = [...clusterOptions, ...commonOptions];
    const portWith = (env: Record<string, string>) =>
      standalonePortOf(resolveSettings(specs, specs, new Map(), env));
    assert.equal(portWith({}), 7099);
    assert.equal(portWith({ DKVS_PORT: '6281' }), 6378);
    assert.equal(portWith({ DKVS_STANDALONE_PORT: '6379' }), 6379);
  });
});
