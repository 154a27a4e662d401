import { bytesOf } from '../../base/bytes/bytes.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import type { Stream, StreamHandlers } from '../../platform/network.ts';
import { ACCEPTED, type Greeting } from '../../protocol/trunk/greeting.ts';
import { Trunk, type TrunkOwner } from '../../protocol/trunk/trunk.ts';
import type { Occupant, Places } from './places/places.ts';

// The node's end of protocol/trunk/trunk.ts.

/** A node that reads or is busy sends a sign of life this often. */
const HEARTBEAT_MS = 100;
/** A gateway probes more often than this. So input after such a long silence may have been delayed. */
const LATE_MS = 500;
/** A trunk's links may borrow this share of the spare memory: half of the clients' memory limit, minus
 *  what the clients use. */
const OFFERED_SHARE = 1 / 4;
/**
 * This much of a trunk's output counts toward no client's memory, like a socket's buffer in the kernel.
 * Otherwise, a congested trunk would hold more than any of its links, and be closed first when memory is
 * full.
 */
const FREE_BYTES_PER_LINK = 4096;
const FREE_BYTES_MAX = 1024 * 1024;

/** What all trunks need of their node. */
export interface TrunkNode {
  readonly clock: Clock;
  readonly log: Log;
  readonly memory: { readonly roomBytes: number; readonly usedBytes: number };
  readonly places: Places;
  /** Has `flush` called when the clients have written the replies of this turn. */
  flushLater(trunk: { flush(): void }): void;
}

/** The connection that has become a trunk. */
export interface TrunkConnection {
  readonly stream: Stream;
  readonly host: string;
  /** Makes a link a client. @returns null if the node takes no new ones */
  accept(link: Stream, trunk: Occupant): StreamHandlers | null;
  /** Counts the connection's unsent bytes as a client's memory. May disconnect any client. */
  charge(bytes: number): void;
}

/** The trunks of all gateways at one node. */
export class Trunks {
  readonly node: TrunkNode;
  readonly all: Set<AcceptedTrunk> = new Set();
  /** The last trunk that has opened a link, by the host and name of its gateway. */
  readonly current: Map<string, AcceptedTrunk> = new Map();
  isClosed = false;
  private heartbeatAtMs = Number.NEGATIVE_INFINITY;

  constructor(node: TrunkNode) {
    this.node = node;
  }

  /** Called regularly during long work. */
  stillBusy(nowMs: number): void {
    if (nowMs - this.heartbeatAtMs < HEARTBEAT_MS) return;
    this.heartbeatAtMs = nowMs;
    for (const { trunk } of this.all) trunk.sendHeartbeatNow();
  }

  /** Called for a trunk that can't carry heartbeats during a slow command. */
  warnOfProxy(host: string): void {
    this.node.log({
      level: 'warn',
      event: 'tls-heartbeats',
      message:
        `The gateway at ${host} seems to be behind a proxy that ends TLS, so it takes a slow command ` +
        'for a failure, and retries it. Let the proxy pass TLS through',
      fields: { host },
      change: { about: 'tls-heartbeats', state: 'gateway' },
    });
  }

  /** Ends each trunk after the last replies of its links. */
  close(): void {
    this.isClosed = true;
    for (const accepted of this.all) accepted.end();
  }
}

export class AcceptedTrunk implements StreamHandlers, TrunkOwner, Occupant {
  readonly trunk: Trunk;
  private readonly trunks: Trunks;
  private readonly connection: TrunkConnection;
  private readonly gateway: string;
  private readonly number: number;
  private readAtMs: number;
  private heartbeatAtMs = Number.NEGATIVE_INFINITY;
  private chargedBytes = 0;

  constructor(trunks: Trunks, connection: TrunkConnection, { name, number }: Greeting) {
    const { clock, places } = trunks.node;
    this.trunks = trunks;
    this.connection = connection;
    this.gateway = `${connection.host} ${name}`;
    this.number = number;
    this.readAtMs = clock.now();
    this.trunk = new Trunk(connection.stream, clock, this);
    trunks.all.add(this);
    places.enter(this, { host: connection.host, trunk: null }, null);
    places.usedByGateway(this);
    connection.stream.keepSendingWhileBlocked?.();
    connection.stream.write(bytesOf(ACCEPTED));
    this.trunk.start();
  }

  end(): void {
    this.trunk.end();
  }

  destroy(): void {
    this.trunk.destroy();
  }

  // The members of `Occupant`.

  get isInUse(): boolean {
    return this.trunks.node.places.hasUsers(this);
  }

  shed(): void {
    this.destroy();
  }

  // The members of `TrunkOwner`.

  get spareBytes(): number {
    const { roomBytes, usedBytes } = this.trunks.node.memory;
    return OFFERED_SHARE * Math.max(0, roomBytes / 2 - usedBytes);
  }

  readonly accept = (link: Stream): StreamHandlers | null => {
    if (this.trunk.linkCount === 1 && !this.becomeCurrent()) return null;
    return this.connection.accept(link, this);
  };

  /**
   * Closes the gateway's previous trunk, because the gateway's reset of a silent trunk may never arrive.
   * Its links would count as clients, and keep waiting, until TCP gives up.
   * @returns false if this trunk itself has been replaced
   */
  private becomeCurrent(): boolean {
    const { current } = this.trunks;
    const other = current.get(this.gateway) ?? this;
    if (other.number > this.number) return false;
    if (other !== this) other.destroy();
    current.set(this.gateway, this);
    return true;
  }

  flushLater(): void {
    const { isClosed, node } = this.trunks;
    // A node that has closed takes no more turns.
    if (isClosed) node.clock.soon(() => this.flush());
    else node.flushLater(this);
  }

  flush(): void {
    const { trunk } = this;
    trunk.flush();
    const freeBytes = Math.min(trunk.linkCount * FREE_BYTES_PER_LINK, FREE_BYTES_MAX);
    this.charge(trunk.isClosed ? 0 : Math.max(0, trunk.sender.unsentBytes - freeBytes));
  }

  private charge(bytes: number): void {
    if (bytes === this.chargedBytes) return;
    this.chargedBytes = bytes;
    this.connection.charge(bytes);
  }

  heard(): void {}

  closed(violation: string | null): void {
    const { all, current, node } = this.trunks;
    const { host } = this.connection;
    all.delete(this);
    node.places.leave(this);
    if (current.get(this.gateway) === this) current.delete(this.gateway);
    this.charge(0);
    if (violation === null) return;
    node.log({
      level: 'warn',
      event: 'client-disconnected',
      message: `Closed the connection of the gateway at ${host}, because ${violation}`,
      fields: { error: violation },
      change: { about: 'client-disconnected', state: 'bad frame' },
    });
  }

  // The events of the network.

  onOpen(): void {}

  onBytes(chunk: Uint8Array): void {
    const { trunk } = this;
    const nowMs = this.trunks.node.clock.now();
    // No new ping is sent while one is unanswered. Otherwise, a busy node could hold input forever.
    if (nowMs - this.readAtMs > LATE_MS && !trunk.isInputInDoubt) trunk.doubtInput();
    this.readAtMs = nowMs;
    if (nowMs - this.heartbeatAtMs >= HEARTBEAT_MS) {
      this.heartbeatAtMs = nowMs;
      trunk.sendHeartbeat();
    }
    trunk.onBytes(chunk);
  }

  onEnd(): void {
    this.trunk.onEnd();
  }

  onDrain(): void {
    this.trunk.onDrain();
  }

  onClose(): void {
    this.trunk.onClose('reset');
  }
}
