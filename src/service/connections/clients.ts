import { assert } from '../../base/assert.ts';
import { leftoversOf } from '../../base/leftovers.ts';
import type { ErrorReply } from '../../base/replies/reply.ts';
import type { Address, Listener, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Greeting } from '../../protocol/trunk/greeting.ts';
import type { Listening } from '../../replica/service.ts';
import type { MemoryBudget } from '../../replica/space/memory-budget.ts';
import {
  type ClientProfile,
  ONLY_SENTINEL,
  profileOfClientPort,
} from '../caller/client-profile.ts';
import { Fanout } from '../messages/fanout.ts';
import type { NodeOptions } from '../options.ts';
import { withdrawn } from '../requests/request.ts';
import { ClientConnection } from './client-connection.ts';
import { NodeLedger } from './memory/node-ledger.ts';
import { ReadAhead } from './memory/read-ahead.ts';
import { ReplyRoom } from './memory/reply-room.ts';
import type { NodeServices } from './node-services.ts';
import { IdleClients } from './places/idle-clients.ts';
import { Lingering } from './places/lingering.ts';
import { MemberPlaces } from './places/member-places.ts';
import { type Extra, type Occupant, type Origin, Places } from './places/places.ts';
import { AcceptedTrunk, Trunks } from './trunks.ts';
import { SessionQueue } from './waits/session-queue.ts';

/** Each member has a range of this many ids. Behind one address, CLIENT UNBLOCK and CLIENT KILL may reach
 *  another node than the one that has given out the id. */
const IDS_PER_MEMBER = 10_000_000_000;

type Port = readonly [ClientProfile, Address];

/** The open connections of one node. It accepts them, and releases what they hold when they close. */
export class Clients {
  readonly ledger: NodeLedger;
  readonly fanout: Fanout;
  readonly lingering: Lingering;
  readonly places: Places;
  readonly readAhead: ReadAhead;
  readonly replyRoom: ReplyRoom;
  readonly sessionQueue: SessionQueue;
  readonly trunks: Trunks;
  readonly idle: IdleClients;
  private readonly options: NodeOptions;
  private readonly node: NodeServices;
  /** The client port, and then the Sentinel port, if the node has one. */
  private readonly listeners: Listener[] = [];
  private readonly open = new Set<ClientConnection>();
  private readonly memberPlaces: MemberPlaces;
  private isListening = true;
  private count = 0;
  /** The number of commands that closed connections have run. Open connections count their own. */
  private commandsOfClosed = 0;

  constructor(options: NodeOptions, node: NodeServices, memory: MemoryBudget) {
    this.ledger = new NodeLedger(options, node, memory);
    this.fanout = new Fanout(options.limits, this.ledger);
    this.lingering = new Lingering(options.limits, options.clock);
    this.places = new Places(options.limits, options.clock, options.socketsMax);
    this.places.fillsMemory = (...counts) => this.ledger.isFullWith(...counts);
    this.readAhead = new ReadAhead(options, this.ledger);
    this.replyRoom = new ReplyRoom(node, this.ledger);
    this.sessionQueue = new SessionQueue(node);
    this.idle = new IdleClients(options.clock, this.open);
    this.memberPlaces = new MemberPlaces(options.limits, options.clock);
    this.trunks = new Trunks({
      clock: options.clock,
      log: options.log,
      memory: this.ledger,
      places: this.places,
      flushLater: (trunk) => node.turns.flushLater(trunk),
    });
    this.options = options;
    this.node = node;
  }

  /** The address that clients connect to. */
  get address(): Address {
    return this.listeners[0]!.address;
  }

  /** The open connections, oldest first. */
  get connections(): ReadonlySet<ClientConnection> {
    return this.open;
  }

  /** The id of the newest connection. */
  get lastId(): number {
    return (this.node.view.self.id - 1) * IDS_PER_MEMBER + this.count;
  }

  /** The number of commands since the start of the node. */
  get commandCount(): number {
    let count = this.commandsOfClosed;
    for (const { activity } of this.open) count += activity.commands;
    return count;
  }

