import type { Clock, Timer } from '../../../platform/clock.ts';
import type { MemoryBudget } from '../../../replica/space/memory-budget.ts';
import type { Services } from '../../caller/client.ts';
import type { Capabilities } from '../../requests/capabilities.ts';
import type { ClientTurns, Socket } from '../waits/client-turns.ts';

/** The share of the clients' memory for requests in flight. Each is copied several times on its way. */
const REQUESTS_SHARE = 1 / 16;
/** A request is large if it takes more than one read from its socket. */
const LARGE_BYTES = 64 * 1024;
/** An upload has stalled if less than this share of it arrives between two checks. */
const PROGRESS_SHARE = 1 / 64;
const CHECK_MS = 100;
/** An upload that takes longer than that counts less, because it isn't copied while it arrives. */
const SLOW_WEIGHT = 1 / 8;

type Node = Services<'router'> & { readonly clock: Clock; readonly turns: ClientTurns };

interface Connection {
  readonly activity: { readonly inputBytes: number };
  readonly capabilities: Capabilities;
  /** Null until the client has logged in. */
  readonly permissions: object | null;
  readonly socket: Socket & { readonly unparsedBytes: number };
}

interface Upload {
  /** The expected length of the request. */
  bytes: number;
  /** The part of it that is reserved; 0 once it has stalled. */
  weight: number;
  readonly sinceMs: number;
  /** How much the connection had received when it was admitted, and at the last check. */
  readonly startBytes: number;
  inputBytes: number;
}

/**
 * Makes large requests wait in the kernel while those in flight fill their part of the memory. They are
 * admitted in the order of their arrival, and an admitted one is read to its end.
 *
 * No client can keep the others waiting: a stalled upload gives up its reservation. And while none is
 * being read, the checks admit requests beyond the limit, but no more than `bytesMax` for each check.
 */
export class LargeRequests {
  private readonly node: Node;
  private readonly memory: MemoryBudget;
  /** The expected length of each waiting request, oldest first. */
  private readonly waiting = new Map<Connection, number>();
  private readonly admitted = new Map<Connection, Upload>();
  private reservedBytes = 0;
  /** The length of the last upload, less `bytesMax` for each check since its end. */
  private debtBytes = 0;
  private timer: Timer | null = null;

  constructor(node: Node, memory: MemoryBudget) {
    this.node = node;
    this.memory = memory;
  }

  /**
   * Called when a connection needs more bytes for its request. `release` must follow.
   * @param bytes the expected length of the request
   * @returns false if the connection must stop reading. It is resumed when it is admitted.
   */
  mayRead(connection: Connection, bytes: number): boolean {
    const upload = this.admitted.get(connection);
    if (upload !== undefined) {
      this.reserve(upload, bytes, upload.weight);
      return true;
    }
    if (!this.waiting.has(connection) && !this.isLarge(connection, bytes)) return true;
    if (this.waiting.size === 0 && !this.hasRoom) this.discountSlow();
    const isAdmitted = this.waiting.size === 0 && this.hasRoom;
    if (isAdmitted) this.admit(connection, bytes);
    else {
      this.waiting.set(connection, bytes);
      this.checkLater();
    }
    return isAdmitted;
  }

  /** Called when the request is complete, or its connection has closed. */
  release(connection: Connection): void {
    const upload = this.admitted.get(connection);
    if (upload !== undefined) {
      this.reserve(upload, 0, 0);
      this.debtBytes = connection.activity.inputBytes - upload.startBytes;
    }
    this.admitted.delete(connection);
    this.waiting.delete(connection);
  }

  /** Admits the waiting requests that fit. Called in each turn. */
  run(): void {
    while (this.waiting.size > 0 && this.hasRoom) this.admitOldest();
  }

  close(): void {
    this.timer?.cancel();
  }

  private get bytesMax(): number {
    const { clientsBytesMax, headroomBytes } = this.memory;
    // Long copies rarely fit into the allocator's holes, so they make the process grow.
    return REQUESTS_SHARE * Math.min(clientsBytesMax, Math.max(clientsBytesMax / 8, headroomBytes));
  }

  private isLarge({ capabilities, permissions, socket }: Connection, bytes: number): boolean {
    // A follower has admitted the requests that it forwards. A client that hasn't logged in, or has only
    // announced a length, reserves nothing.
    if (capabilities.nowait || permissions === null) return false;
    const largeBytes = Math.min(LARGE_BYTES, this.bytesMax / 8);
    return bytes > largeBytes && socket.unparsedBytes >= largeBytes / 4;
  }

  private get hasRoom(): boolean {
    const { clock, router, view } = this.node;
    // Without a majority, requests are refused as soon as they are read.
    const pendingBytes = clock.now() < view.hopefulUntilMs ? router.unansweredBytes : 0;
    return this.reservedBytes + pendingBytes < this.bytesMax;
  }

  private admitOldest(): void {
    const [connection, bytes] = this.waiting.entries().next().value!;
    this.waiting.delete(connection);
    this.admit(connection, bytes);
    this.node.turns.resumeLater(connection.socket);
  }

  private admit(connection: Connection, bytes: number): void {
    const sinceMs = this.node.clock.now();
    this.admitted.set(connection, {
      bytes,
      weight: 1,
      sinceMs,
      startBytes: connection.activity.inputBytes,
      inputBytes: Number.NEGATIVE_INFINITY,
    });
    this.reservedBytes += bytes;
  }

  private reserve(upload: Upload, bytes: number, weight: number): void {
    this.reservedBytes += weight * bytes - upload.weight * upload.bytes;
    upload.bytes = bytes;
    upload.weight = weight;
  }

  private discountSlow(): void {
    const nowMs = this.node.clock.now();
    for (const upload of this.admitted.values())
      if (upload.weight === 1 && upload.sinceMs + CHECK_MS <= nowMs)
        this.reserve(upload, upload.bytes, SLOW_WEIGHT);
  }

  private checkLater(): void {
    const { clock } = this.node;
    this.timer ??= clock.timer(clock.now() + CHECK_MS, () => {
      this.timer = null;
      this.check();
      if (this.waiting.size > 0) this.checkLater();
    });
  }

  private check(): void {
    this.discountSlow();
    for (const [{ activity }, upload] of this.admitted) {
      if (activity.inputBytes < upload.inputBytes + PROGRESS_SHARE * upload.bytes)
        this.reserve(upload, upload.bytes, 0);
      upload.inputBytes = activity.inputBytes;
    }
    this.debtBytes -= this.bytesMax;
    if (this.reservedBytes === 0 && this.debtBytes <= 0 && this.waiting.size > 0)
      this.admitOldest();
    this.run();
  }
}
