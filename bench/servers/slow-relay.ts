import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { Prng } from '../../src/base/prng.ts';
import { Queue } from '../../src/base/queue.ts';
import { Flow, Link, type LinkShape } from '../../src/sim/platform/link.ts';

const HOST = '127.0.0.1';
/** The relay stops reading from a sender when this much waits for the link. */
const BUFFERED_BYTES_MAX = 256 * 1024;
/** Packets are scheduled this far ahead, so that a late timer costs no bandwidth. */
const AHEAD_MS = 10;
const SEGMENT_BYTES = 1460;
const FIRST_WINDOW_BYTES = 10 * SEGMENT_BYTES;
/** Linux's shortest timeout for a retransmission, and the share of its window that it keeps after a loss. */
const RETRANSMIT_MS = 200;
const KEPT_SHARE = 0.7;

interface Packet {
  atMs: number;
  readonly bytes: Buffer;
}

/**
 * Forwards TCP connections between ports of this machine as if they crossed a distant or narrow link,
 * with TCP's slow start. It doesn't read the bytes, so it works for any protocol and with TLS. Each
 * direction of each connection has the whole bandwidth, and connecting takes no time.
 *
 * A lost packet delays all later ones of its connection: until a later one has revealed the loss and a
 * round trip has passed, or else for TCP's timeout. It also shrinks the window, which then grows by one
 * segment in each round trip.
 */
export class SlowRelay {
  /** The link of all connections, open ones included; null: bytes pass at once. */
  shape: LinkShape | null = null;
  /** For each segment, while there is a shape. */
  lossChance = 0;
  readonly random: Prng = new Prng(1);
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();

  /** Listens on one port, and connects to the other. */
  async forward(port: number, targetPort: number): Promise<void> {
    const options = { allowHalfOpen: true, noDelay: true };
    const server = createServer(options, (near) => {
      const far = connect({ ...options, host: HOST, port: targetPort });
      this.join(near, far);
      this.join(far, near);
    });
    this.servers.push(server);
    await once(server.listen(port, HOST), 'listening');
  }

  close(): void {
    for (const server of this.servers) server.close();
    for (const socket of this.sockets) socket.destroy();
  }

  private join(from: Socket, to: Socket): void {
    const direction = new Direction(this, from, to);
    this.sockets.add(from);
    from.on('data', (chunk: Buffer) => direction.take(chunk));
    from.on('end', () => direction.run());
    from.on('error', () => to.destroy());
    from.on('close', () => this.sockets.delete(from));
    to.on('drain', () => direction.run());
    to.on('close', () => direction.run());
  }
}

/** One direction of a connection. */
class Direction {
  private readonly relay: SlowRelay;
  private readonly from: Socket;
  private readonly to: Socket;
  private shape: LinkShape | null = null;
  private flow: Flow | null = null;
  private readonly unsent = new Queue<{ bytes: Buffer }>();
  private unsentBytes = 0;
  private readonly packets = new Queue<Packet>();
  private readonly acknowledgements = new Queue<{ atMs: number; bytes: number }>();
  /** The window that losses have left, and the end of the round trip in which it has last shrunk. */
  private windowBytes = Number.POSITIVE_INFINITY;
  private recoveredAtMs = 0;
  private inflightBytes = 0;
  /** The last packet and its acknowledgement, if it was lost. */
  private lost: { readonly packet: Packet; readonly acknowledgement: { atMs: number } } | null =
    null;
  private timer: NodeJS.Timeout | undefined;

  constructor(relay: SlowRelay, from: Socket, to: Socket) {
    this.relay = relay;
    this.from = from;
    this.to = to;
  }

  take(bytes: Buffer): void {
    this.unsent.push({ bytes });
    this.unsentBytes += bytes.length;
    this.run();
  }