  /** What the node still holds for clients. The list is empty once they have all left. Only members and
   *  the probes of gateways may stay, and idle clients without a gateway. */
  leftovers(): string[] {
    const { ledger, memberPlaces, open, places, readAhead } = this;
    const trunks = [...this.trunks.all].map(({ trunk }) => trunk);
    const sum = (counts: readonly number[]) => counts.reduce((all, count) => all + count, 0);
    return leftoversOf({
      places: places.size + memberPlaces.taken.size - open.size - trunks.length,
      'clients of gateways': [...open].filter(({ gateway }) => gateway !== null).length,
      links: sum(trunks.map(({ linkCount }) => Math.max(0, linkCount - 1))),
      'borrowed bytes': sum(trunks.map(({ sender }) => sender.borrowedBytes)),
      bytes: ledger.usedBytes,
      'bytes of objects': ledger.objectBytes,
      uploads: ledger.uploads.size,
      'postponed reads': this.replyRoom.size,
      'links in the queue of sessions': this.sessionQueue.size,
      'bytes to read ahead': readAhead.reservedBytes,
    });
  }

  listen(address: Address, done: Listening): void {
    const port = this.node.sentinel?.port ?? 0;
    const ports: Port[] = [[profileOfClientPort(this.options), address]];
    if (port !== 0) ports.push([ONLY_SENTINEL, { host: address.host, port }]);
    this.listenAt(ports, done);
  }

  /** Opens the ports in order, and stops at the first error. */
  private listenAt([first, ...rest]: readonly Port[], done: Listening): void {
    const [profile, address] = first!;
    const accept = (stream: Stream, remote: Address) => this.accept(stream, remote, profile, null);
    const proceed = (error: string | null) => {
      if (error !== null || rest.length === 0) done(error, address);
      else this.listenAt(rest, done);
    };
    this.listeners.push(this.options.network.listen(address, accept, proceed, true));
  }

  /** @param trunk carries the stream; null if that is a socket */
  private accept(
    stream: Stream,
    remote: Address,
    profile: ClientProfile,
    trunk: Occupant | null,
  ): StreamHandlers {
    const { node } = this;
    this.count++;
    const connection = new ClientConnection(stream, node, this.lastId, remote, profile);
    const { socket } = connection;
    const origin = { host: remote.host, trunk };
    // Lettuce asks the next Sentinel only if it can't connect to this one.
    if (profile.isOnlySentinel && node.sentinel!.isCutOff) socket.shed();
    else if (!this.tryPlace(connection, origin, null))
      return this.acceptBeyondLimit(connection, origin);
    return socket;
  }

  /** Admits the connection if there is a place for it. */
  private tryPlace(connection: ClientConnection, origin: Origin, extra: Extra | null): boolean {
    if (!this.places.makeRoom(origin, extra)) return false;
    this.places.enter(connection, origin, extra);
    this.admit(connection);
    return true;
  }

  private admit(connection: ClientConnection): void {
    this.node.stats.accepted++;
    this.open.add(connection);
    this.lingering.entered(connection);
  }

  private acceptBeyondLimit(connection: ClientConnection, origin: Origin): StreamHandlers {
    const { lingering, memberPlaces, node, places } = this;
    const handlers = memberPlaces.examine(connection, node.view.members, (kind) => {
      if (kind === 'member') this.admit(connection);
      else if (kind === null || !this.tryPlace(connection, origin, kind)) {
        node.stats.refused++;
        connection.socket.refuse();
      }
    });
    if (
      memberPlaces.undecided.size > Math.max(0, lingering.refusalsLeft - places.borrowedSockets)
    ) {
      node.stats.refused++;
      const [oldest] = memberPlaces.undecided.keys();
      oldest!.shed();
    }
    return handlers;
  }

  /** Each link of the trunk becomes a client of the same port and from the same address. */
  openTrunk(
    former: ClientConnection,
    stream: Stream,
    profile: ClientProfile,
    greeting: Greeting,
  ): AcceptedTrunk {
    const { remote } = former;
    const accept = (link: Stream, trunk: Occupant) =>
      this.isListening ? this.accept(link, remote, profile, trunk) : null;
    const charge = (bytes: number) =>
      bytes === 0
        ? this.ledger.left(former)
        : this.ledger.charge(former, { buffers: bytes, objects: 0, args: 0 }, false);
    if (stream.lacksHeartbeats) this.trunks.warnOfProxy(remote.host);
    return new AcceptedTrunk(this.trunks, { stream, host: remote.host, accept, charge }, greeting);
  }

