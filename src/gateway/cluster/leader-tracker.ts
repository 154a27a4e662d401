import { byteString } from '../../base/bytes/bytes.ts';
import type { Limits } from '../../base/limits.ts';
import type { Prng } from '../../base/prng.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import { type Address, formatAddress, type Network, type Stream } from '../../platform/network.ts';
import { type RequestLimits, requestLimits } from '../../protocol/resp/request-parser.ts';
import { CHECK_MS, DEAD_MS, SILENT_MS, TICK_MS } from '../constants.ts';
import { Reach } from '../reach.ts';
import { isOutOfRetries } from '../retry-budget.ts';
import type { Waiter } from '../tasks.ts';
import type { KnownNode, NodeWatcher } from './known-node.ts';
import type { LinkedNode } from './link.ts';
import { Members } from './members.ts';

export interface TrackerOptions {
  /** The client ports of some members. The gateway learns the others. */
  readonly nodes: readonly Address[];
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Clock;
  readonly random: Prng;
  readonly log: Log;
  /** Lets a test see each new link, before its first write. */
  readonly onLink?: (stream: Stream, to: Address) => void;
  /** The nodes' own sizes of keys, values and buffers replace those that are given here. */
  readonly limits: Limits;
}

/** What the cluster needs of its gateway. */
export interface TrackerOwner {
  /** Makes the next tick come soon. */
  hurry(): void;
  destinationChanged(): void;
  readonly probeRequest: () => Uint8Array;
}

/** An upper bound on the length of a trunk's greeting. */
const GREETING_BYTES_MAX = 128;
/** The margin of error when the silences of two nodes are compared. Both are counted in ticks. */
const UNCERTAIN_MS = 2 * TICK_MS;

const leads = ({ report }: KnownNode): boolean => report !== null && report.leader === report.name;

/** Chooses the node for commands, from the probes of all nodes. A wrong choice only costs time. */
export class LeaderTracker implements NodeWatcher {
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Clock;
  readonly random: Prng;
  readonly log: Log;
  readonly onLink: NodeWatcher['onLink'];
  readonly reach: Reach;
  readonly probeRequest: () => Uint8Array;
  private readonly owner: TrackerOwner;
  private readonly members: Members;
  /** These two objects are updated in place. */
  readonly limits: Limits;
  readonly requestLimits: RequestLimits;
  id: string | null = null;
  /** The leader of the highest term, or a follower if only the gateway has lost that leader. */
  target: KnownNode | null = null;
  /** Whether there has been no target for so long that commands don't wait for one. */
  isRefusing = false;
  /** The target. While commands are refused, any node that answers, which can say why. */
  destination: KnownNode | null = null;
  /** How often the target has become a different node. */
  moves = 0;
  /** These are woken once, at the next tick or the next change of the destination. */
  readonly sleepers: Set<Waiter> = new Set();
  private lastTargetName: string | null = null;
  private lastFollower: KnownNode | null = null;
  /** The highest term in which a node knows a leader. */
  private term = 0;
  /** The addresses at which the leader doesn't answer the gateway, although it is known to run. */
  private cutOff: readonly LinkedNode[] = [];
  private leaderlessMs = 0;
  private loggedState = '';

  constructor(options: TrackerOptions, owner: TrackerOwner) {
    this.probeRequest = owner.probeRequest;
    const { limits, log, network, nodes } = options;
    this.clock = options.clock;
    this.random = options.random;
    this.onLink = options.onLink ?? null;
    this.owner = owner;
    this.network = network;
    this.log = log;
    this.limits = { ...limits };
    this.requestLimits = requestLimits(limits);
    this.members = new Members(nodes, this);
    this.reach = new Reach(this.members, log);
  }

  get nodes(): readonly KnownNode[] {
    return this.members.nodes;
  }

  /** Whether the first list of the members is on its way. */
  get isLearning(): boolean {
    return this.members.isLearning;
  }

  get isForwarded(): boolean {
    return this.target !== null && !leads(this.target);
  }

  /** Why a new client wouldn't be served; null if it would. */
  get whyNotReady(): string | null {
    const { target } = this;
    if (target?.answers)
      return target.report?.isFull ? `the node ${target.name} has too many clients` : null;
    const states = this.nodes.map(({ address, answers, problem }) => {
      const state = problem?.text ?? (answers ? 'not ready' : 'no answer');
      return `${formatAddress(address)}: ${state}`;
    });
    return `the gateway reaches no leader (${states.join('; ')})`;
  }

  /** The node for relayed clients. It is a follower if possible, so that they survive the leader,
   *  and stays the same while it is ready, so that they fail together. */
  get follower(): KnownNode | null {
    const ready = this.nodes.filter((node) => this.isReady(node) && !leads(node));
    this.lastFollower = ready.find((node) => node === this.lastFollower) ?? ready[0] ?? null;
    return this.lastFollower ?? this.destination;
  }

  /** Whether the node can finish its pending commands: it answers, and it knows the leader of the latest
   *  term. */
  isCurrent(node: LinkedNode): boolean {
    const { answers, report } = node;
    if (!answers || report === null || this.cutOff.includes(node)) return false;
    return report.term === this.term && report.leader !== null;
  }

  /** Whether a new client is this gateway itself, dialing its own port. `KnownNode` then reports that. */
  isOwnTrunk(firstChunk: Uint8Array): boolean {
    if (firstChunk.length > GREETING_BYTES_MAX) return false;
    const text = byteString(firstChunk);
    return this.nodes.some((node) => node.recognizes(text));
  }

