import type { Limits } from '../../../base/limits.ts';
import { MemoryAccount } from '../../../base/memory-account.ts';
import type { Clock, Timer } from '../../../platform/clock.ts';
import type { Log } from '../../../platform/log.ts';
import type { MemoryBudget } from '../../../replica/space/memory-budget.ts';
import { Fanout, type Receiver } from '../../messages/fanout.ts';
import type { NodeOptions } from '../../options.ts';
import { CLIENTS_HEAP_SHARE } from '../../requests/heap-use.ts';
import type { ClientConnection } from '../client-connection.ts';

const TOO_MUCH = {
  buffers:
    'The incomplete commands and unread replies of all clients exceeded clientsBytesMax, or their part of the memory limit',
  heap:
    'The open transactions, watched keys, waiting commands and subscriptions of all clients filled their ' +
    'part of the JavaScript heap. Use fewer, or raise --max-old-space-size in NODE_OPTIONS',
} as const;

/** A connection that has sent no command yet. */
interface Unauthenticated {
  /** When its time for the first command began. */
  sinceMs: number;
}

/** A connection that this node has ended, and that the client has not closed yet. */
interface Ending {
  /** When the connection was last checked. */
  seenMs: number;
  /** How many bytes the client had not yet read at the last check. */
  unsentBytes: number;
}

/**
 * Limits the memory that client connections use together. places.ts limits their number.
 *
 * A connection that has sent a command is a client. Before that it counts as unauthenticated, and such
 * connections are closed first: the one that uses most memory when they use too much, and every one at a
 * deadline. A client is disconnected only when all connections together use too much memory, and then the
 * one that doesn't read, or else the one that uses most. A connection that this node has ended is closed
 * if the client does not close it.
 *
 * Pools open connections long before they use them. So the deadline counts from the first byte, unless
 * a login is required.
 */
export class ClientLimits {
  /** The messages that subscribers share count once, and toward no single connection. */
  readonly fanout: Fanout;
  private readonly limits: Limits;
  private readonly clock: Clock;
  private readonly log: Log;
  private readonly memory: MemoryBudget;
  /** Oldest first. */
  private readonly unauthenticated = new Map<ClientConnection, Unauthenticated>();
  private readonly endings = new Map<ClientConnection, Ending>();
  private readonly ofAll: MemoryAccount<ClientConnection>;
  private readonly ofUnauthenticated: MemoryAccount<ClientConnection>;
  private readonly heap: MemoryAccount<ClientConnection>;
  private timer: Timer | null = null;
  /** For how long a client has left a long reply unread. */
  stuckMsOf: (connection: ClientConnection) => number = () => 0;

  constructor({ clock, host, limits, log }: NodeOptions, memory: MemoryBudget) {
    this.memory = memory;
    this.limits = limits;
    this.fanout = new Fanout(limits, this);
    this.clock = clock;
    this.log = log;
    this.ofAll = new MemoryAccount(limits.clientsBytesMax);
    this.ofUnauthenticated = new MemoryAccount(limits.clientStrangersBytesMax);
    this.heap = new MemoryAccount(
      CLIENTS_HEAP_SHARE * (host?.heapBytesMax ?? Number.POSITIVE_INFINITY),
    );
  }

  /** `clientsBytesMax`, or less if the node is short of memory. */
  get bytesMax(): number {
    const { clientsBytesMax, entryBytesMax } = this.limits;
    return Math.min(clientsBytesMax, Math.max(2 * entryBytesMax, this.memory.clientsBytesMax));
  }

  /** `clientOutputBytesMax`, lowered in the same proportion. */
  get followerOutputBytesMax(): number {
    return this.limits.clientOutputBytesMax * (this.bytesMax / this.limits.clientsBytesMax);
  }

  /** How much of `bytesMax` is in use. */
  get usedBytes(): number {
    return this.ofAll.usedBytes + this.fanout.store.bytes;
  }

  get usedHeapBytes(): number {
    return this.heap.usedBytes;
  }

  /** How many more connections may be open just to tell their clients that there is no room. */
  get refusalsLeft(): number {
    return Math.max(0, this.limits.clientRefusalsMax - this.endings.size);
  }

  entered(connection: ClientConnection): void {
    this.unauthenticated.set(connection, { sinceMs: this.clock.now() });
    this.lookLater();
  }

  /** Called when the connection has sent its first command. */
  spoke(connection: ClientConnection): void {
    if (this.unauthenticated.delete(connection)) this.ofUnauthenticated.set(connection, 0);
  }

