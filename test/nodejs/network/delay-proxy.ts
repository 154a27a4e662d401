import { connect, createServer, type Server, type Socket } from 'node:net';

/** Stands for a long way to a port of this machine: bytes arrive later, in both directions. */
export class DelayProxy {
  /** Where it listens, at 127.0.0.1. */
  readonly port: number;
  private readonly server: Server;
  private readonly sockets: Set<Socket>;

  private constructor(server: Server, sockets: Set<Socket>) {
    this.server = server;
    this.sockets = sockets;
    this.port = (server.address() as { port: number }).port;
  }

  static listen(target: number, roundTripMs: number): Promise<DelayProxy> {
    const sockets = new Set<Socket>();
    const server = createServer((near) => {
      const far = connect({ host: '127.0.0.1', port: target, noDelay: true });
      near.setNoDelay(true);
      forward(near, far, roundTripMs / 2);
      forward(far, near, roundTripMs / 2);
      for (const socket of [near, far]) {
        sockets.add(socket);
        socket.on('close', () => sockets.delete(socket));
      }
    });
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(0, '127.0.0.1', () => resolve(new DelayProxy(server, sockets)));
    });
  }

  close(): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }
}

function forward(from: Socket, to: Socket, delayMs: number): void {
  const later = (act: () => void) => setTimeout(() => to.destroyed || act(), delayMs);
  from.on('data', (chunk) => later(() => to.write(chunk)));
  from.on('end', () => later(() => to.end()));
  from.on('error', () => {});
  from.on('close', (hadError) => hadError && later(() => to.destroy()));
}
