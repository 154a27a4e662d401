import type { Clock, Timer } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import type { Subscribed } from '../messages/subscribed.ts';
import type { Subscriptions } from '../messages/subscriptions.ts';

/** Whether the name can stand in an announcement, whose parts are separated by spaces. */
export const isMasterName = (name: string): boolean => /^[!-~]{1,256}$/.test(name);

/** The most master names, besides the configured ones, that are remembered from clients' requests and
 *  used in announcements. */
const ASKED_NAMES_MAX = 64;

/** The pub/sub channels on which a Sentinel announces changes. */
const CHANNELS = ['+switch-master', '+slave', '+sentinel', '+sdown', '-sdown'] as const;
type Channel = (typeof CHANNELS)[number];

/** Whether a client has asked for announcements by name, rather than with a pattern such as `*`. */
export const wantsAnnouncements = (subscribed: Subscribed): boolean =>
  CHANNELS.some((name) => subscribed.has('channel', name) || subscribed.has('pattern', name));

/**
 * `+switch-master` is delayed until the clients that were looking for a master have found it. ioredis
 * gives up its connection for good if the message arrives during that search.
 */
const SWITCH_DELAY_MS = 500;
/** The longest pause that ioredis makes between two rounds of searching for the master. Its pauses grow
 *  as the search goes on. */
const CLIENT_PAUSE_MAX_MS = 1000;

/** A server as a Sentinel sees it. A member is two of them: a master or replica, and a Sentinel. */
export interface Instance extends Address {
  readonly role: 'master' | 'slave' | 'sentinel';
  /** Empty for the master, whose name depends on the client. */
  readonly name: string;
  readonly runId: string;
  readonly isDown: boolean;
  /** How long the instance has been down. */
  readonly downMs: number;
}

const addressOf = ({ host, port }: Address): string => `${host} ${port}`;

/** An instance in the format of Sentinel's messages. */
function textOf(instance: Instance, master: Address, masterName: string): string {
  const ofMaster = `${masterName} ${addressOf(master)}`;
  if (instance.role === 'master') return `master ${ofMaster}`;
  return `${instance.role} ${instance.name} ${addressOf(instance)} @ ${ofMaster}`;
}

/** Publishes what has changed among the instances, in the messages of Redis Sentinel. */
export class Announcements {
  private readonly masterNames: readonly string[];
  /** Other names that clients have asked for, the least recent first. */
  private readonly askedNames = new Set<string>();
  /** Whether each instance was down at the last `update`. */
  private wasDown: ReadonlyMap<string, boolean> = new Map();
  private master: Address | null = null;
  /** The master whose successor has yet to be announced on `+switch-master`; null: none. */
  private replaced: Address | null = null;
  private switchTimer: Timer | null = null;
  private readonly subscriptions: Subscriptions;
  private readonly clock: Clock;

  constructor(subscriptions: Subscriptions, clock: Clock, masterNames: readonly string[]) {
    this.subscriptions = subscriptions;
    this.clock = clock;
    this.masterNames = masterNames;
    // Clients must not be able to publish on the announcement channels. Some clients connect to the
    // address in an announcement, and send their password there.
    subscriptions.reserve(CHANNELS);
  }

  /** Remembers a master name, because clients ignore announcements for any name but their own. */
  askedFor(name: string): void {
    const { askedNames } = this;
    if (!isMasterName(name) || this.masterNames.includes(name)) return;
    askedNames.delete(name);
    askedNames.add(name);
    if (askedNames.size > ASKED_NAMES_MAX) askedNames.delete(askedNames.values().next().value!);
  }

  /** Announces the instances that are new, down, or up again. */
  update(master: Instance, others: readonly Instance[]): void {
    const before = this.master;
    if (before !== null && addressOf(before) !== addressOf(master)) this.replaced = before;
    const isDown = new Map<string, boolean>();
    for (const instance of [master, ...others]) {
      const { role } = instance;
      const text = (name: string) => textOf(instance, master, name);
      // All replicas of a new master count as new. node-redis needs those messages, because it
      // subscribes to `switch-master` without the plus.
      const key = role === 'sentinel' ? addressOf(instance) : text('');
      isDown.set(key, instance.isDown);
      if (before === null) continue;
      if (!this.wasDown.has(key) && role !== 'master') this.announce(`+${role}`, text);
      if (instance.isDown === (this.wasDown.get(key) ?? false)) continue;
      this.announce(instance.isDown ? '+sdown' : '-sdown', text);
    }
    this.master = master;
    this.wasDown = isDown;
  }

  /**
   * Schedules `+switch-master`, if the master has changed since the last such message.
   * @param searchMs how long clients may have been looking for a master
   */
  scheduleSwitch(searchMs: number): void {
    const { clock, master, replaced } = this;
    this.cancelSwitch();
    if (master === null || replaced === null) return;
    const atMs = clock.now() + Math.min(searchMs, CLIENT_PAUSE_MAX_MS) + SWITCH_DELAY_MS;
    this.switchTimer = clock.timer(atMs, () => {
      this.replaced = null;
      const addresses = `${addressOf(replaced)} ${addressOf(master)}`;
      this.announce('+switch-master', (name) => `${name} ${addresses}`);
    });
  }

  cancelSwitch(): void {
    this.switchTimer?.cancel();
  }

  private announce(channel: Channel, textFor: (name: string) => string): void {
    for (const name of [...this.masterNames, ...this.askedNames]) {
      this.subscriptions.announce(channel, textFor(name));
    }
  }
}
