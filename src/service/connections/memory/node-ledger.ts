import { present } from '../../../base/assert.ts';
import type { Limits } from '../../../base/limits.ts';
import { Book } from '../../../ledger/book.ts';
import { Ledger } from '../../../ledger/ledger.ts';
import {
  CHECK_MS,
  FIRST_ROOM_SHARE,
  NEW_OBJECTS_SHARE,
  OBJECTS_SHARE,
  STUCK_MS,
  TRANSFER_BYTES,
} from '../../../ledger/rules.ts';
import { Uploads } from '../../../ledger/uploads.ts';
import type { Log } from '../../../platform/log.ts';
import { SharedMessages } from '../../../protocol/fanout/shared-messages.ts';
import type { MemoryBudget } from '../../../replica/space/memory-budget.ts';
import type { NodeOptions } from '../../options.ts';
import { CLIENTS_HEAP_SHARE, HEAP } from '../../requests/heap-use.ts';
import type { ClientConnection } from '../client-connection.ts';
import type { NodeServices } from '../node-services.ts';

const FULL = {
  buffers:
    'The incomplete commands and unread replies of all clients exceeded clientsBytesMax, or their part of the memory limit',
  heap:
    'The open transactions, watched keys, blocked commands and subscriptions of all clients filled their ' +
    'part of the memory. Use fewer, or raise the memory limit',
} as const;

/**
 * The ledger of a node (ledger/README.md). Besides buffers, it has two further books. *Objects* stay until
 * their client ends them, so waiting doesn't free them. *Strangers* are connections that have run no
 * command yet; they are closed first.
 */
export class NodeLedger extends Ledger<ClientConnection> {
  readonly messages: SharedMessages<ClientConnection> = new SharedMessages();
  readonly uploads: Uploads<ClientConnection>;
  private readonly objects = new Book<ClientConnection>();
  private readonly strangers = new Book<ClientConnection>();
  private readonly limits: Limits;
  private readonly log: Log;
  private readonly memory: MemoryBudget;
  private readonly node: NodeServices;
  private readonly heapBytesMax: number;
  /** The transaction that has had the latest turn. */
  private latest: { client: ClientConnection; untilMs: number } | null = null;

  constructor({ clock, host, limits, log }: NodeOptions, node: NodeServices, memory: MemoryBudget) {
    super(clock);
    this.limits = limits;
    this.log = log;
    this.memory = memory;
    this.node = node;
    this.heapBytesMax = CLIENTS_HEAP_SHARE * (host?.heapBytesMax ?? Number.POSITIVE_INFINITY);
    this.uploads = new Uploads(this, {
      // Long copies rarely fit into the allocator's holes, so they make the process grow.
      growthBytes: () =>
        Math.min(
          memory.clientsBytesMax,
          Math.max(memory.clientsBytesMax / 8, memory.headroomBytes),
        ),
      // Without a majority, requests are refused as soon as they are read.
      pendingBytes: () =>
        clock.now() < node.view.hopefulUntilMs ? node.router.unansweredBytes : 0,
      resume: ({ socket }) => node.turns.resumeLater(socket),
    });
  }

  /** `clientsBytesMax`, or less if the node is short of memory. */
  get bytesMax(): number {
    const { clientsBytesMax, entryBytesMax } = this.limits;
    const leftBytes = this.memory.clientsBytesMax - this.objects.bytes;
    return Math.min(clientsBytesMax, Math.max(2 * entryBytesMax, leftBytes));
  }

  protected override get roomBytes(): number {
    const possibleBytes = this.usedBytes + this.memory.headroomBytes;
    return Math.min(this.bytesMax, Math.max(2 * this.limits.entryBytesMax, possibleBytes));
  }

  /** `clientOutputBytesMax`, lowered in the same proportion. */
  get followerOutputBytesMax(): number {
    return this.limits.clientOutputBytesMax * (this.bytesMax / this.limits.clientsBytesMax);
  }

  get objectBytes(): number {
    return this.objects.bytes;
  }

  private get objectBytesMax(): number {
    const shareBytes = OBJECTS_SHARE * this.memory.clientsBytesMax;
    return Math.min(this.heapBytesMax, Math.max(2 * this.limits.entryBytesMax, shareBytes));
  }

  /** Whether the client's transaction must wait before it grows. While new objects take much memory, long
   *  transactions take turns, so that none has to fail. */
  delaysTransaction(client: ClientConnection): boolean {
    const { latest, objects } = this;
    const newBytes = objects.bytes - objects.stuckBytes;
    if (newBytes === 0 || newBytes <= NEW_OBJECTS_SHARE * this.objectBytesMax) return false;
    if (client.transaction.heldBytes <= Math.min(TRANSFER_BYTES, this.objectBytesMax / 64))
      return false;
    const nowMs = this.clock.now();
    if (latest !== null && latest.client !== client && nowMs < latest.untilMs)
      if (latest.client.transaction.isQueueing || objects.bytesOf(latest.client) > 0) return true;
    this.latest = { client, untilMs: nowMs + STUCK_MS };
    return false;
  }

