import type { ErrorReply } from '../../base/reply.ts';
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

/** The name in the examples of Redis, and the default of many clients. */
export const DEFAULT_MASTER_NAME = 'mymaster';

/** Whether the name can stand in an announcement, whose parts are separated by spaces. */
export const isMasterName = (name: string): boolean => /^[!-~]{1,256}$/.test(name);

/** Besides the configured names, announcements are made for this many that clients have used. */
const ASKED_NAMES_MAX = 64;

/** The channels of the announcements. */
const CHANNELS = ['+switch-master', '+slave', '+sdown', '-sdown'] as const;
type Channel = (typeof CHANNELS)[number];

/** The verdicts that programs for a single Redis take for a fatal error. */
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
  /** Subscribers were told that `lastLeader` is down. */
  private isDown = false;
  private readonly context: ServiceContext;

  constructor(context: ServiceContext) {
    this.context = context;
    this.masterNames = context.options.sentinelMasters ?? [DEFAULT_MASTER_NAME];
    // Some clients connect to the address in an announcement, and send their password there.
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
    const { lastLeader, isDown } = this;
    const { leader } = this.context.view;
    this.lastLeader = leader ?? lastLeader;
    this.isDown = leader === null;
    if (lastLeader === null) return;
    const from = `${lastLeader.host} ${lastLeader.port}`;
    const to = leader === null ? from : `${leader.host} ${leader.port}`;
    if (to !== from) {
      this.announce('+switch-master', (name) => `${name} ${from} ${to}`);
      // node-redis misses the first message, because it subscribes to `switch-master` without the plus.
      const replica = `${lastLeader.host}:${lastLeader.port} ${from}`;
      this.announce('+slave', (name) => `slave ${replica} @ ${name} ${to}`);
    } else if (this.isDown !== isDown) {
      this.announce(this.isDown ? '+sdown' : '-sdown', (name) => `master ${name} ${from}`);
    }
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
