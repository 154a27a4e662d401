import type { ConnectionTrouble } from '../../protocol/resp/command-connection.ts';
import { type Address, formatAddress } from '../address.ts';
import type { Sessions } from '../requests/write.ts';
import type { Transport } from '../transport.ts';
import { MEMBERS, membersIn } from './cluster-slots.ts';
import { Connection } from './connection.ts';
import type { Finding } from './findings.ts';
import { SuccessorSearch } from './successor.ts';

/** The most nodes that the client remembers, which limits what redirects can add. No cluster has this
 *  many. */
const NODES_MAX = 32;
/** A connection on which a reply has been pending for this long is replaced: after a network partition,
 *  TCP may wait much longer before it sends again. */
const REPLACE_AFTER_MS = 1000;
/** A node whose reply has been pending for this long is reported as silent. One that waits for a leader
 *  may take a second. */
const SILENT_MS = 1200;
/** A node whose reply has been pending for this long gets no reads that other nodes can answer. */
const SLOW_MS = 100;
/** For this long after a failure, a node gets no reads that other nodes can answer. */
const AVOID_MS = 1000;

/** How long the list of nodes that can answer reads is reused. */
const READERS_VALID_MS = 20;
const NO_NAMES: ReadonlySet<string> = new Set();

/** How old the list of members may be when a node replies. Members join and leave in minutes. */
const MEMBERS_VALID_MS = 1000;

interface Node {
  readonly address: Address;
  connection: Connection | null;
  /** How the last connection ended; null: there was none, or this side ended it. */
  trouble: ConnectionTrouble | null;
  /** Until this time, reads avoid this node if others can answer them. */
  avoidedUntilMs: number;
  /** The search for a new leader, which runs while commands wait for this node and it is silent. */
  search: SuccessorSearch | null;
  searchers: number;
}

/** The known nodes, with one connection each, and the last known leader. */
export class Nodes {
  private readonly transport: Transport;
  private readonly sessions: Sessions | null;
  private readonly silentAfterMs: number;
  private readonly byName: Map<string, Node> = new Map();
  private readonly connections: Set<Connection> = new Set();
  private leader: string | null = null;
  /** The leader that was last reported to diagnostics listeners. */
  private reportedLeader = '';
  /** Counts the reads that any node can answer. */
  private reads = 0;
  /** The nodes that can answer reads, and until when the client relies on that. */
  private readers: readonly Connection[] = [];
  private readersUntilMs = Number.NEGATIVE_INFINITY;
  /** The names of all members, as the cluster has last said. */
  private members: ReadonlySet<string> = new Set();
  private membersAskedMs = Number.NEGATIVE_INFINITY;

  /** @param silentAfterMs a node whose reply has been pending for longer gets no new commands */
  constructor(
    transport: Transport,
    silentAfterMs: number,
    seeds: readonly Address[],
    sessions: Sessions | null,
  ) {
    this.transport = transport;
    this.sessions = sessions;
    this.silentAfterMs = silentAfterMs;
    for (const address of seeds) this.named(formatAddress(address), address);
  }

  /** The next node to try: the leader, else the first node that is not in `tried`, else null. */
  choose(tried: ReadonlySet<string>): Address | null {
    const leader = this.leader === null ? undefined : this.byName.get(this.leader);
    if (leader !== undefined && !tried.has(this.leader!)) return leader.address;
    let other: Address | null = null;
    for (const [name, node] of this.byName) {
      if (tried.has(name)) continue;
      if (this.members.size === 0 || this.members.has(name)) return node.address;
      other ??= node.address;
    }
    return other;
  }

  /**
   * The next node for a read that any node can answer. The nodes take turns, but only those that are
   * connected and answer: the others are connected in the meantime. Null if there is none.
   */
  chooseReader(tried: ReadonlySet<string>): Address | null {
    const ready = this.readyNodes(tried);
    return ready.length === 0 ? null : ready[this.reads++ % ready.length]!.address;
  }

  private readyNodes(tried: ReadonlySet<string>): readonly Node[] {
    const nowMs = this.transport.clock.now();
    const ready: Node[] = [];
    for (const [name, node] of this.byName) {
      const isMember = this.members.size === 0 || this.members.has(name);
      if (!isMember || tried.has(name) || nowMs < node.avoidedUntilMs) continue;
      const connection = this.connectionTo(node.address);
      if (connection?.isOpen && connection.silentMs() < SLOW_MS) ready.push(node);
    }
    return ready;
  }

  /** A connection for a read that any node can answer, if there is one that needs no search. */
  reader(): Connection | null {
    const nowMs = this.transport.clock.now();
    if (nowMs >= this.readersUntilMs) {
      this.readersUntilMs = nowMs + READERS_VALID_MS;
      this.readers = this.readyNodes(NO_NAMES).map(({ connection }) => connection!);
    }
    const connection = this.readers[this.reads++ % this.readers.length];
    return connection?.isOpen && connection.silentMs() < SLOW_MS ? connection : null;
  }

  /** The connection to the leader, if it is known and answers. */
  leaderConnection(): Connection | null {
    const connection = this.leader === null ? null : this.byName.get(this.leader)?.connection;
    return connection?.isOpen && connection.silentMs() <= this.silentAfterMs ? connection : null;
  }

  isLeader(address: Address): boolean {
    return this.leader === formatAddress(address);
  }

