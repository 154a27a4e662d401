import { type PortBlock, reservePorts } from '../ports.ts';
import type { RawLink } from '../raw-link.ts';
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

  connect(): Promise<RawLink> {
    return this.server.connect();
  }

  async close(): Promise<void> {
    await this.server.stop();
    this.ports.release();
  }
}
