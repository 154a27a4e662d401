import { present } from '../../../base/assert.ts';
import type { Limits } from '../../../base/limits.ts';
import { loopSteps } from '../../../base/long-loops.ts';
import { Book } from '../../../ledger/book.ts';
import { Ledger } from '../../../ledger/ledger.ts';
import {
  CHECK_MS,
  CONNECTIONS_SHARE,
  FIRST_ROOM_SHARE,
  NEW_OBJECTS_SHARE,
  OBJECTS_SHARE,
  REQUEST_COPIES,
  ROOM_SHARE,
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
import { TransactionTurns } from './transaction-turns.ts';

/** Making this much of a reply takes as long as a step of a loop. */
const BYTES_PER_STEP = 512;
/** TLS buffers leave this much free besides the reserve, for a snapshot's copies of one long value. */
const BESIDE_TLS_BYTES = 8 * 2 ** 20;

const FULL = {
  buffers:
    'The incomplete commands and unread replies of all clients filled their part of the memory. Read replies sooner, or raise the memory limit',
  heap:
    'The open transactions, watched keys, blocked commands and subscriptions of all clients filled their ' +
    'part of the memory. Use fewer, or raise the memory limit',
} as const;

/** The memory of one connection, by book. */
export interface Charge {
  readonly buffers: number;
  /** They stay until their client ends them, so waiting doesn't free them. */
  readonly objects: number;
  /** The heap that parsed arguments take until their commands are answered. */
  readonly args: number;
}

/** The ledger of a node (ledger/README.md). *Strangers* are connections that have run no command yet.
 *  They are closed first. */
export class NodeLedger extends Ledger<ClientConnection> {
  readonly messages: SharedMessages<ClientConnection> = new SharedMessages();
  readonly uploads: Uploads<ClientConnection>;
  private readonly objects = new Book<ClientConnection>();
  private readonly args = new Book<ClientConnection>();
  /** The part of `args` that answers will free. The rest belongs to uploads, which mustn't wait for it. */
  private readonly runningArgs = new Book<ClientConnection>();
  private readonly strangers = new Book<ClientConnection>();
  private readonly limits: Limits;
  private readonly log: Log;
  private readonly memory: MemoryBudget;
  private readonly node: NodeServices;
  private readonly heapBytesMax: number;
  private readonly hasTls: boolean;
  private readonly transactions = new TransactionTurns();

  constructor(options: NodeOptions, node: NodeServices, memory: MemoryBudget) {
    const { clock, hasTls = false, host, limits, log } = options;
    super(clock);
    this.hasTls = hasTls;
    this.limits = limits;
    this.log = log;
    this.memory = memory;
    this.node = node;
    memory.measureClients = () => Math.round(this.usedBytes + this.objectBytes);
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
        clock.now() < node.view.hopefulUntilMs
          ? node.router.unansweredBytes + this.runningArgs.bytes
          : 0,
      resume: ({ socket }) => node.turns.resumeLater(socket),
    });
  }

  /** `clientsBytesMax`, or less if the node is short of memory. */
  get bytesMax(): number {
    const { clientsBytesMax, entryBytesMax } = this.limits;
    return Math.min(clientsBytesMax, Math.max(2 * entryBytesMax, this.memory.clientsBytesMax));
  }

  override get roomBytes(): number {
    return this.roomWith(this.memory.headroomBytes);
  }

  /** The part of `bytesMax` that the clients have if the process grows by this much. */
  private roomWith(growthBytes: number): number {
    const { clientsBytesMax } = this.memory;
    const possibleBytes = Math.min(
      clientsBytesMax - this.objectBytes,
      this.usedBytes + growthBytes,
    );
    const leastBytes = Math.min(this.limits.entryBytesMax, clientsBytesMax / 8);
    return Math.min(this.bytesMax, Math.max(leastBytes, possibleBytes));
  }

  /** `clientOutputBytesMax`, lowered in the same proportion. */
  get followerOutputBytesMax(): number {
    return this.limits.clientOutputBytesMax * (this.bytesMax / this.limits.clientsBytesMax);
  }

  get objectBytes(): number {
    return this.objects.bytes + this.args.bytes;
  }

  /** Their share, or as little as half of it if the process has no headroom. */
  private get objectBytesMax(): number {
    const { clientsBytesMax, headroomBytes } = this.memory;
    const shareBytes = OBJECTS_SHARE * clientsBytesMax;
    const possibleBytes = Math.max(shareBytes / 2, this.objects.bytes + headroomBytes);
    return Math.min(this.heapBytesMax, shareBytes, possibleBytes);
  }

  /** Whether the client's transaction must wait before it grows. */
  delaysTransaction(client: ClientConnection): boolean {
    const newBytes = this.objectBytes - this.objects.stuckBytes;
    const { objectBytesMax, transactions } = this;
    const isLong = client.transaction.heldBytes > Math.min(TRANSFER_BYTES, objectBytesMax / 64);
    if (isLong && newBytes > NEW_OBJECTS_SHARE * objectBytesMax)
      return !transactions.ask(client, this.clock.now());
    transactions.leave(client);
    return false;
  }

  /** Whether the client may have these further objects. The last part of the memory is kept for clients
   *  that hold less than half as much as another one.
   *  @param displaces whether stuck clients would have to give way */
  hasRoomFor(client: ClientConnection, bytes: number, displaces: boolean): boolean {
    const { objects } = this;
    const stayingBytes = objects.bytes - (displaces ? objects.stuckBytes : 0);
    if (stayingBytes + bytes <= FIRST_ROOM_SHARE * this.objectBytesMax) return true;
    const { greediest } = objects;
    return greediest !== null && 2 * (objects.bytesOf(client) + bytes) < objects.bytesOf(greediest);
  }

  /** Whether the node must accept no more connections from those that have many. The estimate alone
   *  would refuse connections that fit, and a lack of headroom alone may pass. A gateway isn't refused
   *  for the sockets of others. */
  isFullWith(sockets: number, links: number, isLink: boolean): boolean {
    const { clientsBytesMax, headroomBytes, safeBytes } = this.memory;
    const tlsBytes = this.hasTls && !isLink ? sockets * HEAP.tls : 0;
    const bytes = tlsBytes + (links + (isLink ? 0 : sockets)) * HEAP.connection;
    if (bytes <= CONNECTIONS_SHARE * clientsBytesMax) return false;
    // The buffers of TLS double with the first long request, and no account can take them back.
    return headroomBytes < tlsBytes || (tlsBytes > 0 && safeBytes < tlsBytes + BESIDE_TLS_BYTES);
  }

  /** Whether a request with this many arguments and bytes would have room if it were alone. */
  readonly takesRequest = (count: number, bytes: number): boolean => {
    const { clientsBytesMax, lendableBytes } = this.memory;
    const roomBytes = ROOM_SHARE * clientsBytesMax + (1 - ROOM_SHARE) * lendableBytes;
    return count * HEAP.runningArgument + REQUEST_COPIES * bytes <= roomBytes;
  };

  /** Records the memory of a connection. May take memory from any connection, including this one. */
  charge(client: ClientConnection, charge: Charge, isStranger: boolean): void {
    const { strangers } = this;
    // A turn may read from thousands of connections.
    this.memory.run(this.clock.now());
    this.buffers.set(client, charge.buffers);
    this.objects.set(client, charge.objects);
    this.args.set(client, charge.args);
    this.runningArgs.set(client, this.uploads.has(client) ? 0 : charge.args);
    strangers.set(client, isStranger ? charge.buffers : 0);
    if (charge.buffers + charge.objects > 0) this.checkLater();
    while (strangers.bytes > this.limits.clientStrangersBytesMax) strangers.greediest!.shed();
    if (charge.objects > TRANSFER_BYTES) this.limitTransaction(client);
    this.limitObjects();
    this.limitArguments();
    this.limitBuffers();
  }

  /** Called when a long reply was computed, even if it was then dropped. */
  computed(bytes: number): void {
    loopSteps(bytes / BYTES_PER_STEP);
    this.memory.allocated(bytes, this.clock.now());
  }

  /** Called when a stranger has run a command. */
  spoke(client: ClientConnection): void {
    this.strangers.set(client, 0);
  }

  left(client: ClientConnection): void {
    this.transactions.leave(client);
    for (const book of [this.buffers, this.objects, this.args, this.runningArgs, this.strangers])
      book.set(client, 0);
    this.uploads.release(client);
  }

  /** One request or reply of the largest size is served however little memory the node has. Objects and a
   *  lack of headroom close only stuck clients, because the others have been admitted. */
  protected override get isExceeded(): boolean {
    const { buffers, limits, messages, usedBytes } = this;
    // A slow reader may seem stuck, so it stays for as long as the process is safe.
    const safeBytes = buffers.stuckBytes > 0 ? this.roomWith(this.memory.safeBytes) : this.bytesMax;
    if (usedBytes <= safeBytes) return false;
    const singleBytesMax = Math.max(limits.clientOutputBytesMax, limits.clientStrangersBytesMax);
    const messageBytes = Math.min(messages.bytes, limits.entryBytesMax);
    const mostBytes = Math.max(buffers.bytesOf(buffers.greediest!), messageBytes);
    const excessBytes = usedBytes - (buffers.stuckBytes >= mostBytes ? safeBytes : this.bytesMax);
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
    // One transaction may take the whole share, even without headroom.
    const client = objects.greediest!;
    const { heldBytes, isQueueing } = client.transaction;
    const hasRoom = heldBytes <= OBJECTS_SHARE * this.memory.clientsBytesMax;
    const mayGrow = isQueueing && hasRoom && objects.idleMsOf(client) < STUCK_MS;
    return objects.bytes > this.heapBytesMax || excessBytes > (mayGrow ? heldBytes : 0);
  }

  /** As with buffers, one request is always accepted. */
  private limitArguments(): void {
    const { args, heapBytesMax, memory } = this;
    while (args.bytes > Math.min(memory.clientsBytesMax, heapBytesMax)) {
      const client = args.greediest!;
      const othersBytes = args.bytes - args.bytesOf(client);
      if (othersBytes <= memory.clientsBytesMax && args.bytes <= heapBytesMax) return;
      this.warn('Disconnected', client, 'held the most', 'heap');
      args.set(client, 0);
      client.shed();
    }
  }

  /** EXEC makes one request of the queue, which has two more copies of each byte. */
  private limitTransaction(client: ClientConnection): void {
    const { queuedArguments, queuedBytes } = client.transaction;
    if (
      queuedBytes > 0 &&
      !this.takesRequest(queuedArguments, (1 + 2 / REQUEST_COPIES) * queuedBytes)
    )
      this.takeObjects(client);
  }

  private limitObjects(): void {
    const { objects } = this;
    while (objects.bytes > 0 && this.hasTooManyObjects)
      this.takeObjects(present(objects.firstToGo('bytes'), 'a client with objects'));
  }

  /** A transaction fails without harm, so its client can stay. */
  private takeObjects(client: ClientConnection): void {
    const { objects } = this;
    const { transaction } = client;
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
    // A gateway would restore the objects on a new link.
    if (!mayStay) client.expel();
  }

  protected checked(): boolean {
    const { objects, uploads } = this;
    // Of all objects, only a transaction makes progress.
    objects.check(CHECK_MS, ({ dispatcher, transaction }) =>
      dispatcher.next.state === 'delayed' ? null : transaction.queue.length,
    );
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