  /** Called when this node has ended the connection, or only waits for the client to read. */
  ended(connection: ClientConnection): void {
    this.endings.set(connection, {
      seenMs: this.clock.now(),
      unsentBytes: connection.output.unsentBytes,
    });
    this.lookLater();
  }

  /**
   * Records the memory that the connection uses. May disconnect any connection, including this one.
   * @param bytes its incomplete and waiting commands, and the replies that the client hasn't read
   * @param heapBytes the objects that it keeps on the JavaScript heap (heap-use.ts)
   */
  charge(connection: ClientConnection, bytes: number, heapBytes: number): void {
    const { heap, ofUnauthenticated } = this;
    this.record(connection, bytes, heapBytes);
    while (ofUnauthenticated.isExceeded) ofUnauthenticated.greediest!.shed();
    while (this.isExceeded) this.freeBuffers();
    while (heap.isExceeded) this.shed(heap.greediest!, 'heap', 'used the most memory');
  }

  private freeBuffers(): void {
    const { fanout, ofAll, ofUnauthenticated } = this;
    const usedBy = (client: Receiver) => ofAll.usedBy(client as ClientConnection);
    const stranger = ofUnauthenticated.greediest;
    const subscriber = fanout.store.firstToClose(this.usedBytes, usedBy);
    if (stranger === null && subscriber !== null) {
      this.shed(subscriber, 'buffers', 'had the most unread messages');
      return;
    }
    const first = stranger ?? ofAll.firstToClose(this.stuckMsOf)!;
    const why = this.stuckMsOf(first) > 0 ? "wasn't reading its replies" : 'used the most memory';
    this.shed(first, 'buffers', why);
  }

  /** One request or reply of the largest size is served however little memory the node has. */
  private get isExceeded(): boolean {
    const { fanout, limits, ofAll, usedBytes } = this;
    const excessBytes = usedBytes - this.bytesMax;
    if (excessBytes <= 0) return false;
    const singleBytesMax = Math.max(limits.clientOutputBytesMax, limits.clientStrangersBytesMax);
    const messageBytes = Math.min(fanout.store.bytes, limits.entryBytesMax);
    const mostBytes = Math.max(ofAll.usedBy(ofAll.greediest!), messageBytes);
    return usedBytes > limits.clientsBytesMax || excessBytes > Math.min(singleBytesMax, mostBytes);
  }

  private record(connection: ClientConnection, bytes: number, heapBytes: number): void {
    this.ofAll.set(connection, bytes);
    if (this.unauthenticated.has(connection)) this.ofUnauthenticated.set(connection, bytes);
    this.heap.set(connection, heapBytes);
  }

  left(connection: ClientConnection): void {
    this.record(connection, 0, 0);
    this.unauthenticated.delete(connection);
    this.endings.delete(connection);
  }

  close(): void {
    this.timer?.cancel();
  }

  private shed(connection: Receiver, memory: keyof typeof TOO_MUCH, why: string): void {
    const { id, remote } = connection;
    this.log({
      level: 'warn',
      event: 'client-memory',
      message: `Disconnected client ${id} at ${remote.host}, which ${why}. ${TOO_MUCH[memory]}`,
      fields: { client: id, memory },
      change: { about: 'client-memory', state: memory },
    });
    connection.shed();
  }

  /** Schedules the next check. One coarse timer serves all connections, and runs only while needed. */
  private lookLater(): void {
    if (this.timer !== null) return;
    const inMs = Math.min(this.limits.clientStrangerMs, this.limits.clientLingerMs) / 2;
    this.timer = this.clock.timer(this.clock.now() + inMs, () => {
      this.timer = null;
      this.look();
      if (this.unauthenticated.size + this.endings.size > 0) this.lookLater();
    });
  }

  private look(): void {
    const nowMs = this.clock.now();
    for (const [connection, times] of this.unauthenticated) {
      if (connection.activity.inputBytes === 0 && connection.permissions !== null)
        times.sinceMs = nowMs;
      else if (nowMs - times.sinceMs > this.limits.clientStrangerMs) connection.shed();
    }
    for (const [connection, ending] of this.endings) {
      if (nowMs - ending.seenMs <= this.limits.clientLingerMs) continue;
      const { awaitsTurn, unsentBytes } = connection.output;
      // The client is still reading or awaiting its last replies, so it gets more time.
      if (unsentBytes < ending.unsentBytes || awaitsTurn || connection.socket.awaitsReplies) {
        ending.seenMs = nowMs;
        ending.unsentBytes = unsentBytes;
      } else {
        connection.shed();
      }
    }
  }
}
