import type { ErrorReply } from '../../base/reply.ts';
import type { Timer } from '../../platform/clock.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import type { Member } from '../../raft/configuration.ts';
import type { ServiceContext } from '../service-context.ts';

/*
 * With `--follower sentinel`, a cluster looks like one Redis that Sentinels watch. That is the only form
 * of failover that many programs know. It has four parts, and none of them touches the log:
 *
 * - Every node names the leader as the master (sentinel-commands.ts), and announces a new one (here).
 * - Followers forward commands (requests/route.ts), so a client may stay with a former leader.
 * - A connection ends where it would get an error that Redis never sends (`endsConnection`).
 * - PUBSUB counts the subscribers of all nodes (messages/other-nodes.ts).
 */

/** The default master name. Redis's examples use it, and many clients default to it. */
export const DEFAULT_MASTER_NAME = 'mymaster';

/** Whether the name can stand in an announcement, whose parts are separated by spaces. */
export const isMasterName = (name: string): boolean => /^[!-~]{1,256}$/.test(name);

/** The most master names, besides the configured ones, that are remembered from clients' requests and
 *  used in announcements. */
const ASKED_NAMES_MAX = 64;

/** The pub/sub channels on which a Sentinel announces changes of the master. */
const CHANNELS = ['+switch-master', '+slave', '+sdown', '-sdown'] as const;
type Channel = (typeof CHANNELS)[number];

/**
 * `+switch-master` is delayed until the clients that were looking for a master have found it. ioredis
 * gives up its connection for good if the message arrives during that search.
 */
const SWITCH_DELAY_MS = 500;
/** The longest pause that ioredis makes between two rounds of searching for the master. Its pauses grow
 *  as the search goes on. */
const CLIENT_PAUSE_MAX_MS = 1000;

const addressOf = ({ host, port }: Member): string => `${host} ${port}`;

/** The error codes that only DKVS sends, and that programs written for a single Redis treat as fatal. */
const UNKNOWN_TO_REDIS: ReadonlySet<string> = new Set([
  'CLUSTERDOWN',
  'TRYAGAIN',
  'NOTAPPLIED',
  'UNKNOWN',
]);

/** What one node does as a Sentinel, apart from answering the command SENTINEL. */
export class Sentinel {
  /** The names that SENTINEL MASTERS lists. */
  readonly masterNames: readonly string[];
  /** The leader that this node has known last; null: none since its start. */
  lastLeader: Member | null = null;
  /** Other names that clients have asked for, the least recent first. */
  private readonly askedNames = new Set<string>();
  /** Since when this node has known no leader; null while it knows one. */
  private lostAtMs: number | null = null;
  /** The leader whose successor has yet to be announced on `+switch-master`; null: none. */
  private replaced: Member | null = null;
  private switchTimer: Timer | null = null;
  private readonly context: ServiceContext;

  constructor(context: ServiceContext) {
    this.context = context;
    this.masterNames = context.options.sentinelMasters ?? [DEFAULT_MASTER_NAME];
    // Clients must not be able to publish on the announcement channels. Some clients connect to the
    // address in an announcement, and send their password there.
    context.subscriptions.reserve(CHANNELS);
  }

  /** Remembers a master name, because clients ignore announcements for any name but their own. */
  askedFor(name: string): void {
    const { askedNames } = this;
    if (!isMasterName(name) || this.masterNames.includes(name)) return;
    askedNames.delete(name);
    askedNames.add(name);
    if (askedNames.size > ASKED_NAMES_MAX) askedNames.delete(askedNames.values().next().value!);
  }

  /** Tells subscribers that the leader is lost, is back, or has been replaced. */
  leaderMayHaveChanged(): void {
    const { lastLeader, lostAtMs } = this;
    const { leader } = this.context.view;
    const nowMs = this.context.options.clock.now();
    this.lastLeader = leader ?? lastLeader;
    this.lostAtMs = leader === null ? (lostAtMs ?? nowMs) : null;
    if (lastLeader === null) return;
    this.switchTimer?.cancel();
    const from = addressOf(lastLeader);
    if (leader === null) {
      if (lostAtMs === null) this.announce('+sdown', (name) => `master ${name} ${from}`);
      return;
    }
    const to = addressOf(leader);
    if (to !== from) {
      this.replaced = lastLeader;
      // The former leader is also announced with `+slave`. node-redis needs that message, because it
      // subscribes to `switch-master` without the plus.
      const replica = `${lastLeader.host}:${lastLeader.port} ${from}`;
      this.announce('+slave', (name) => `slave ${replica} @ ${name} ${to}`);
    } else if (lostAtMs !== null) this.announce('-sdown', (name) => `master ${name} ${from}`);
    const pauseMs = Math.min(nowMs - (lostAtMs ?? nowMs), CLIENT_PAUSE_MAX_MS);
    this.announceSwitchAt(nowMs + pauseMs + SWITCH_DELAY_MS, leader);
  }

  private announceSwitchAt(atMs: number, leader: Member): void {
    const { replaced } = this;
    if (replaced === null) return;
    this.switchTimer = this.context.options.clock.timer(atMs, () => {
      this.replaced = null;
      const addresses = `${addressOf(replaced)} ${addressOf(leader)}`;
      this.announce('+switch-master', (name) => `${name} ${addresses}`);
    });
  }

  close(): void {
    this.switchTimer?.cancel();
  }

  private announce(channel: Channel, textFor: (name: string) => string): void {
    for (const name of [...this.masterNames, ...this.askedNames]) {
      this.context.subscriptions.announce(channel, textFor(name));
    }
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
