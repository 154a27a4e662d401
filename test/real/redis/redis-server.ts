import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '../../until.ts';
import { RawLink } from '../raw-link.ts';
import type { Words } from './generated-commands.ts';

/** `.ci/run` names a newer server than the system's. */
export const NEWEST_REDIS = process.env['REFERENCE_REDIS'] ?? 'redis-server';

/** A redis-server with its own Unix socket and without persistence. */
export class RedisServer {
  private readonly child: ChildProcess;
  private readonly directory: string;
  private readonly link: RawLink;

  /** Like `start`, for tests that hold for Redis 7.0 and for a current one. */
  static startNewest(more: Readonly<Record<string, string>> = {}): Promise<RedisServer> {
    return RedisServer.start(more, NEWEST_REDIS);
  }

  /** @param more settings of redis.conf */
  static async start(
    more: Readonly<Record<string, string>> = {},
    program = 'redis-server',
  ): Promise<RedisServer> {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-redis-'));
    const path = join(directory, 's');
    const settings = {
      port: '0',
      unixsocket: path,
      databases: '1',
      save: '',
      appendonly: 'no',
      'proto-max-bulk-len': String(2 ** 20),
      ...more,
    };
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
    const child = spawn(program, args, { cwd: directory, stdio: 'ignore' });
    return new RedisServer(child, directory, await connected(child, path));
  }

  private constructor(child: ChildProcess, directory: string, socket: Socket) {
    this.child = child;
    this.directory = directory;
    this.link = new RawLink(socket);
  }

  /** The bytes of each reply, in order. */
  ask(requests: readonly Words[]): Promise<Buffer[]> {
    return this.link.ask(requests);
  }

  /** Another connection. */
  async connect(): Promise<RawLink> {
    return new RawLink(await this.socket());
  }

  socket(): Promise<Socket> {
    return connected(this.child, join(this.directory, 's'));
  }

  async stop(): Promise<void> {
    this.link.close();
    const gone = new Promise((resolve) => this.child.on('exit', resolve));
    this.child.kill('SIGKILL');
    await gone;
    rmSync(this.directory, { recursive: true });
  }
}

const connected = (child: ChildProcess, path: string): Promise<Socket> =>
  until(
    () => {
      assert.equal(child.exitCode ?? child.signalCode, null, 'redis-server has ended');
      return tryConnect(path);
    },
    () => 'redis-server',
  );

function tryConnect(path: string): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.once('connect', () => resolve(socket));
    socket.once('error', () => resolve(null));
  });
}
