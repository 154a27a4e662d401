import { errorCode } from '../../protocol/errors.ts';
import type { ConnectionErrorCode } from '../../protocol/resp/command-connection.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import { type Address, formatAddress } from '../address.ts';
import type { Sessions } from '../requests/write.ts';
import type { Transport } from '../transport.ts';
import { type Attempt, Connection, type ConnectionOwner, SILENT_MS_MAX } from './connection.ts';
import type { Finding } from './findings.ts';
import type { Route } from './handshake.ts';
import {
  ASK_HEALTH,
  ASK_MEMBERS,
  CATCH_UP,
  type NodeState,
  stateIn,
  UNKNOWN_STATE,
} from './node-state.ts';
import { PriorityConnection } from './priority-connection.ts';

/** A connection on which a reply has been pending for this long is replaced: after a network partition,
 *  TCP may wait much longer before it sends again. */
const REPLACE_AFTER_MS = 1000;
/** How often the client may dial a load balancer again to get a node that has a leader. */
const REDIAL_MS = 500;
/** A node whose reply has been pending for this long is reported as silent. One that waits for a leader
 *  may take a second. */
const SILENT_MS = 1200;
/** For this long after a failure, a node gets no reads that other nodes can answer. */
const AVOID_MS = 1000;
/** A node counts as unreachable if no connection has opened for this long, apart from round trips. By
 *  then, a leader that has died is usually replaced. */
const UNREACHABLE_MS = 500;
/** The round trips of TCP, TLS and the handshake. */
const OPENING_ROUND_TRIPS = 3;

/** What all nodes of one client share. */
export interface NodeContext {
  readonly transport: Transport;
  readonly sessions: Sessions | null;
  /** A node whose reply has been pending for longer gets no new commands. */
  readonly silentAfterMs: number;
  /** The cluster ids that the given addresses have shown. A restored cluster has a new one. */
  readonly clusterIds: Set<string>;
  /** The cluster id that a node of `Nodes.all` has shown most recently; null if none has. */
  latestClusterId: string | null;
  /** The given addresses that have turned out to be gateways. */
  readonly gateways: Set<KnownNode>;
  /** All connections that aren't closed. */
  readonly connections: Set<Connection>;
  /** Called when a node has answered a probe. */
  probed(node: KnownNode): void;
}

/**
 * How the client has learned of an address.
 *
 * - `given`: the program has named it as a node of its cluster. It is trusted, and never forgotten.
 * - `discovered`: a node has named it. From here, it may lead to another cluster.
 * - `addressed`: the program has only sent single commands to it.
 */
export type Origin = 'given' | 'discovered' | 'addressed';

/** One address, with everything that the client knows about it. All connections to it begin here. */
export class KnownNode implements ConnectionOwner {
  readonly address: Address;
  readonly name: string;
  origin: Origin;
  /** The connection that all ordinary commands share; null if there is none. */
  connection: Connection | null = null;
  readonly priority: PriorityConnection;
  /** How the last connection ended; null: there was none, or this side ended it. */
  errorCode: ConnectionErrorCode | null = null;
  /** The answer to the last probe. */
  state: NodeState = UNKNOWN_STATE;
  /** Until this time, reads avoid this node if others can answer them. */
  avoidedUntilMs = Number.NEGATIVE_INFINITY;
  probedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether any connection to this address has ever opened. */
  wasReached = false;
  /** The id of the node that the last connection has reached; null if it is unknown. */
  nodeId: string | null = null;
  private readonly context: NodeContext;
  private clusterId: string | null = null;
  /** Since when the client has dialled without success; infinite if the last connection has opened. */
  private dialledAtMs = Number.POSITIVE_INFINITY;
  private redialAtMs = Number.NEGATIVE_INFINITY;
  /** The commands of the probe in flight on the shared connection. */
  private probing: readonly Attempt[] = [];
  /** False if the user has no permission for `ASK_HEALTH`. */
  private mayAskHealth = true;

