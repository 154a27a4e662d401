import type { NodeId } from '../../base/log/ids.ts';
import type { Timer } from '../../platform/clock.ts';
import type { Member } from '../../raft/configuration.ts';
import { asAnnounced, hasKnownAddress } from '../members/client-addresses.ts';
import { nodeName } from '../members/cluster-details.ts';
import type { OtherNodes } from '../messages/other-nodes.ts';
import type { ServiceContext } from '../service-context.ts';
import { type ServingNode, whyCantServe } from '../unserved/causes.ts';
import { Announcements, type Instance } from './announcements.ts';
import { SentinelPorts } from './sentinel-ports.ts';

/*
 * With `--follower sentinel`, a cluster looks like one Redis that Sentinels watch. That is the only form
 * of failover that many programs know. None of its parts touches the log:
 *
 * - Every node names the leader as the master (sentinel-commands.ts), and announces changes
 *   (announcements.ts).
 * - A client looks for the master only when its connection ends. So a node ends the connections that
 *   belong elsewhere (connections/places/dismissal.ts). Until then it forwards their commands
 *   (requests/route.ts).
 * - A connection ends where it would get an error that Redis never sends (unserved/table.ts).
 * - PUBSUB counts the subscribers of all nodes (messages/other-nodes.ts).
 * - With `--sentinel-port`, the Sentinel and the master have a port each (client-profile.ts).
 */

/** The default master name. Redis's examples use it, and many clients default to it. */
export const DEFAULT_MASTER_NAME = 'mymaster';

/** How often the node checks which members it reaches. */
const CHECK_MS = 250;

/** What a Sentinel needs of the node's client connections. */
interface Connections {
  /** The id of the newest connection. */
  readonly lastId: number;
  /** Makes every connection check whether it has to end. */
  flushAll(): void;
}

interface Connection {
  readonly id: number;
}

/** What one node does as a Sentinel, apart from answering the command SENTINEL. */
export class Sentinel {
  /** The names that SENTINEL MASTERS lists. */
  readonly masterNames: readonly string[];
  /** The value of `--sentinel-port`; 0: there is none. */
  readonly port: number;
  readonly announcements: Announcements;
  /** The leader that this node has known last; null: none since its start. */
  private lastLeader: Member | null = null;
  /** The connections up to this id were opened before this node became the leader, or was replaced. */
  private lastIdInOldRole = 0;
  /** The connections that have read this node's role before it knew its first leader. */
  private readonly askedEarly = new WeakSet<object>();
  /** Since when this node has had no connection to each of the members that are down. */
  private downSinceMs: ReadonlyMap<NodeId, number> = new Map();
  private readonly node: ServingNode;
  private timer: Timer | null = null;
  private readonly otherPorts: SentinelPorts;
  private readonly context: ServiceContext;
  private readonly connections: Connections;

  constructor(
    context: ServiceContext,
    connections: Connections,
    otherNodes: OtherNodes,
    node: ServingNode,
  ) {
    const { options, subscriptions, view } = context;
    this.context = context;
    this.connections = connections;
    this.masterNames = options.sentinelMasters ?? [DEFAULT_MASTER_NAME];
    this.port = options.sentinelPort ?? 0;
    this.announcements = new Announcements(subscriptions, options.clock, this.masterNames);
    this.otherPorts = new SentinelPorts(view, otherNodes);
    this.node = node;
  }

  get isCutOff(): boolean {
    return whyCantServe(this.node, 'connections') !== null;
  }

  /** Checks the members now, and regularly until `close`. */
  watch(): void {
    const { options, view } = this.context;
    const { clock } = options;
    const nowMs = clock.now();
    const down = view.members.filter(({ id }) => !view.isConnectedTo(id));
    this.downSinceMs = new Map(down.map(({ id }) => [id, this.downSinceMs.get(id) ?? nowMs]));
    if (this.port !== 0 && view.leader !== null) this.otherPorts.refresh(nowMs);
    this.announceChanges();
    this.timer = clock.timer(nowMs + CHECK_MS, () => this.watch());
  }

  /** @param searchMs how long this node has been without a leader */
  leaderMayHaveChanged(searchMs: number): void {
    const { leader, self } = this.context.view;
    // The failure of a master is announced before its successor.
    this.announceChanges();
    if (leader === null) {
      this.announcements.cancelSwitch();
      return;
    }
    if ((leader.id === self.id) !== (this.lastLeader?.id === self.id)) {
      // The first election after a start is not a failover, so most clients have nothing to learn.
      if (this.lastLeader !== null) this.lastIdInOldRole = this.connections.lastId;
      this.connections.flushAll();
    }
    this.lastLeader = leader;
    this.announceChanges();
    this.announcements.scheduleSwitch(searchMs);
  }

  /** Must be called for each reply that shows this node's role. */
  toldRole(connection: object): void {
    if (this.lastLeader === null) this.askedEarly.add(connection);
  }

  /** Whether this node's role has changed since the client connected, or asked for it. */
  hasOldRole(connection: Connection): boolean {
    if (connection.id <= this.lastIdInOldRole) return true;
    return this.askedEarly.has(connection) && this.context.view.role === 'leader';
  }

  close(): void {
    this.timer?.cancel();
    this.announcements.cancelSwitch();
  }

  private announceChanges(): void {
    const { lastLeader } = this;
    if (lastLeader === null) return;
    const others = [...this.replicasOf(lastLeader), ...this.otherSentinels(this.port !== 0)];
    this.announcements.update(this.asMaster(lastLeader), others);
  }

  /** A leader that this node hears is up, even if this node can't connect to it. */
  asMaster(leader: Member): Instance {
    const master = this.instanceOf(leader, 'master', '');
    const isHeard = this.context.view.leader?.id === leader.id;
    return { ...master, isDown: !isHeard && (master.isDown || this.isCutOff) };
  }

  replicasOf(leader: Member): readonly Instance[] {
    const { view } = this.context;
    return view.voters
      .filter((member) => member.id !== leader.id && hasKnownAddress(view, member))
      .map((member) => this.instanceOf(member, 'slave', ''))
      .map((replica) => ({ ...replica, name: `${replica.host}:${replica.port}` }));
  }

  /** @param atSentinelPorts false: at their client ports */
  otherSentinels(atSentinelPorts: boolean): readonly Instance[] {
    const { view } = this.context;
    const atSentinelPort = ({ id }: Member) =>
      view.announcedBy(id)?.sentinel ?? { port: this.otherPorts.of(id) };
    return view.members
      .filter((member) => member.id !== view.self.id && hasKnownAddress(view, member))
      .map((member) => ({
        ...this.instanceOf(member, 'sentinel', nodeName(view, member)),
        ...(atSentinelPorts && atSentinelPort(member)),
      }))
      .filter(({ port }) => port !== 0);
  }

  private instanceOf(member: Member, role: Instance['role'], name: string): Instance {
    const { options, view } = this.context;
    const { host, id, port } = asAnnounced(view, member);
    const isDown = !view.isConnectedTo(id);
    const nowMs = options.clock.now();
    const downMs = isDown ? Math.round(nowMs - (this.downSinceMs.get(id) ?? nowMs)) : 0;
    return { role, name, host, port, runId: nodeName(view, member), isDown, downMs };
  }
}