  /** Does everything that is due, and sets a timer for the rest. */
  run(): void {
    const { acknowledgements, from, packets, to } = this;
    clearTimeout(this.timer);
    if (to.destroyed) return;
    const nowMs = performance.now();
    while (dueMs(acknowledgements) <= nowMs) {
      const { bytes } = acknowledgements.shift()!;
      this.flow?.acknowledged(bytes);
      this.inflightBytes -= bytes;
      this.windowBytes += (SEGMENT_BYTES * bytes) / this.windowBytes;
    }
    const sendsAtMs = this.send(nowMs);
    while (dueMs(packets) <= nowMs) to.write(packets.shift()!.bytes);
    if (this.unsentBytes > BUFFERED_BYTES_MAX) from.pause();
    else from.resume();
    if (from.readableEnded && this.unsentBytes === 0 && packets.length === 0) to.end();
    const nextMs = Math.min(sendsAtMs, dueMs(packets));
    if (Number.isFinite(nextMs)) this.timer = setTimeout(() => this.run(), nextMs - nowMs);
  }

  /** Puts packets on the link. @returns when it can continue; Infinity if it waits for a socket */
  private send(nowMs: number): number {
    const { acknowledgements, relay, unsent } = this;
    if (relay.shape !== this.shape) {
      this.shape = relay.shape;
      this.flow = relay.shape && new Flow(new Link(relay.shape));
    }
    const { flow } = this;
    while (unsent.length > 0 && this.to.writableLength <= BUFFERED_BYTES_MAX) {
      if (flow !== null && flow.readyAtMs > nowMs + AHEAD_MS) return flow.readyAtMs - AHEAD_MS;
      const first = unsent.peek()!;
      const bytes = first.bytes.subarray(0, flow === null ? undefined : this.room(flow, nowMs));
      if (bytes.length === 0) return dueMs(acknowledgements);
      first.bytes = first.bytes.subarray(bytes.length);
      if (first.bytes.length === 0) unsent.shift();
      this.unsentBytes -= bytes.length;
      flow?.send(nowMs, bytes.length);
      const oneWayMs = flow?.link.oneWayMs ?? 0;
      const atMs = (flow?.readyAtMs ?? nowMs) + oneWayMs;
      const packet = { atMs, bytes };
      const acknowledgement = { atMs: atMs + oneWayMs, bytes: bytes.length };
      this.packets.push(packet);
      acknowledgements.push(acknowledgement);
      this.inflightBytes += bytes.length;
      this.repairLoss(atMs + 2 * oneWayMs, oneWayMs);
      if (flow === null || !relay.random.chance(relay.lossChance)) continue;
      this.lost = { packet, acknowledgement };
      packet.atMs += 2 * oneWayMs + RETRANSMIT_MS;
      acknowledgement.atMs = packet.atMs + oneWayMs;
      this.shrinkWindow(nowMs, 2 * oneWayMs);
    }
    return Number.POSITIVE_INFINITY;
  }

  private room(flow: Flow, nowMs: number): number {
    if (this.relay.lossChance === 0) return flow.room(nowMs);
    // Later packets leave while one is lost, because the receiver reports each of them.
    const hasRoom = this.inflightBytes < this.windowBytes || this.lost !== null;
    return hasRoom ? Math.min(flow.room(nowMs), SEGMENT_BYTES) : 0;
  }

  /** A later packet reveals the loss. @param atMs when the lost one then arrives */
  private repairLoss(atMs: number, oneWayMs: number): void {
    const { lost } = this;
    this.lost = null;
    if (lost === null || lost.packet.atMs < atMs) return;
    lost.packet.atMs = atMs;
    lost.acknowledgement.atMs = atMs + oneWayMs;
  }

  private shrinkWindow(nowMs: number, roundTripMs: number): void {
    if (nowMs < this.recoveredAtMs) return;
    this.recoveredAtMs = nowMs + roundTripMs;
    const usedBytes = Math.max(this.inflightBytes, FIRST_WINDOW_BYTES);
    this.windowBytes = Math.max(
      2 * SEGMENT_BYTES,
      KEPT_SHARE * Math.min(this.windowBytes, usedBytes),
    );
  }
}

const dueMs = <T extends { atMs: number }>(queue: Queue<T>): number =>
  queue.peek()?.atMs ?? Number.POSITIVE_INFINITY;
