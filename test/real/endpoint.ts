import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import type { ClusterNode, Cluster as IoredisCluster } from 'ioredis';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import type { Login, Profile } from './profile.ts';

const host = '127.0.0.1';

/** The port of a node or gateway, with the TLS and the login that a Redis client needs there. */
export class Endpoint {
  readonly port: number;
  readonly authority: Profile['authority'];
  readonly login: Login | null;

  constructor(port: number, authority: Profile['authority'] = null, login: Login | null = null) {
    this.port = port;
    this.authority = authority;
    this.login = login;
  }

  /** It can't name the authority of a node. */
  get url(): URL {
    const url = new URL(`${this.authority === null ? 'redis' : 'rediss'}://${host}:${this.port}`);
    return Object.assign(url, this.login);
  }

  /** For `new Redis`. */
  get ioredis() {
    const { authority, login, port } = this;
    return { host, port, ...login, ...(authority && { tls: { ca: authority.pem } }) };
  }

  /** For `createClient`. */
  get nodeRedis() {
    const { authority, login, port } = this;
    const socket = authority
      ? { host, port, tls: true as const, ca: authority.pem }
      : { host, port };
    return { socket, ...login };
  }

  /** The flags of redis-cli. */
  get redisCli(): readonly string[] {
    const { login } = this;
    const user = login && ['--user', login.username, '--pass', login.password, '--no-auth-warning'];
    return [...this.redisTool, ...(user ?? [])];
  }

  get redisBenchmark(): readonly string[] {
    const { login } = this;
    return [...this.redisTool, ...(login ? ['--user', login.username, '-a', login.password] : [])];
  }

  private get redisTool(): readonly string[] {
    const { authority, port } = this;
    return ['-p', `${port}`, ...(authority ? ['--tls', '--cacert', authority.file] : [])];
  }

  /** Opens a connection that hasn't logged in. */
  open(): Socket {
    const { authority, port } = this;
    return authority ? connectTls({ host, port, ca: authority.pem }) : connect(port, host);
  }

  /** Opens a connection, and logs in. Nothing is left to read. */
  async dial(): Promise<Socket> {
    const socket = this.open();
    await once(socket, this.authority ? 'secureConnect' : 'connect');
    if (this.login === null) return socket;
    socket.write(encodeRequest(['AUTH', this.login.username, this.login.password]));
    await once(socket, 'readable');
    const reply = `${socket.read()}`;
    if (reply !== '+OK\r\n') socket.destroy();
    assert.equal(reply, '+OK\r\n', 'the reply to AUTH');
    // The stream forgets its listener for `readable` only after this turn.
    await setImmediate();
    return socket;
  }
}

type IoredisClusterOptions = NonNullable<ConstructorParameters<typeof IoredisCluster<'legacy'>>[1]>;

/** The arguments of ioredis's `Cluster` for these nodes. */
export function forIoredisCluster(
  nodes: readonly Endpoint[],
  options: IoredisClusterOptions = {},
): [ClusterNode[], IoredisClusterOptions] {
  const { host: _host, port: _port, ...access } = nodes[0]!.ioredis;
  const all = { ...options, redisOptions: { ...access, ...options.redisOptions } };
  return [nodes.map(({ port }) => ({ host, port })), all];
}

/** For node-redis's `createCluster`. */
export function forNodeRedisCluster(nodes: readonly Endpoint[]) {
  const { authority, login } = nodes[0]!;
  return {
    rootNodes: nodes.map(({ port }) => ({ socket: { host, port } })),
    defaults: { ...login, ...(authority && { socket: { tls: true as const, ca: authority.pem } }) },
  };
}
