import type { ErrorReply } from '../../base/reply.ts';
import type { Timer } from '../../platform/clock.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import type { Member } from '../../raft/configuration.ts';
import { nodeName } from '../admin/cluster-details.ts';
import type { OtherNodes } from '../messages/other-nodes.ts';
import type { Subscribed } from '../messages/subscribed.ts';
import type { ServiceContext } from '../service-context.ts';
import { Announcements, type Instance, wantsAnnouncements } from './announcements.ts';
import { SentinelPorts } from './sentinel-ports.ts';
import type { ServerMode } from './server-mode.ts';

/*
 * With `--follower sentinel`, a cluster looks like one Redis that Sentinels watch. That is the only form
 * of failover that many programs know. None of its parts touches the log:
 *
 * - Every node names the leader as the master (sentinel-commands.ts), and announces changes
 *   (announcements.ts).
 * - A client looks for the master only when its connection ends. So a node ends the connections that
 *   belong elsewhere (`dismisses`). Until then it forwards their commands (requests/route.ts).
 * - A connection ends where it would get an error that Redis never sends (`endsConnection`).
 * - PUBSUB counts the subscribers of all nodes (messages/other-nodes.ts).
 * - With `--sentinel-port`, the Sentinel and the master have a port each (server-mode.ts).
 */

/** The default master name. Redis's examples use it, and many clients default to it. */
export const DEFAULT_MASTER_NAME = 'mymaster';

/** How often the node checks which members it reaches. */
const CHECK_MS = 250;

/** The error codes that only DKVS sends, and that programs written for a single Redis treat as fatal. */
const UNKNOWN_TO_REDIS: ReadonlySet<string> = new Set([
  'CLUSTERDOWN',
  'TRYAGAIN',
  'NOTAPPLIED',
  'UNKNOWN',
]);

/** What a Sentinel needs of the node's client connections. */
interface Connections {
  /** The id of the newest connection. */
  readonly lastId: number;
  /** Makes every connection ask `dismisses` again. */
  flushAll(): void;
}

interface Connection {
  readonly id: number;
  readonly mode: ServerMode;
  readonly subscribed: Subscribed;
  readonly lastCommand: { readonly name: string } | null;
}

/** What one node does as a Sentinel, apart from answering the command SENTINEL. */
export class Sentinel {
  /** The names that SENTINEL MASTERS lists. */
  readonly masterNames: readonly string[];
  /** The value of `--sentinel-port`; 0: there is none. */
  readonly port: number;
  readonly announcements: Announcements;
  /** This node has known no leader for longer than commands wait for one. Other nodes may have one. */
  isCutOff = false;
  /** The leader that this node has known last; null: none since its start. */
  private lastLeader: Member | null = null;
  /** Since when this node has known no leader; null while it knows one. */
  private lostAtMs: number | null;
  /** The connections up to this id were opened before another node replaced this one as the leader. */
  private lastIdAsMaster = 0;
  private timer: Timer | null = null;
  private readonly otherPorts: SentinelPorts;
  private readonly context: ServiceContext;
  private readonly connections: Connections;

  constructor(context: ServiceContext, connections: Connections, otherNodes: OtherNodes) {
    const { options, subscriptions, view } = context;
    this.context = context;
    this.connections = connections;
    this.masterNames = options.sentinelMasters ?? [DEFAULT_MASTER_NAME];
    this.port = options.sentinelPort ?? 0;
    this.announcements = new Announcements(subscriptions, options.clock, this.masterNames);
    this.otherPorts = new SentinelPorts(view, otherNodes);
    this.lostAtMs = options.clock.now();
  }

  /** Checks the members now, and regularly until `close`. */
  watch(): void {
    const { clock, requestTiming } = this.context.options;
    const nowMs = clock.now();
    if (!this.isCutOff && nowMs - (this.lostAtMs ?? nowMs) >= requestTiming.electionWaitMs) {
      this.isCutOff = true;
      this.connections.flushAll();
    }
    if (this.port !== 0 && this.lostAtMs === null) this.otherPorts.refresh(nowMs);
    this.announceChanges();
    this.timer = clock.timer(nowMs + CHECK_MS, () => this.watch());
  }

  leaderMayHaveChanged(): void {
    const { leader, self } = this.context.view;
    const nowMs = this.context.options.clock.now();
    // The failure of a master is announced before its successor.
    this.announceChanges();
    if (leader === null) {
      this.lostAtMs ??= nowMs;
      this.announcements.cancelSwitch();
      return;
    }
    if (leader.id === self.id) this.lastIdAsMaster = 0;
    else if (this.lastLeader?.id === self.id) {
      this.lastIdAsMaster = this.connections.lastId;
      this.connections.flushAll();
    }
    this.lastLeader = leader;
    this.isCutOff = false;
    this.announceChanges();
    this.announcements.scheduleSwitch(nowMs - (this.lostAtMs ?? nowMs));
    this.lostAtMs = null;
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
    return this.context.view.voters
      .filter(({ id }) => id !== leader.id)
      .map((member) => this.instanceOf(member, 'slave', `${member.host}:${member.port}`));
  }

  /** @param atSentinelPorts false: at their client ports */
  otherSentinels(atSentinelPorts: boolean): readonly Instance[] {
    const { view } = this.context;
    return view.members
      .filter(({ id }) => id !== view.self.id)
      .map((member) => ({
        ...this.instanceOf(member, 'sentinel', nodeName(view, member)),
        port: atSentinelPorts ? this.otherPorts.of(member.id) : member.port,
      }))
      .filter(({ port }) => port !== 0);
  }

  private instanceOf(member: Member, role: Instance['role'], name: string): Instance {
    const { view } = this.context;
    const { host, id, port } = member;
    const isDown = !view.isConnectedTo(id);
    return { role, name, host, port, runId: nodeName(view, member), isDown };
  }

  /**
   * Whether a Redis client has to look for the master again: it has connected to a leader that was then
   * replaced, or it waits for messages that can't reach this node. A client that uses this node as its
   * Sentinel stays.
   */
  dismisses({ id, lastCommand, mode, subscribed }: Connection): boolean {
    if (id > this.lastIdAsMaster && !(this.isCutOff && !subscribed.isEmpty)) return false;
    // Before its first command, a connection may turn out to be anything.
    if (mode === 'sentinel' || lastCommand === null) return false;
    return !lastCommand.name.startsWith('sentinel|') && !wantsAnnouncements(subscribed);
  }

  /**
   * Whether a client that doesn't know DKVS gets the end of its connection instead of this reply. Such
   * programs exit after an error that they don't know, but connect again after a lost connection.
   */
  endsConnection(reply: ErrorReply): boolean {
    return UNKNOWN_TO_REDIS.has(verdictCode(reply));
  }

  /** Logs the error, because the client never learns why its connection has ended. */
  connectionEnded({ text }: ErrorReply): void {
    this.context.options.log({
      level: 'warn',
      event: 'client-disconnected',
      message: `Closed the connection of a Redis client instead of answering: ${text}`,
      fields: { error: text },
      news: { about: 'client-disconnected', state: 'closed' },
    });
  }
}
