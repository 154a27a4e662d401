import { once } from 'node:events';
import {
  type AddressInfo,
  createConnection,
  createServer,
  type Server,
  type Socket,
} from 'node:net';
import { resetSocket } from '../reset-socket.ts';
import type { Command } from './program.ts';

/** A narrow link forwards this many ms of its bandwidth at a time. */
const PACKET_MS = 20;

/** The peer port of a node. */
export interface ProxiedPort {
  /** The node's id in peer messages. */
  readonly node: number;
  /** The port that the other members know. Nothing listens there, so no link can bypass the proxy. */
  readonly known: number;
  /** The port at which the node listens. */
  readonly target: number;
}

/**
 * Connects the nodes of a cluster and can cut or narrow single links in either direction. It reads
 * no bytes, so TLS passes through unchanged: each link has its own port (dial-proxy.ts). A cut closes
 * nothing: bytes in flight are held and delivered after the link is restored, as TCP would
 * retransmit them.
 */
export class LinkProxy {
  /** By the dialing node: the port of each link, by the known port of its other end. */
  private readonly routes = new Map<number, URLSearchParams>();
  private readonly servers: Server[] = [];
  private readonly streams = new Set<ProxiedStream>();
  /** The bytes per ms of impaired directions, by `from>to`; 0 for a cut. */
  private readonly rates = new Map<string, number>();

  static async listen(ports: readonly ProxiedPort[]): Promise<LinkProxy> {
    const proxy = new LinkProxy();
    for (const from of ports) {
      const routes = new URLSearchParams();
      proxy.routes.set(from.node, routes);
      for (const to of ports.filter((port) => port !== from))
        routes.set(`${to.known}`, `${await proxy.serve(from.node, to)}`);
    }
    return proxy;
  }

  /** Changes the command of a node, which must begin with Node.js, so that it uses this proxy. */
  around(node: number, [program, ...args]: Command): Command {
    const module = new URL(`dial-proxy.js?${this.routes.get(node)}`, import.meta.url);
    return [program, `--import=${module}`, ...args];
  }

  /** Cuts both directions between two nodes. */
  cut(a: number, b: number): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Cuts one direction. */
  cutOneWay(from: number, to: number): void {
    this.narrow(from, to, 0);
  }

  /** Limits the bandwidth of each connection in one direction. */
  narrow(from: number, to: number, megabitsPerSecond: number): void {
    this.rates.set(`${from}>${to}`, megabitsPerSecond * 125);
    this.changed();
  }

  /** Restores all links. */
  heal(): void {
    this.rates.clear();
    this.changed();
  }

  /** Open connections, as `dialer>listener`. */
  get links(): readonly string[] {
    return [...this.streams].map(({ from, to }) => `${from}>${to}`).sort();
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const stream of this.streams) stream.destroy();
  }

  /** @returns the port of the link */
  private async serve(from: number, { node, target }: ProxiedPort): Promise<number> {
    const server = createServer((socket) => {
      const stream = new ProxiedStream(socket, from, node, target, this.rates);
      this.streams.add(stream);
      stream.onGone = () => this.streams.delete(stream);
    });
    this.servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  private changed(): void {
    for (const stream of this.streams) stream.ratesChanged();
  }
}

/** A connection from the dialing node to the listening one. */
class ProxiedStream {
  readonly from: number;
  readonly to: number;
  onGone: () => void = () => {};
  private readonly rates: ReadonlyMap<string, number>;
  private readonly there: Half;
  private readonly back: Half;

  constructor(
    dialer: Socket,
    from: number,
    to: number,
    targetPort: number,
    rates: ReadonlyMap<string, number>,
  ) {
    this.from = from;
    this.to = to;
    this.rates = rates;
    const target = createConnection({ host: '127.0.0.1', port: targetPort });
    this.there = new Half(dialer, target);
    this.back = new Half(target, dialer);
    let open = 2;
    for (const socket of [dialer, target]) {
      socket.setNoDelay(true).on('error', () => {});
      socket.on('close', () => {
        if (--open === 0) this.onGone();
      });
    }
    this.ratesChanged();
  }

  ratesChanged(): void {
    this.there.setRate(this.rates.get(`${this.from}>${this.to}`));
    this.back.setRate(this.rates.get(`${this.to}>${this.from}`));
  }

  destroy(): void {
    this.there.from.destroy();
    this.there.to.destroy();
  }
}

/** One direction of a connection. It forwards bytes unless it is cut or the receiver is full. */
class Half {
  readonly from: Socket;
  readonly to: Socket;
  private bytesPerMs = Number.POSITIVE_INFINITY;
  /** Whether the last packet is still crossing a narrow link. */
  private isBusy = false;
  private isFull = false;
  /** The sender has closed the connection, but the cut hides that from the receiver. */
  private ending: 'end' | 'reset' | null = null;

  constructor(from: Socket, to: Socket) {
    this.from = from;
    this.to = to;
    from.pause();
    from.on('data', (chunk: Buffer) => {
      const packet = chunk.subarray(0, PACKET_MS * this.bytesPerMs);
      this.isFull = !to.write(packet);
      if (Number.isFinite(this.bytesPerMs)) this.rest(packet.length / this.bytesPerMs);
      this.flow();
      if (packet.length < chunk.length) from.unshift(chunk.subarray(packet.length));
    });
    to.on('drain', () => {
      this.isFull = false;
      this.flow();
    });
    from.on('end', () => this.end('end'));
    from.on('close', (hadError) => this.end(hadError ? 'reset' : 'end'));
  }

  private get isCut(): boolean {
    return this.bytesPerMs === 0;
  }

  setRate(bytesPerMs = Number.POSITIVE_INFINITY): void {
    this.bytesPerMs = bytesPerMs;
    if (!this.isCut && this.ending !== null) this.end(this.ending);
    this.flow();
  }

  private rest(ms: number): void {
    this.isBusy = true;
    setTimeout(() => {
      this.isBusy = false;
      this.flow();
    }, ms).unref();
  }

  private flow(): void {
    if (this.isCut || this.isBusy || this.isFull) this.from.pause();
    else this.from.resume();
  }

  private end(how: 'end' | 'reset'): void {
    if (this.isCut) this.ending = how;
    else if (how === 'end') this.to.end();
    else resetSocket(this.to);
  }
}