  constructor(context: NodeContext, address: Address, origin: Origin) {
    this.context = context;
    this.address = address;
    this.name = formatAddress(address);
    this.origin = origin;
    this.priority = new PriorityConnection(
      context.transport.clock,
      context.silentAfterMs,
      (onOpen) => this.dialPriority(onOpen),
    );
  }

  private get nowMs(): number {
    return this.context.transport.clock.now();
  }

  /** Opens a connection. @param sessions null: it sends no writes with a session */
  dial(transport: Transport, sessions: Sessions | null = null): Connection {
    this.dialledAtMs = Math.min(this.dialledAtMs, this.nowMs);
    const connection = new Connection(transport, this, sessions);
    this.context.connections.add(connection);
    return connection;
  }

  /** A failure of this connection doesn't count against the node, whose shared one may work. */
  private dialPriority(opened: () => void): Connection {
    const { connections, sessions, transport } = this.context;
    const owner: ConnectionOwner = {
      route: this.route,
      needsProof: this.needsProof,
      identified: (clusterId) => this.identified(clusterId),
      opened,
      closed: (closed) => void connections.delete(closed),
    };
    const connection = new Connection(transport, owner, sessions);
    connections.add(connection);
    return connection;
  }

  /** The shared connection, opened if necessary; null while the node leaves a request unanswered. */
  connect(): Connection | null {
    const { sessions, silentAfterMs, transport } = this.context;
    const { connection } = this;
    const silentMs = connection?.silentMs() ?? 0;
    const openingMs = connection?.isOpen ? 0 : (transport.connectMs ?? 0);
    if (connection !== null && silentMs > Math.max(openingMs, REPLACE_AFTER_MS)) {
      this.retire(connection);
    } else if (silentMs > silentAfterMs) return null;
    this.connection ??= this.dial(transport, sessions);
    return this.connection;
  }

  /** Called when a renewal has met silence. A NAT may have forgotten the shared connection, too. */
  retireIfUnheard(): void {
    const { connection } = this;
    if (connection?.isOpen && !connection.hasHeardWithin(SILENT_MS_MAX)) this.retire(connection);
  }

  private retire(connection: Connection): void {
    for (const attempt of this.probing) connection.withdraw(attempt);
    connection.retire();
    this.connection = null;
    this.probing = [];
  }

  /** Called when the node has said that it has no leader. Unless the address is that node's own, it may
   *  be a load balancer, where a new connection can reach a node that has one. */
  foundLeaderless(connection: Connection): void {
    const isOwn = this.origin !== 'given' || (this.state.members.length > 0 && !this.isAlias);
    if (!isOwn) this.priority.retire(connection);
    if (isOwn || connection !== this.connection || this.nowMs < this.redialAtMs) return;
    this.redialAtMs = this.nowMs + REDIAL_MS;
    this.errorCode = null;
    this.retire(connection);
  }

  /** The shared connection, if it is open and answers; otherwise null. */
  get answering(): Connection | null {
    const { connection } = this;
    const isAnswering = connection?.isOpen && connection.silentMs() <= this.context.silentAfterMs;
    return isAnswering ? connection : null;
  }

  /**
   * Asks the node for its state, unless a probe is in flight.
   * @param purpose only for `health` does a user without permission for CLUSTER send a read instead
   */
  probe(purpose: 'members' | 'health'): void {
    const connection = this.connect();
    if (connection === null || this.probing.length > 0) return;
    this.probedAtMs = this.nowMs;
    const isRead = purpose === 'health' && !this.mayAskHealth;
    let members: RespValue | null = null;
    this.probing = [
      connection.send(ASK_MEMBERS, (outcome) => {
        if (outcome.kind === 'reply') members = outcome.value;
      }),
      connection.send(isRead ? encodeRequest(CATCH_UP) : ASK_HEALTH, (outcome) => {
        if (outcome.kind !== 'reply') return;
        const { value } = outcome;
        if (!isRead)
          this.mayAskHealth = value.kind !== 'error' || errorCode(value.text) !== 'NOPERM';
        this.probing = [];
        this.state = stateIn(value, members);
        const clusterId = this.state.members[0]?.clusterId ?? null;
        if (clusterId === null || this.identified(clusterId)) this.context.probed(this);
        else connection.rejectCluster();
        if (this.state.hasLeader === false) this.foundLeaderless(connection);
      }),
    ];
  }