  flushAll(): void {
    for (const { socket } of this.open) socket.flushLater();
  }

  /** Ends the connections of users who were deleted or turned off (`Identity.review`). The client that
   *  has made the change still gets its reply. */
  reviewLogins(hasSkipped: boolean): void {
    this.endConnections(({ identity }) => !identity.review(hasSkipped), !hasSkipped);
  }

  /** Ends the connections whose SELECT was refused, once the cluster has got its databases. Otherwise a
   *  program would use database 0 on its old connections, and another on new ones. */
  databasesAdded(): void {
    this.endConnections(({ rejectedModes }) => rejectedModes.isSelectRefused, true);
  }

  /** @param isFinal false if a gateway may try to log its client in again */
  private endConnections(
    mustEnd: (connection: ClientConnection) => boolean,
    isFinal: boolean,
  ): void {
    for (const connection of this.open) {
      if (!mustEnd(connection)) continue;
      const { socket } = connection;
      if (isFinal) socket.expel(socket.deferred !== null);
      else if (socket.deferred === null) socket.finish();
      else socket.shed();
    }
  }

  /** Logs the error, because the client never learns why its connection has ended. */
  closesInsteadOf({ text }: ErrorReply): void {
    this.options.log({
      level: 'warn',
      event: 'client-disconnected',
      message: `Closed the connection of a Redis client instead of answering: ${text}`,
      fields: { error: text },
      change: { about: 'client-disconnected', state: 'closed' },
    });
  }

  /** Closes a connection whose invariant is broken. In the simulator, that fails the run as every
   *  assertion does. */
  violated({ id, socket }: ClientConnection, invariant: string): void {
    const { log, probe } = this.options;
    assert(probe === null, () => `client ${id}: ${invariant}`);
    log({
      level: 'error',
      event: 'connection-bug',
      message: `Closed the connection of client ${id} because of a bug in DKVS: ${invariant}`,
      fields: { client: id, invariant },
      change: { about: 'connection-bug', state: invariant },
    });
    socket.shed();
  }

  /** Called once for each connection. */
  closed(connection: ClientConnection): void {
    if (this.open.delete(connection)) {
      this.commandsOfClosed += connection.activity.commands;
      this.node.measurements.closed(connection);
    }
    this.ledger.left(connection);
    this.lingering.left(connection);
    this.places.leave(connection);
    this.memberPlaces.left(connection);
    this.readAhead.release(connection);
    this.replyRoom.refuse(connection, withdrawn);
    this.sessionQueue.left(connection);
    this.node.backups.letGo(connection);
    connection.socket.deferred?.abandon?.();
    this.node.subscriptions.leave(connection);
  }

  // The steps of a shutdown, in their order.

  stopListening(): void {
    this.isListening = false;
    for (const listener of this.listeners) listener.close();
  }

  finishAll(): void {
    for (const { socket } of this.open) socket.finish();
  }

  /** No turn will send the queued messages, so the streams get them now, as far as the memory allows. A
   *  subscriber with a cursor gets them from the next node. */
  private emptyQueues(): void {
    let bytesLeft = this.ledger.bytesMax - this.ledger.usedBytes;
    for (const { cursor, output, socket } of this.open) {
      const { queuedBytes } = output;
      if (queuedBytes === 0) continue;
      if (cursor === null && queuedBytes <= bytesLeft) {
        bytesLeft -= queuedBytes;
        output.sendQueue();
      }
      output.discard();
      socket.flush();
    }
  }

  close(): void {
    for (const connection of this.memberPlaces.undecided.keys()) connection.shed();
    this.emptyQueues();
    this.trunks.close();
    this.idle.setTimeout(0);
    this.ledger.close();
    this.lingering.close();
  }
}
