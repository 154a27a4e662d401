import { assert } from '../../base/assert.ts';
import type { Address, Listener, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Listening } from '../../replica/service.ts';
import { modeOfClientPort, type NodeOptions } from '../options.ts';
import type { ServerMode } from '../sentinel/server-mode.ts';
import { ClientConnection } from './client-connection.ts';
import { ClientLimits } from './client-limits.ts';
import type { NodeServices } from './node-services.ts';
import { ReadAhead } from './read-ahead.ts';

/** The open connections of one node. It accepts them, and releases what they hold when they close. */
export class Clients {
  readonly limits: ClientLimits;
  readonly readAhead: ReadAhead;
  private readonly options: NodeOptions;
  private readonly node: NodeServices;
  /** The client port, and then the Sentinel port if there is one. */
  private readonly listeners: Listener[] = [];
  private readonly open = new Set<ClientConnection>();
  private newestId = 0;
  /** The number of commands that closed connections have run. Open connections count their own. */
  private commandsOfClosed = 0;

  constructor(options: NodeOptions, node: NodeServices) {
    this.limits = new ClientLimits(options);
    this.readAhead = new ReadAhead(options, this.limits);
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
    return this.newestId;
  }

  /** The number of commands since the start of the node. */
  get commandCount(): number {
    let count = this.commandsOfClosed;
    for (const { activity } of this.open) count += activity.commands;
    return count;
  }

  listen(address: Address, done: Listening): void {
    const port = this.node.sentinel?.port ?? 0;
    this.listenAs(modeOfClientPort(this.options), address, (error) => {
      if (error !== null || port === 0) done(error, address);
      else this.listenAs('sentinel', { host: address.host, port }, done);
    });
  }

  private listenAs(mode: ServerMode, address: Address, done: Listening): void {
    const { network } = this.options;
    const accept = (stream: Stream, remote: Address) => this.accept(stream, remote, mode);
    this.listeners.push(network.listen(address, accept, (error) => done(error, address)));
  }

  private accept(stream: Stream, remote: Address, mode: ServerMode): StreamHandlers {
    const { limits, node, open } = this;
    this.newestId++;
    const connection = new ClientConnection(stream, node, this.newestId, remote, mode);
    const { socket } = connection;
    // Lettuce asks the next Sentinel only if it can't connect to this one.
    if (mode === 'sentinel' && node.sentinel!.isCutOff) socket.shed();
    else if (limits.hasRoom(open.size)) {
      node.stats.accepted++;
      open.add(connection);
      limits.entered(connection);
    } else {
      node.stats.refused++;
      if (limits.mayRefuse) socket.refuse();
      else socket.shed();
    }
    return socket;
  }

  flushAll(): void {
    for (const { socket } of this.open) socket.flushLater();
  }

  /** Ends the connections of users who were deleted or turned off (`Identity.review`). The client that
   *  has made the change still gets its reply. */
  reviewLogins(hasSkipped: boolean): void {
    this.endConnections(({ identity }) => !identity.review(hasSkipped));
  }

  /** Ends the connections whose SELECT was refused, once the cluster has got its databases. Otherwise a
   *  program would use database 0 on its old connections, and another on new ones. */
  databasesAdded(): void {
    this.endConnections(({ rejectedModes }) => rejectedModes.isSelectRefused);
  }

  private endConnections(mustEnd: (connection: ClientConnection) => boolean): void {
    for (const connection of this.open) {
      if (!mustEnd(connection)) continue;
      const { socket } = connection;
      if (socket.deferred === null) socket.finish();
      else socket.shed();
    }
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
      news: { about: 'connection-bug', state: invariant },
    });
    socket.shed();
  }

  /** Called once for each connection. */
  closed(connection: ClientConnection): void {
    if (this.open.delete(connection)) this.commandsOfClosed += connection.activity.commands;
    this.limits.left(connection);
    this.readAhead.release(connection);
    this.node.backups.letGo(connection);
    connection.socket.deferred?.abandon?.();
    this.node.subscriptions.leave(connection);
  }

  // The steps of a shutdown, in their order.

  stopListening(): void {
    for (const listener of this.listeners) listener.close();
  }

  finishAll(): void {
    for (const { socket } of this.open) socket.finish();
  }

  close(): void {
    this.limits.close();
    this.readAhead.close();
  }
}
