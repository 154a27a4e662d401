import type { Timer } from '../../platform/clock.ts';
import { redirectDetailsIn } from '../../protocol/announced.ts';
import { leaderIn } from '../../protocol/errors.ts';
import { type Address, formatAddress, parseAddress } from '../address.ts';
import type { Sessions } from '../requests/write.ts';
import { inBackground, type Transport } from '../transport.ts';
import type { Connection } from './connection.ts';
import type { Finding, NodeError } from './findings.ts';
import { KnownNode, type NodeContext, type Origin } from './known-node.ts';
import { NodeWatch } from './node-watch.ts';
import { Readers } from './readers.ts';
import { SuccessorSearch } from './successor.ts';
import { TwoAddresses } from './two-addresses.ts';

/** The most nodes that the client remembers, which limits what redirects can add. No cluster has this
 *  many. */
const NODES_MAX = 32;
/** How old the list of members may be when a node replies. */
const MEMBERS_VALID_MS = 1000;
/** How often an idle client asks for the members, because new ones may replace all that it knows. */
const MAINTENANCE_MS = 5000;

/**
 * What a client knows about its cluster: the addresses, the members and the leader. Commands, feeds,
 * subscriptions and backups all reach the cluster through it (docs/internals/client.md).
 */
export class Nodes {
  readonly readers: Readers;
  readonly watch: NodeWatch;
  private readonly transport: Transport;
  private readonly context: NodeContext;
  private readonly byName = new Map<string, KnownNode>();
  private readonly addresses = new TwoAddresses(this.byName);
  /** Where commands for the leader go: the leader itself, or a node that forwards them. */
  private leader: KnownNode | null = null;
  /** The leader that was last reported to diagnostics listeners. */
  private reportedLeader = '';
  /** The addresses of the members that serve, as the cluster has last said. */
  private members: ReadonlySet<string> = new Set();
  private membersAskedMs = Number.NEGATIVE_INFINITY;
  /** The searches for a new leader, by the connection on which the old one is silent. */
  private readonly searches = new Map<Connection, SuccessorSearch>();
  private maintenance: Timer | null = null;

  /** @param silentAfterMs a node whose reply has been pending for longer gets no new commands */
  constructor(
    transport: Transport,
    silentAfterMs: number,
    given: readonly Address[],
    sessions: Sessions | null,
  ) {
    this.transport = transport;
    this.context = {
      transport,
      sessions,
      silentAfterMs,
      clusterIds: new Set(),
      latestClusterId: null,
      gateways: new Set(),
      connections: new Set(),
      probed: (node) => this.probed(node),
    };
    this.readers = new Readers(transport.clock, () => this.all.filter((one) => this.isMember(one)));
    this.watch = new NodeWatch(inBackground(transport).clock, () => this.all);
    for (const address of given) this.add(address, 'given');
  }

  /** The nodes of the cluster, in the order in which the client learned of them. */
  get all(): readonly KnownNode[] {
    return [...this.byName.values()].filter(({ origin }) => origin !== 'addressed');
  }

  get clusterId(): string | null {
    return this.context.latestClusterId;
  }

  /** The node at an address that the program has chosen for a command. */
  at(address: Address): KnownNode {
    const known = this.byName.get(formatAddress(address));
    if (known !== undefined) return known;
    this.makeRoom();
    return this.add(address, 'addressed');
  }

  /** The node that a redirect names; null if it names none, or the client knows too many. */
  leaderIn(redirect: NodeError, from: KnownNode): KnownNode | null {
    const address = parseAddress(leaderIn(redirect.text));
    if (address === null) return null;
    const details = redirectDetailsIn(redirect);
    if (details !== null) {
      this.addresses.answered(from, details.from);
      this.addresses.learn({ id: details.id, address, announced: parseAddress(details.announced) });
    }
    return this.discover(address, from);
  }

  /**
   * The member that another node has named, at the better of its addresses; null if the client knows too
   * many nodes.
   * @param other a node that is known to be another member
   */
  discover(memberAddress: Address, other: KnownNode | null = null): KnownNode | null {
    return this.discoverAt(
      this.addresses.best(formatAddress(memberAddress), other) ?? memberAddress,
    );
  }

