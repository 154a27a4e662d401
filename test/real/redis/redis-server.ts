import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { until } from '../../until.ts';
import { type Words, wordBytes } from './generated-commands.ts';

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

/** A connection for pipelined requests that returns the bytes of each reply. */
export class RawLink {
  private readonly socket: Socket;
  private unread: Buffer = Buffer.alloc(0);
  private replies: Buffer[] = [];
  private wanted = 0;
  private done: (replies: Buffer[]) => void = () => {};

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk) => this.read(chunk));
  }

  ask(requests: readonly Words[]): Promise<Buffer[]> {
    if (requests.length === 0) return Promise.resolve([]);
    this.wanted = requests.length;
    return new Promise((resolve) => {
      this.done = resolve;
      this.socket.write(Buffer.concat(requests.map((words) => encodeRequest(wordBytes(words)))));
    });
  }

  /** What came without a request: messages. */
  takeHeard(): Buffer[] {
    return this.replies.splice(0);
  }

  close(): void {
    this.socket.destroy();
  }

  private read(chunk: Buffer): void {
    this.unread = this.unread.length === 0 ? chunk : Buffer.concat([this.unread, chunk]);
    let at = 0;
    for (;;) {
      const end = replyEnd(this.unread, at);
      if (end < 0) break;
      this.replies.push(this.unread.subarray(at, end));
      at = end;
    }
    this.unread = this.unread.subarray(at);
    if (this.wanted === 0 || this.replies.length < this.wanted) return;
    const replies = this.replies;
    this.replies = [];
    this.wanted = 0;
    this.done(replies);
  }
}

/** The end of the reply that starts at `at`; -1 if it is incomplete. */
export function replyEnd(bytes: Buffer, at: number): number {
  const line = bytes.indexOf('\r\n', at);
  if (line < 0) return -1;
  const type = bytes[at];
  const length = Number(bytes.toString('latin1', at + 1, line));
  let end = line + 2;
  if (type === 0x24 && length >= 0) end += length + 2;
  if (type === 0x2a) for (let i = 0; i < length && end >= 0; i++) end = replyEnd(bytes, end);
  return end > bytes.length ? -1 : end;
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