  /** The address of the leader, as this node has last named it; null if it hasn't. */
  get namedLeader(): Address | null {
    return this.state.members.find(({ isLeader }) => isLeader)?.address ?? null;
  }

  /** Whether the node has last said that it leads. */
  get leads(): boolean {
    return this.state.members.some(({ isLeader, isSelf }) => isLeader && isSelf);
  }

  /** The address that the cluster has for this node. It differs from `name` behind a port-forward. */
  get memberName(): string {
    const self = this.state.members.find(({ isSelf }) => isSelf);
    return self === undefined ? this.name : formatAddress(self.address);
  }

  /** Whether this address is neither the node's member address, nor one that it alone announces. */
  get isAlias(): boolean {
    if (this.memberName === this.name) return false;
    const owners = this.state.members.filter(
      ({ announced }) => announced !== null && formatAddress(announced) === this.name,
    );
    return owners.length !== 1 || !owners[0]!.isSelf;
  }

  /** Whether attempts to connect fail. @param roundTripMs how far away the cluster is */
  isUnreachable(roundTripMs: number): boolean {
    if (!this.wasReached && this.errorCode !== null) return true;
    return this.nowMs - this.dialledAtMs > UNREACHABLE_MS + OPENING_ROUND_TRIPS * roundTripMs;
  }

  avoid(): void {
    this.avoidedUntilMs = this.nowMs + AVOID_MS;
  }

  /** Notes that a node of the cluster has named this address. */
  discovered(): void {
    if (this.origin !== 'addressed') return;
    this.origin = 'discovered';
    if (this.clusterId !== null && !this.identified(this.clusterId))
      this.connection?.rejectCluster();
  }

  get finding(): Finding {
    return { address: this.address, state: stateOf(this) };
  }

  // The members of `ConnectionOwner`.

  /** A client that was given a gateway dials only given addresses. It may lack the nodes' TLS, and must
   *  not send its login across the network without it. */
  get route(): Route {
    const { address, context, origin } = this;
    if (origin === 'given')
      return { address, gateway: null, onGateway: () => context.gateways.add(this) };
    const gateways = [...context.gateways];
    const best =
      gateways.find(({ answering }) => answering !== null) ??
      gateways.find(({ errorCode }) => errorCode === null) ??
      gateways[0];
    return { address, gateway: best?.address ?? null, onGateway: null };
  }

  get needsProof(): boolean {
    return this.origin === 'discovered' && this.context.clusterIds.size > 0;
  }

  identified(clusterId: string): boolean {
    const { clusterIds } = this.context;
    this.clusterId = clusterId;
    if (this.origin === 'given') clusterIds.add(clusterId);
    if (this.needsProof && !clusterIds.has(clusterId)) return false;
    if (this.origin !== 'addressed') this.context.latestClusterId = clusterId;
    return true;
  }

  opened(nodeId: string | null): void {
    this.nodeId = nodeId;
    this.wasReached = true;
    this.dialledAtMs = Number.POSITIVE_INFINITY;
  }

  closed(connection: Connection, code: ConnectionErrorCode | null): void {
    this.context.connections.delete(connection);
    if (connection === this.connection) {
      this.connection = null;
      this.probing = [];
    } else if (this.connection !== null || code === null) return;
    this.errorCode = code;
    if (code !== null) this.avoid();
  }
}

function stateOf({ connection, errorCode: last, wasReached }: KnownNode): Finding['state'] {
  const code = last === 'login-refused' ? 'answers' : last;
  if (connection === null) return code ?? (wasReached ? 'answers' : 'untried');
  if (connection.isOpen) return connection.silentMs() > SILENT_MS ? 'silent' : 'answers';
  if (connection.isCheckingLogin) return 'checks-login';
  // While the client reconnects again and again, the last failure is the best explanation.
  if (code !== null) return code;
  if (connection.isResolving) return 'unresolved';
  return connection.isAccepted ? 'silent' : 'unreachable';
}