  /**
   * Sends reads elsewhere for a while, because this node hasn't answered a command or couldn't run
   * it.
   */
  avoidForReads(address: Address): void {
    const node = this.byName.get(formatAddress(address));
    if (node !== undefined) node.avoidedUntilMs = this.transport.clock.now() + AVOID_MS;
    this.readersUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Asks a node that has just replied for the members, unless the list is recent. */
  refreshMembers(address: Address): void {
    const nowMs = this.transport.clock.now();
    if (nowMs - this.membersAskedMs < MEMBERS_VALID_MS) return;
    const connection = this.byName.get(formatAddress(address))?.connection;
    if (!connection) return;
    this.membersAskedMs = nowMs;
    connection.send(MEMBERS, (outcome) => {
      const members = outcome.kind === 'reply' ? membersIn(outcome.value) : [];
      if (members.length === 0) return;
      this.members = new Set(members.map(formatAddress));
      for (const member of members) this.named(formatAddress(member), member);
    });
  }

  learnLeader(address: Address): void {
    const name = formatAddress(address);
    if (name === this.leader || this.named(name, address) === null) return;
    this.leader = name;
    if (name !== this.reportedLeader) this.transport.reports?.leader.publish({ node: name });
    this.reportedLeader = name;
    // The old leader may have been replaced by a new member, so the list is refreshed.
    this.membersAskedMs = Number.NEGATIVE_INFINITY;
  }

  /** Stops treating a node as the leader, because it has stepped down or can't be reached. */
  doubtLeader(address: Address): void {
    if (this.isLeader(address)) this.leader = null;
    this.avoidForReads(address);
  }

  /** A usable connection to a node; null while the node leaves a request unanswered for too long. */
  connectionTo(address: Address): Connection | null {
    const node = this.named(formatAddress(address), address);
    if (node === null) return null;
    const silentMs = node.connection?.silentMs() ?? 0;
    const { connectMs = 0 } = this.transport;
    const isOpen = node.connection?.isOpen === true;
    if (silentMs > (isOpen ? REPLACE_AFTER_MS : Math.max(connectMs, REPLACE_AFTER_MS))) {
      node.connection?.retire();
      node.connection = null;
    } else if (silentMs > this.silentAfterMs) {
      return null;
    }
    node.connection ??= this.open(node);
    return node.connection;
  }

  /**
   * Must be called when a write waits for this node, which is silent. If another node leads by now,
   * and this one is frozen or unreachable, its connection is closed. The write then ends as
   * unknown, long before its deadline.
   * @returns a function that must be called once, when the write no longer waits
   */
  searchSuccessor(address: Address): () => void {
    const node = this.byName.get(formatAddress(address));
    const connection = node?.connection;
    if (node === undefined || !connection || this.byName.size === 1) return () => {};
    node.searchers++;
    node.search ??= new SuccessorSearch({
      transport: this.transport,
      silent: address,
      others: () => this.openConnections(node),
      found: (leader) => {
        this.learnLeader(leader);
        connection.destroy(`it does not answer, and ${formatAddress(leader)} leads now`, 'silent');
      },
    });
    return () => {
      node.searchers--;
      if (node.searchers > 0) return;
      node.search?.close();
      node.search = null;
    };
  }

  private openConnections(except: Node): readonly Connection[] {
    return [...this.byName.values()].flatMap((node) => {
      const connection = node === except ? null : this.connectionTo(node.address);
      return connection === null ? [] : [connection];
    });
  }

  /** The state of every known node, in the order in which the client learned of them. */
  findings(): readonly Finding[] {
    return [...this.byName.values()].map(findingOf);
  }

  finding(address: Address): Finding {
    const node = this.byName.get(formatAddress(address));
    return node === undefined ? { address, state: 'untried' } : findingOf(node);
  }

  destroy(reason: string): void {
    for (const connection of this.connections) connection.destroy(reason);
  }

  /** Finds or adds the node; null if there are too many. */
  private named(name: string, address: Address): Node | null {
    const known = this.byName.get(name);
    if (known !== undefined) return known;
    if (this.byName.size >= NODES_MAX && !this.forgetFormer()) return null;
    const node: Node = {
      address,
      connection: null,
      trouble: null,
      avoidedUntilMs: Number.NEGATIVE_INFINITY,
      search: null,
      searchers: 0,
    };
    this.byName.set(name, node);
    return node;
  }

  /** Makes room for another node. @returns false if all are members, or in use */
  private forgetFormer(): boolean {
    for (const [name, { connection }] of this.byName) {
      if (connection === null && !this.members.has(name)) return this.byName.delete(name);
    }
    return false;
  }

  private open(node: Node): Connection {
    const onGone = (trouble: ConnectionTrouble | null) => {
      this.connections.delete(connection);
      if (node.connection !== connection) return;
      node.connection = null;
      node.trouble = trouble;
      if (trouble !== null) this.avoidForReads(node.address);
    };
    const connection = new Connection(this.transport, node.address, onGone, this.sessions);
    this.connections.add(connection);
    return connection;
  }
}

function findingOf(node: Node): Finding {
  return { address: node.address, state: stateOf(node) };
}

function stateOf({ connection, trouble: last }: Node): Finding['state'] {
  const trouble = last === 'login-refused' ? 'answers' : last;
  if (connection === null) return trouble ?? 'untried';
  if (connection.isOpen) return connection.silentMs() > SILENT_MS ? 'silent' : 'answers';
  if (connection.isCheckingLogin) return 'checks-login';
  // While the client reconnects again and again, the last failure is the best explanation.
  if (trouble !== null) return trouble;
  return connection.isConnected ? 'silent' : 'unreachable';
}
