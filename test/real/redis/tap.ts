import { createServer, type Server, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { Endpoint } from '../endpoint.ts';
import { PLAIN, type Profile } from '../profile.ts';

/**
 * A proxy between a client and a node that can lose a reply: the node applies the command, and the
 * connection breaks before the client gets the reply. The client can't distinguish this from a
 * command that was never applied.
 */
export class Tap {
  readonly port: number;
  /** Number of lost replies. */
  lost = 0;
  /** Runs after the node has replied, and before the connection breaks. */
  beforeLoss: () => Promise<unknown> = async () => {};
  private readonly server: Server;
  private readonly sockets: Set<Socket>;
  private awaited: string | null = null;

  /** With TLS, it shows the nodes' own certificate, because it must read the commands. */
  static async open(target: number, profile: Profile = PLAIN): Promise<Tap> {
    const sockets = new Set<Socket>();
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const address = server.address();
    return new Tap(
      server,
      sockets,
      target,
      typeof address === 'object' ? address!.port : 0,
      profile,
    );
  }

  private constructor(
    server: Server,
    sockets: Set<Socket>,
    target: number,
    port: number,
    { authority, identity }: Profile,
  ) {
    this.server = server;
    this.sockets = sockets;
    this.port = port;
    server.on('connection', (client) =>
      this.join(
        identity ? new TLSSocket(client, { isServer: true, ...identity }) : client,
        new Endpoint(target, authority).open(),
      ),
    );
  }

  /** Loses the reply to the next command that contains this text, and the connection. */
  loseAnswerTo(text: string): void {
    this.awaited = text;
  }

  close(): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private join(client: Socket, node: Socket): void {
    let losing = false;
    const end = () => {
      client.destroy();
      node.destroy();
    };
    for (const socket of [client, node]) {
      this.sockets.add(socket);
      socket.setNoDelay(true);
      socket.on('error', end);
      socket.on('close', () => {
        this.sockets.delete(socket);
        end();
      });
    }
    client.on('data', (chunk) => {
      if (this.awaited !== null && chunk.includes(this.awaited)) {
        losing = true;
        this.awaited = null;
      }
      node.write(chunk);
    });
    node.on('data', (chunk) => {
      if (!losing) client.write(chunk);
      else {
        this.lost++;
        node.pause();
        void this.beforeLoss().finally(end);
      }
    });
  }
}