  /** Whether the client may have these further objects. The last part of the memory is kept for clients
   *  that hold less than another one. */
  hasRoomFor(client: ClientConnection, bytes: number): boolean {
    const { objects } = this;
    if (objects.bytes + bytes <= FIRST_ROOM_SHARE * this.objectBytesMax) return true;
    const { greediest } = objects;
    return greediest !== null && objects.bytesOf(client) + bytes < objects.bytesOf(greediest);
  }

  /** Whether the node must accept no more connections from those that have many. The estimate alone
   *  would refuse connections that fit, and a lack of headroom alone may pass. */
  isFullWith(sockets: number, links: number): boolean {
    const bytes = sockets * HEAP.socket + links * HEAP.link;
    return this.memory.headroomBytes < 0 && bytes > this.objectBytesMax / 2;
  }

  /** Records the memory of a connection. May take memory from any connection, including this one. */
  charge(client: ClientConnection, bytes: number, objectBytes: number, isStranger: boolean): void {
    const { objects, strangers } = this;
    this.buffers.set(client, bytes);
    objects.set(client, objectBytes);
    strangers.set(client, isStranger ? bytes : 0);
    if (bytes + objectBytes > 0) this.checkLater();
    while (strangers.bytes > this.limits.clientStrangersBytesMax) strangers.greediest!.shed();
    this.limitObjects();
    this.limitBuffers();
  }

  /** Called when a stranger has run a command. */
  spoke(client: ClientConnection): void {
    this.strangers.set(client, 0);
  }

  left(client: ClientConnection): void {
    if (this.latest?.client === client) this.latest = null;
    for (const book of [this.buffers, this.objects, this.strangers]) book.set(client, 0);
    this.uploads.release(client);
  }

  /** One request or reply of the largest size is served however little memory the node has. A lack of
   *  headroom closes only stuck clients, because it may pass. */
  protected override get isExceeded(): boolean {
    const { buffers, limits, messages, usedBytes } = this;
    if (usedBytes <= (buffers.stuckBytes > 0 ? this.roomBytes : this.bytesMax)) return false;
    const singleBytesMax = Math.max(limits.clientOutputBytesMax, limits.clientStrangersBytesMax);
    const messageBytes = Math.min(messages.bytes, limits.entryBytesMax);
    const mostBytes = Math.max(buffers.bytesOf(buffers.greediest!), messageBytes);
    const excessBytes =
      usedBytes - (buffers.stuckBytes >= mostBytes ? this.roomBytes : this.bytesMax);
    return usedBytes > limits.clientsBytesMax || excessBytes > Math.min(singleBytesMax, mostBytes);
  }

  protected override freeBuffers(): void {
    const stranger = this.strangers.greediest;
    if (stranger === null) super.freeBuffers();
    else this.disconnect(stranger, 'held the most');
  }

  protected disconnect(client: ClientConnection, why: string): void {
    this.warn('Disconnected', client, why, 'buffers');
    client.shed();
  }

  private get hasTooManyObjects(): boolean {
    const { objects } = this;
    const excessBytes = objects.bytes - this.objectBytesMax;
    if (excessBytes <= 0) return false;
    // As with buffers, the arguments of one request are accepted.
    const { dispatcher, socket } = objects.greediest!;
    const passingBytes = socket.isWaitingForKeys ? 0 : dispatcher.heapBytes;
    return objects.bytes > this.heapBytesMax || excessBytes > passingBytes;
  }

  /** A transaction fails without harm, so its client can stay. */
  private limitObjects(): void {
    const { objects } = this;
    while (objects.bytes > 0 && this.hasTooManyObjects) {
      const client = present(objects.firstToGo('bytes'), 'a client with objects');
      const { socket, subscribed, transaction } = client;
      const { heldBytes } = transaction;
      const bytes = objects.bytesOf(client);
      const mayStay = 2 * heldBytes >= bytes && transaction.giveUp();
      objects.set(client, mayStay ? Math.max(0, bytes - heldBytes) : 0);
      this.warn(
        mayStay ? 'Failed the transaction of' : 'Disconnected',
        client,
        'held the most',
        'heap',
      );
      if (mayStay) continue;
      // A gateway would restore these on a new link.
      if (socket.isWaitingForKeys || !subscribed.isEmpty) client.expel();
      else client.shed();
    }
  }

  protected checked(): boolean {
    const { objects, uploads } = this;
    // Objects make no progress, so they are stuck after a second, unless they wait for this node.
    objects.check(CHECK_MS, ({ dispatcher }) => (dispatcher.next.state === 'delayed' ? null : 0));
    this.limitObjects();
    this.limitBuffers();
    uploads.check();
    this.node.clients.readAhead.check();
    return objects.bytes + uploads.size > 0;
  }

  private warn(
    act: string,
    client: ClientConnection,
    why: string,
    memory: keyof typeof FULL,
  ): void {
    const { id, remote } = client;
    this.log({
      level: 'warn',
      event: 'client-memory',
      message: `${act} client ${id} at ${remote.host}, which ${why}. ${FULL[memory]}`,
      fields: { client: id, memory },
      change: { about: 'client-memory', state: memory },
    });
  }
}