  private discoverAt(address: Address): KnownNode | null {
    const known = this.byName.get(formatAddress(address));
    known?.discovered();
    return known ?? (this.makeRoom() ? this.add(address, 'discovered') : null);
  }

  /** The next node to try: the leader, else a member, else any other; null if all were tried. */
  choose(tried: ReadonlySet<string>): KnownNode | null {
    const { leader } = this;
    if (leader !== null && !tried.has(leader.name)) return leader;
    const others = this.all.filter(({ name }) => !tried.has(name));
    return others.find((node) => this.isMember(node)) ?? others[0] ?? null;
  }

  /** Whether a node serves. Another address of a member counts while its own isn't connected. */
  isMember({ memberName, name, wasReached }: KnownNode): boolean {
    if (this.members.size === 0 || this.members.has(name)) return true;
    const own = this.bestName(memberName);
    return wasReached && this.members.has(own) && !this.byName.get(own)?.connection?.isOpen;
  }

  private bestName(memberName: string): string {
    const best = this.addresses.best(memberName);
    return best === null ? memberName : formatAddress(best);
  }

  /** The connection for commands to the leader, if it is known and answers. */
  leaderConnection(): Connection | null {
    return this.leader?.answering ?? null;
  }

  isLeader(node: KnownNode): boolean {
    return this.leader === node;
  }

  learnLeader(node: KnownNode): void {
    if (node !== this.leader) {
      this.leader = node;
      // The old leader may have been replaced by a new member, so the list is refreshed.
      this.membersAskedMs = Number.NEGATIVE_INFINITY;
    }
    if (node.name === this.reportedLeader || node.connection?.forwards) return;
    this.reportedLeader = node.name;
    this.transport.reports?.leader.publish({ node: node.name });
  }

  /** Stops treating a node as the leader, because it has stepped down or can't be reached. */
  doubtLeader(node: KnownNode): void {
    if (this.leader === node) this.leader = null;
    node.avoid();
  }

  /**
   * Takes a redirect. If the client can't reach the leader, it asks the node to forward its commands
   * instead. A node that doesn't forward for other clients either ignores that, and redirects again.
   * @returns whether the command should be sent on the same connection again
   */
  redirected(from: KnownNode, connection: Connection, leader: KnownNode): boolean {
    // Behind a port-forward, the leader's address can lead to the node that has named it.
    const isUnreachable = leader === from || leader.isUnreachable(connection.roundTripMs);
    const fallsBack = isUnreachable && !connection.forwards && connection.isOpen;
    if (fallsBack) connection.setForwarding(true);
    if (fallsBack) this.leader = from;
    else this.learnLeader(leader);
    return fallsBack;
  }

  /** Called when a node has answered. It is asked for the members, unless the list is recent. */
  replied({ address }: Connection): void {
    const nowMs = this.transport.clock.now();
    if (nowMs - this.membersAskedMs < MEMBERS_VALID_MS) return;
    const node = this.byName.get(formatAddress(address));
    if (node === undefined || node.origin === 'addressed') return;
    this.membersAskedMs = nowMs;
    node.probe('members');
    const { leader } = this;
    if (!leader?.connection?.forwards) return;
    // The client keeps trying to reach the leader itself.
    leader.probe('members');
    const named = leader.namedLeader && this.discover(leader.namedLeader);
    if (named?.errorCode !== 'login-refused') named?.probe('members');
  }

  /**
   * Must be called when a write waits for a node that is silent. If another node leads by now, and this
   * one is frozen or unreachable, the connection is closed, long before the write's deadline.
   * @returns a function that must be called once, when the write no longer waits
   */
  searchSuccessor(silent: KnownNode, connection: Connection): () => void {
    const others = () => this.all.filter((node) => node !== silent);
    if (others().length === 0) return () => {};
    const found = (leader: KnownNode) => {
      if (leader.leads) this.learnLeader(leader);
      const finding = leader.leads ? `${leader.name} leads now` : 'the cluster has lost it';
      connection.destroy(`it does not answer, and ${finding}`, 'silent');
    };
    const search =
      this.searches.get(connection) ??
      new SuccessorSearch(this.transport, silent, connection.nodeId, others, found);
    this.searches.set(connection, search);
    search.waiting++;
    return () => {
      if (--search.waiting > 0) return;
      search.close();
      this.searches.delete(connection);
    };
  }

