import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const SUBSCRIBES = /\r\n[ps]?subscribe\r\n/i;
/** Without the normal replies to a script that isn't loaded, and to the handshakes of some libraries. */
const ERRORS = /^-(?!NOSCRIPT|.*'(?:MAINT_NOTIFICATIONS|maint_notifications)')[A-Z]+ .*/gm;

/**
 * Passes bytes between one library and the gateway. It reports closed connections and error replies,
 * which many libraries hide from their callers.
 */
export class Witness {
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (client) => this.pass(client));
  private readonly gateway: URL;
  private readonly report: (problem: string) => void;

  constructor(gateway: URL, report: (problem: string) => void) {
    this.gateway = gateway;
    this.report = report;
  }

  /** @returns the URL for the library */
  async listen(): Promise<URL> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    const url = new URL(this.gateway);
    url.port = `${(this.server.address() as AddressInfo).port}`;
    return url;
  }

  private pass(client: Socket): void {
    const gateway = connect({ host: '127.0.0.1', port: Number(this.gateway.port), noDelay: true });
    let isSubscriber = false;
    let isOpen = true;
    client.on('data', (chunk) => (isSubscriber ||= SUBSCRIBES.test(chunk.toString('latin1'))));
    for (const event of ['end', 'error']) {
      client.on(event, () => {
        // A library that gives up on a subscriber's connection may miss messages.
        if (isOpen && isSubscriber) this.report('the library has closed a subscriber');
        isOpen = false;
      });
      gateway.on(event, () => {
        if (isOpen) this.report(`${isSubscriber ? 'a subscriber' : 'a connection'} was closed`);
        isOpen = false;
      });
    }
    gateway.on('data', (chunk) => {
      for (const [error] of chunk.toString('latin1').matchAll(ERRORS)) this.report(error);
    });
    this.pipe(client, gateway);
    this.pipe(gateway, client);
  }

  private pipe(from: Socket, to: Socket): void {
    this.sockets.add(from);
    from.on('error', () => to.destroy()).on('close', () => this.sockets.delete(from));
    from.pipe(to);
  }

  close(): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }
}
