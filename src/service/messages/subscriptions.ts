import { bytesOf } from '../../base/bytes/bytes.ts';
import type { Limits } from '../../base/limits.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { loopStep } from '../../base/long-loops.ts';
import { Queue } from '../../base/queue.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { Glob } from '../../kv/commands/glob.ts';
import type { StateView } from '../../kv/state-view.ts';
import { findCommand } from '../../protocol/commands/command-table.ts';
import {
  formatNotice,
  SUBSCRIPTION_COMMANDS,
  type SubscriptionChange,
  type SubscriptionKind,
} from '../../protocol/deliveries.ts';
import { Audiences, type Distribution } from './audiences.ts';
import { Cursors } from './cursors.ts';
import { DeliveryStart } from './delivery-start.ts';
import { EarlierUsers } from './earlier-users.ts';
import { RecentMessages } from './recent-messages.ts';
import type { Subscriber } from './subscriber.ts';

function tellGateway(subscriber: Subscriber, change: SubscriptionChange): void {
  if (subscriber.gateway?.kind === 'relayed') subscriber.deliver(formatNotice(change));
}

/** Whether these permissions suffice for all subscriptions of the client. */
function allows(permissions: Permissions, { subscribed }: Subscriber): boolean {
  const channels = [...subscribed.names('channel'), ...subscribed.names('shard')];
  return (
    SUBSCRIPTION_COMMANDS.every(
      ({ begin, kind }) =>
        subscribed.count(kind) === 0 || permissions.mayRun(findCommand(bytesOf(begin))!),
    ) &&
    channels.every((name) => permissions.mayUseChannel(name)) &&
    subscribed.names('pattern').every((name) => permissions.maySubscribeToPattern(name))
  );
}

/** How the channels of key events begin. A client gets those only for keys that it may read. */
const EVENTS = '__key';

const mayGetKeyEvents = ({ subscribed }: Subscriber): boolean =>
  subscribed.names('channel').some((name) => name.startsWith(EVENTS)) ||
  subscribed.names('pattern').some((pattern) => new Glob(pattern).mayMatchWith(EVENTS));

/**
 * The pub/sub subscriptions of this node's clients. PUBLISH is a log entry, so every node applies
 * it, and passes the message to its own subscribers in the order of the log.
 */
export class Subscriptions implements Distribution {
  readonly start: DeliveryStart = new DeliveryStart();
  readonly audiences: Audiences = new Audiences();
  readonly recent: RecentMessages;
  readonly cursors: Cursors;
  private readonly machine: StateView;
  private readonly earlierUsers = new EarlierUsers();
  /** The entry whose messages are being delivered. */
  private index: Index = INDEX_ZERO;
  /** The entries after which subscriptions wait to change, in order. */
  private readonly pauses = new Queue<Index>();

  /** @param recentBytesMax the memory that recent messages may take at the moment */
  constructor(machine: StateView, limits: Limits, recentBytesMax: () => number) {
    this.machine = machine;
    this.recent = new RecentMessages(recentBytesMax);
    this.cursors = new Cursors(this.recent, limits.subscriberOutputBytesMax);
    machine.publications.isHeard = true;
    this.restartFromState();
  }

  subscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    if (!subscriber.subscribed.add(kind, name)) return;
    this.audiences.add(subscriber, kind, name);
    tellGateway(subscriber, { step: 1, kind, name });
  }

  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    if (!subscriber.subscribed.delete(kind, name)) return;
    this.audiences.delete(subscriber, kind, name);
    tellGateway(subscriber, { step: -1, kind, name });
  }

  /** Removes all subscriptions of a client. */
  leave(subscriber: Subscriber): void {
    if (subscriber.cursor !== null) this.cursors.close(subscriber);
    for (const { kind } of SUBSCRIPTION_COMMANDS) {
      for (const name of subscriber.subscribed.names(kind)) {
        loopStep();
        this.unsubscribe(subscriber, kind, name);
      }
    }
  }

  /** Ends a turn with this committed entry, so that waiting subscriptions change before the next one. */
  pauseAfter(index: Index): void {
    const { machine, pauses } = this;
    const last = pauses.length === 0 ? machine.lastApplied : pauses.at(pauses.length - 1);
    if (index > last) pauses.push(index);
  }

  /** Whether this turn has ended at such an entry. Later ones then need another turn. */
  get hasPaused(): boolean {
    return this.pauses.length > 0 && this.pauses.at(0) <= this.machine.lastApplied;
  }

  /** The entry with which this turn must end; null if there is none. */
  nextPause(): Index | null {
    while (this.hasPaused) this.pauses.shift();
    return this.pauses.peek() ?? null;
  }

  /** Called when `start` has become known. Disconnects the earlier subscribers without a cursor, because
   *  they may have missed messages. The reconnect tells their clients that there is a gap. */
  startFound(): void {
    for (const subscriber of this.audiences.subscribers())
      if (subscriber.cursor === null) subscriber.shed();
  }

  /** Called when a snapshot has replaced the state, so that the messages of its entries are missing. */
  jumped(): void {
    this.restartFromState();
    for (const subscriber of this.audiences.subscribers()) subscriber.shed();
  }

  /** Called when the state has been loaded from a snapshot. */
  restartFromState(): void {
    const { clockMs, lastApplied } = this.machine;
    this.recent.restartAt({ index: lastApplied, clockMs });
    this.earlierUsers.restartAt(lastApplied, this.machine.users.accounts);
    this.cursors.applied(lastApplied, clockMs);
  }

  /** Whether a user may get the messages after this entry, because it could have had them then. */
  mayReplay(subscriber: Subscriber, user: string, index: number): boolean {
    const now = subscriber.permissions?.readPatterns ?? [];
    const hasEvents = mayGetKeyEvents(subscriber);
    const hadKeys = (then: Permissions) =>
      now.every(
        ({ glob, pattern }) =>
          then.mayReadAllWith(glob.prefix) ||
          then.readPatterns.some((old) => old.pattern === pattern),
      );
    const wasAllowed = (then: Permissions) =>
      allows(then, subscriber) && (!hasEvents || hadKeys(then));
    return this.earlierUsers.everySince(index, user, wasAllowed);
  }

  /** Called when users have changed. Disconnects each client that could no longer make one of its
   *  subscriptions, so that no later failover has to. */
  dropForbidden(): void {
    for (const subscriber of this.audiences.subscribers()) {
      const { permissions } = subscriber;
      if (permissions === null || !allows(permissions, subscriber)) subscriber.expel();
    }
  }

  /**
   * Delivers the messages that an entry has published. Must be called after each applied entry.
   * @returns how many clients get its first message; null if it has none
   */
  applied(index: Index): number | null {
    const { audiences, machine } = this;
    let receivers: number | null = null;
    if (machine.publications.count > 0) {
      const messages = machine.publications.take();
      this.index = index;
      this.recent.add(index, machine.clockMs, messages);
      receivers = audiences.isEmpty ? 0 : messages.map((one) => audiences.publish(one, this))[0]!;
    }
    this.earlierUsers.applied(index, machine.users.accounts);
    this.cursors.applied(index, machine.clockMs);
    return receivers === null || this.start.isBefore(index) ? receivers : 0;
  }

  // The methods of the interface `Distribution`. They deliver the messages of the entry just applied.

  isFor({ cursor }: Subscriber): boolean {
    const { index } = this;
    if (cursor === null) return this.start.isBefore(index);
    return cursor.state === 'live' && cursor.index < index;
  }

  give(subscriber: Subscriber, message: Uint8Array): void {
    if (subscriber.cursor === null) subscriber.deliver(message);
    else this.cursors.load(subscriber, message);
  }

  spend(work: number): void {
    this.machine.spend(work);
  }

  // Announcements.

  /** Keeps the messages of PUBLISH off these channels, so that no client can forge an announcement. */
  reserve(channels: readonly string[]): void {
    this.audiences.reserved = new Set(channels);
  }

  /** Sends a message of this node to its own subscribers, without a log entry. */
  announce(channel: string, text: string): void {
    this.audiences.distribute(
      { channel, isSharded: false, text },
      {
        isFor: ({ cursor }) => cursor?.state !== 'returning',
        give: (subscriber, message) =>
          subscriber.cursor === null
            ? subscriber.deliver(message)
            : this.cursors.sendAside(subscriber, message),
        spend: (work) => this.spend(work),
      },
    );
  }
}