  /** The state of every node. A member that answers at another address is listed only with that. */
  findings(): readonly Finding[] {
    const { all } = this;
    const aliases = all.filter((node) => node.isAlias && node.finding.state === 'answers');
    // Of a member's two addresses, the one that was reached counts, or else the one that was tried first.
    const isSecond = (node: KnownNode) => {
      const twin = all.find(({ name }) => name === this.addresses.twinOf(node.name));
      if (twin === undefined || twin.isAlias) return false;
      return twin.wasReached === node.wasReached
        ? all.indexOf(twin) < all.indexOf(node)
        : twin.wasReached;
    };
    const hasAlias = ({ name }: KnownNode) =>
      aliases.some(({ memberName }) => [name, this.addresses.twinOf(name)].includes(memberName));
    const isListed = (node: KnownNode) =>
      node.origin === 'given' || !(hasAlias(node) || isSecond(node));
    return all.filter(isListed).map(({ finding }) => finding);
  }

  destroy(reason: string): void {
    this.maintenance?.cancel();
    for (const connection of this.context.connections) connection.destroy(reason);
  }

  private probed(node: KnownNode): void {
    const { hasLeader, members } = node.state;
    for (const member of members) {
      if (member.isSelf) this.addresses.answered(node, node.memberName);
      // A node that has restarted doesn't know what the members announce that it hasn't heard from.
      if (member.announced !== null || (hasLeader && member.isServing))
        this.addresses.learn(member);
    }
    // A node without a leader may have been removed long ago, so its list only adds addresses.
    if (members.length > 0 && (hasLeader !== false || this.members.size === 0)) {
      const serving = members.filter(({ isServing }) => isServing);
      this.members = new Set(serving.map(({ address }) => this.bestName(formatAddress(address))));
    }
    for (const { address } of members) this.discover(address);
    // The node that names the members may die before the client has found out where it reaches them.
    for (const address of this.addresses.fallbacks()) this.discoverAt(address);
    if (node.leads) this.endForwarding(node);
    if (members.length > 0) this.planMaintenance(MAINTENANCE_MS);
    for (const search of this.searches.values()) search.probed(node);
    this.watch.probed(node);
  }

  /** Sends commands to the leader again, which has answered a probe. */
  private endForwarding(leader: KnownNode): void {
    const wasForwarding = this.leader?.connection?.forwards === true;
    for (const connection of this.context.connections) connection.setForwarding(false);
    if (wasForwarding) this.learnLeader(leader);
  }

  /** Asks for the members after this time, unless a node names them before. */
  private planMaintenance(delayMs: number): void {
    const { connectMs = 0, maintenanceClock: clock } = this.transport;
    if (clock === undefined) return;
    this.maintenance?.cancel();
    this.maintenance = clock.timer(clock.now() + delayMs, () => {
      // A pending dial keeps a process running, so the next round begins after this one's have ended.
      this.planMaintenance(MAINTENANCE_MS + connectMs);
      const nodes = this.all.filter((node) => node.answering || node.errorCode !== 'login-refused');
      const healthy = nodes.find(
        (node) => node.answering !== null && node.state.hasLeader !== false && this.isMember(node),
      );
      for (const node of healthy === undefined ? nodes : [healthy]) node.probe('members');
    });
  }

  private add(address: Address, origin: Origin): KnownNode {
    const node = new KnownNode(this.context, address, origin);
    this.byName.set(node.name, node);
    return node;
  }

  /** Makes room for another node. @returns false if all are given, members, or in use */
  private makeRoom(): boolean {
    if (this.byName.size < NODES_MAX) return true;
    for (const [name, { connection, origin }] of this.byName) {
      const isNeeded = origin === 'given' || connection !== null || this.members.has(name);
      if (!isNeeded) return this.byName.delete(name);
    }
    return false;
  }
}