  private isReady(node: KnownNode): boolean {
    return this.isCurrent(node) && node.report?.isReady === true;
  }

  tick(elapsedMs: number): void {
    for (const node of this.nodes) node.tick(elapsedMs);
    if (this.target === null) this.leaderlessMs += elapsedMs;
    this.choose();
    this.wakeSleepers();
  }

  /** Closes the links that won't get their replies, and follows changes of the members. */
  check(elapsedMs: number): void {
    for (const node of this.nodes) node.age(elapsedMs);
    this.reach.check();
    this.leaveFailedNodes();
    this.refreshMembers();
  }

  /** Called when a node has accepted a client with this login. */
  loggedIn(login: Uint8Array): void {
    this.members.loggedIn(login);
    if (!this.members.areKnown) this.refreshMembers();
  }

  /** Asks the target for the members. Until a first list is known, any node will do, even a stale one. */
  private refreshMembers(): void {
    const node = this.members.areKnown ? this.target : this.nodes.find(({ answers }) => answers);
    if (node?.answers) this.members.refresh(node);
  }

  sleep(waiter: Waiter): void {
    if (this.sleepers.size === 0 && !this.isRefusing) this.owner.hurry();
    this.sleepers.add(waiter);
  }

  probed(node: KnownNode): void {
    const { report } = node;
    if (report !== null && (this.id === null || node === this.target)) {
      this.id = report.cluster;
      Object.assign(this.limits, report.limits);
      Object.assign(this.requestLimits, requestLimits(this.limits));
    }
    if (!this.members.areKnown) this.refreshMembers();
    this.choose();
  }

  private choose(): void {
    const { destination, nodes } = this;
    const answering = nodes.filter((node) => node.answers);
    this.term = Math.max(...answering.map(({ report }) => (report?.leader ? report.term : 0)));
    this.cutOff = nodes.filter((node) => this.isCutOff(node));
    // If all nodes are silent, they are probably applying the same long script.
    if (answering.length > 0 || !this.target?.report) this.target = this.findTarget();
    if (this.target !== null) this.leaderlessMs = 0;
    const isHopeless =
      answering.length > 0
        ? answering.every(({ report }) => report?.lacksMajority)
        : nodes.some(({ problem }) => problem?.isLasting);
    this.isRefusing = isOutOfRetries(this.leaderlessMs, isHopeless);
    this.destination = this.target ?? (this.isRefusing ? (answering[0] ?? null) : null);
    this.noteTarget();
    if (this.destination === destination) return;
    this.leaveFailedNodes();
    this.owner.destinationChanged();
    this.wakeSleepers();
  }

  private findTarget(): KnownNode | null {
    const ready = this.nodes.filter((node) => this.isReady(node));
    const forwarders = ready.filter(({ report }) => report?.leader && this.hasLost(report.leader));
    const forwarder = forwarders.find((node) => node === this.target) ?? forwarders[0];
    return ready.find(leads) ?? forwarder ?? null;
  }

  /** Whether the leader is alive but cut off from the gateway: a follower has heard from it since the
   *  overdue probe was sent. */
  private isCutOff({ name, silence }: KnownNode): boolean {
    if (!silence.isOverdue) return false;
    return this.nodes.some(({ report, silentMs }) => {
      if (report === null || report.leader !== name || report.name === name) return false;
      const heardAgoMs = silentMs + (report.leaderSilentMs ?? Number.POSITIVE_INFINITY);
      return heardAgoMs + UNCERTAIN_MS < silence.ms;
    });
  }

  /** Whether this leader is unreachable, and followers would have noticed by now if it were dead. */
  private hasLost(leader: string): boolean {
    if (this.members.isLearning && this.target === null) return false;
    return this.nodes.every((node) => {
      const { name, problem, silentMs } = node;
      if (name === null) return problem !== null || silentMs >= CHECK_MS;
      return name !== leader || silentMs >= SILENT_MS || this.cutOff.includes(node);
    });
  }

  private leaveFailedNodes(): void {
    if (this.target === null && !this.isRefusing) return;
    const hasAlternative = this.target?.answers === true;
    for (const node of this.nodes) {
      if (node === this.destination || this.isCurrent(node)) continue;
      if (hasAlternative || this.isRefusing)
        node.closeLinks(hasAlternative && node.silentMs >= DEAD_MS);
    }
  }

  private wakeSleepers(): void {
    const sleepers = [...this.sleepers];
    this.sleepers.clear();
    for (const sleeper of sleepers) sleeper.wake();
  }

  private noteTarget(): void {
    const { isForwarded, target } = this;
    if (target === null && !this.isRefusing) return;
    const { leader = null, name = null } = target?.report ?? {};
    const state = `${name} ${leader}`;
    if (state === this.loggedState) return;
    this.loggedState = state;
    if (name !== null && name !== (this.lastTargetName ?? name)) this.moves++;
    this.lastTargetName = name ?? this.lastTargetName;
    const use = isForwarded
      ? `Doesn't reach the leader, ${leader}, so ${name} forwards the commands`
      : `Sends commands to the leader, ${leader}`;
    this.log({
      level: target === null || isForwarded ? 'warn' : 'info',
      event: 'gateway-leader',
      message: target === null ? `Refuses commands, because ${this.whyNotReady}` : use,
      fields: { leader, via: name },
    });
  }
}
