import { createConnection, createServer, type Server, type Socket } from 'node:net';
import { defaultLimits } from '../../src/base/limits.ts';
import { FrameReader } from '../../src/protocol/peer/frame-reader.ts';
import { resetSocket } from '../reset-socket.ts';

/** A narrow link forwards this many ms of its bandwidth at a time. */
const PACKET_MS = 20;

/** Listens at one address for the peers of a node, and connects them to its real port. */
export interface ProxiedPort {
  /** The node's id in peer messages. */
  readonly node: number;
  readonly listen: number;
  readonly target: number;
}

/**
 * Connects the nodes of a cluster and can cut or narrow single links in either direction. It learns
 * the sender from the first frame, a Hello. A cut closes nothing: bytes in flight are held and
 * delivered after the link is restored, as TCP would retransmit them.
 */
export class LinkProxy {
  private readonly servers: Server[] = [];
  private readonly streams = new Set<ProxiedStream>();
  /** The bytes per ms of impaired directions, by `from>to`; 0 for a cut. */
  private readonly rates = new Map<string, number>();

  static async listen(ports: readonly ProxiedPort[]): Promise<LinkProxy> {
    const proxy = new LinkProxy();
    await Promise.all(ports.map((port) => proxy.serve(port)));
    return proxy;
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

  private serve({ node, listen, target }: ProxiedPort): Promise<void> {
    const server = createServer((socket) => {
      const stream = new ProxiedStream(socket, node, target, this.rates);
      this.streams.add(stream);
      stream.onGone = () => this.streams.delete(stream);
    });
    this.servers.push(server);
    return new Promise((resolve, reject) => {
      server.on('error', reject);
      server.listen(listen, '127.0.0.1', resolve);
    });
  }

  private changed(): void {
    for (const stream of this.streams) stream.ratesChanged();
  }
}

/** A connection from the dialing node to the listening one. */
class ProxiedStream {
  /** 0 until its Hello has arrived. */
  from = 0;
  readonly to: number;
  onGone: () => void = () => {};
  private readonly targetPort: number;
  private readonly rates: ReadonlyMap<string, number>;
  private readonly dialer: Socket;
  private there: Half | null = null;
  private back: Half | null = null;

  constructor(dialer: Socket, to: number, targetPort: number, rates: ReadonlyMap<string, number>) {
    this.dialer = dialer.setNoDelay(true);
    this.to = to;
    this.targetPort = targetPort;
    this.rates = rates;
    dialer.on('error', () => {});
    dialer.on('close', () => {
      if (this.there === null) this.onGone();
    });
    this.awaitHello();
  }

  ratesChanged(): void {
    this.there?.setRate(this.rates.get(`${this.from}>${this.to}`));
    this.back?.setRate(this.rates.get(`${this.to}>${this.from}`));
  }

  destroy(): void {
    this.dialer.destroy();
    this.there?.to.destroy();
  }

  private awaitHello(): void {
    const reader = new FrameReader(defaultLimits);
    const chunks: Buffer[] = [];
    const onData = (chunk: Buffer) => {
      chunks.push(chunk);
      reader.feed(chunk);
      const frame = reader.next();
      if (frame === null) return;
      this.dialer.off('data', onData).pause();
      if (frame.kind !== 'Hello') {
        this.dialer.destroy();
        return;
      }
      this.from = frame.introduction.fromNode;
      this.connect(chunks);
    };
    this.dialer.on('data', onData);
  }

  private connect(said: readonly Buffer[]): void {
    const target = createConnection({ host: '127.0.0.1', port: this.targetPort, noDelay: true });
    target.on('error', () => {});
    this.there = new Half(this.dialer, target, said);
    this.back = new Half(target, this.dialer, []);
    let open = 2;
    for (const socket of [this.dialer, target]) {
      socket.on('close', () => {
        if (--open === 0) this.onGone();
      });
    }
    this.ratesChanged();
  }
}

/** One direction of a connection. It forwards bytes unless it is cut or the receiver is full. */
class Half {
  readonly from: Socket;
  readonly to: Socket;
  private held: readonly Buffer[];
  private bytesPerMs = Number.POSITIVE_INFINITY;
  /** Whether the last packet is still crossing a narrow link. */
  private isBusy = false;
  private isFull = false;
  /** The sender has closed the connection, but the cut hides that from the receiver. */
  private ending: 'end' | 'reset' | null = null;

  constructor(from: Socket, to: Socket, held: readonly Buffer[]) {
    this.from = from;
    this.to = to;
    this.held = held;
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
    if (!this.isCut) {
      for (const chunk of this.held) this.to.write(chunk);
      this.held = [];
      if (this.ending !== null) this.end(this.ending);
    }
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
