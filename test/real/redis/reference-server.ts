import type { Socket } from 'node:net';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { RespReader } from '../../../src/protocol/resp/reply-reader.ts';
import { type PortBlock, reservePorts } from '../ports.ts';
import { RedisServer } from './redis-server.ts';

/** A redis-server in cluster mode, as a reference. */
export class ReferenceServer {
  private readonly server: RedisServer;
  private readonly ports: PortBlock;

  private constructor(server: RedisServer, ports: PortBlock) {
    this.server = server;
    this.ports = ports;
  }

  static async start(): Promise<ReferenceServer> {
    const ports = await reservePorts();
    const settings = { port: `${ports.first}`, bind: '127.0.0.1', 'cluster-enabled': 'yes' };
    return new ReferenceServer(await RedisServer.start(settings), ports);
  }

  async connect(): Promise<RedisConnection> {
    return new RedisConnection(await this.server.socket());
  }

  async close(): Promise<void> {
    await this.server.stop();
    this.ports.release();
  }
}

/** Sends one request at a time and returns the bytes of the reply. */
export class RedisConnection {
  private readonly socket: Socket;
  private reader = new RespReader();
  /** What was received since the last reply to `ask`. */
  heard = '';
  private answered: ((heard: string) => void) | null = null;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk) => this.onData(new Uint8Array(chunk)));
  }

  ask(request: Uint8Array): Promise<string> {
    return new Promise((resolve) => {
      this.answered = resolve;
      this.socket.write(request);
    });
  }

  /** Sends a request without waiting. The replies stay in `heard`. */
  send(request: Uint8Array): void {
    this.answered = null;
    this.socket.write(request);
  }

  close(): void {
    this.socket.destroy();
  }

  private onData(chunk: Uint8Array): void {
    this.heard += byteString(chunk);
    if (this.answered === null) return;
    this.reader.feed(chunk);
    if (this.reader.next() === 'more') return;
    const { heard } = this;
    this.heard = '';
    this.reader = new RespReader();
    this.answered(heard);
  }
}
