import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, it } from 'node:test';
import { connect as connectLowLevel } from '../../src/api/client.ts';
import { connect, type Database } from '../../src/api/index.ts';
import { refuses, type Untyped } from '../client/careless/untyped.ts';

const TLS_HANDSHAKE = '\x16';

/** The first bytes that a client sends. @param env its variables; `@` in them stands for the address */
async function firstBytes(open: (address: string) => Database, env: Record<string, string> = {}) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const [name, value] of Object.entries(env)) process.env[name] = value.replace('@', address);
  try {
    await using db = open(address);
    db.get('a').catch(() => {});
    const [socket] = await once(server, 'connection');
    const [chunk] = await once(socket, 'data');
    socket.destroy();
    return (chunk as Buffer).toString('latin1');
  } finally {
    for (const name of Object.keys(env)) delete process.env[name];
    server.close();
  }
}

const NOT_GIVEN: Untyped = {
  tls: undefined,
  user: undefined,
  password: undefined,
  database: undefined,
};

describe('connect', () => {
  it('keeps TLS on, wherever it was asked for', async () => {
    const env = { DKVS_CONNECT: '@', DKVS_PASSWORD: 'secret', DKVS_TLS: 'true' };
    for (const bytes of [
      await firstBytes((at) => connect(`dkvss://app:secret@${at}`, NOT_GIVEN)),
      await firstBytes(() => connect(NOT_GIVEN), env),
      await firstBytes(() => connect(null as Untyped), env),
    ])
      assert.equal(bytes[0], TLS_HANDSHAKE);
  });

  it("keeps a URL's login and database if the options are undefined", async () => {
    const bytes = await firstBytes((at) => connect(`dkvs://app:secret@${at}/2`, NOT_GIVEN));
    assert.match(bytes, /app.*secret.*SELECT\r\n\$1\r\n2/s);
  });

  it('refuses what would drop TLS, a login or the database', async () => {
    const at = '127.0.0.1:1';
    const rows: [Untyped, Untyped, RegExp][] = [
      [`dkvss://${at}`, { tls: false }, /tls is false/],
      [`rediss://${at}`, { tls: false }, /tls is false/],
      [`dkvss://${at}`, { tls: '' }, /tls must be/],
      [`dkvs://${at}`, { ssl: true }, /no option ssl\. Use tls/],
      [at, { socket: { tls: true } }, /Use tls/],
      [at, { username: 'app', password: 'secret' }, /Use user/],
      [at, { tls: { servername: 'db' } }, /no option servername/],
      [at, { tls: { mode: 'off' } }, /mode/],
      [at, { database: 'shop' }, /database must be/],
      [`${at},dkvss://${at}`, {}, /URL must be/],
      [`dkvs://${at},dkvss://${at}`, {}, /URL must be/],
      [[at, `dkvss://${at}`], {}, /not a node/],
      [[{ host: '127.0.0.1', port: 1, tls: true }], {}, /no option tls/],
    ];
    for (const [where, options, message] of rows)
      await refuses(() => connect(where, options), message);
    await refuses(() => connectLowLevel([at], { ssl: true } as Untyped), /Use tls/);
    const env = { DKVS_CONNECT: '@', DKVS_TLS: '1' };
    await refuses(() => firstBytes(() => connect({ tls: false }), env), /DKVS_TLS asks/);
    const withFile = { DKVS_CONNECT: '@', DKVS_PASSWORD_FILE: 'file' };
    await refuses(() => firstBytes(() => connect(), withFile), /DKVS_PASSWORD_FILE/);
  });
});
