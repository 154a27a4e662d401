import { assert } from '../../base/assert.ts';
import type { Index } from '../../base/ids.ts';
import { loopStep } from '../../base/long-loops.ts';
import { bulk, push, type Reply } from '../../base/reply.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { READ } from '../../kv/access/user.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import type { StateView } from '../../kv/state-view.ts';
import { ChannelPattern } from '../../protocol/channel-pattern.ts';
import { formatNotice, type SubscriptionChange } from '../../protocol/gateway.ts';
import { type ProtocolVersion, RespWriter } from '../../protocol/resp/reply-writer.ts';
import type { GatewayLink } from '../gateway/gateway-link.ts';
import type { ServerMode } from '../sentinel/server-mode.ts';
import { DeliveryStart } from './delivery-start.ts';
import type { Subscribed, SubscriptionKind } from './subscribed.ts';

/** The part of a client connection that pub/sub uses. */
export interface Subscriber {
  readonly subscribed: Subscribed;
  readonly gateway: GatewayLink | null;
  readonly protocol: ProtocolVersion;
  /** A client of the Sentinel port gets only announcements. */
  readonly mode: ServerMode;
  /** The permissions of the client's user; null if the client has to log in. */
  readonly permissions: Permissions | null;
  /** Sends encoded messages. May disconnect the client. */
  deliver(messages: Uint8Array): void;
  /** Disconnects the client. */
  shed(): void;
}

/** The cost of passing one message to one client, in the unit of `StateView.work`. */
const WORK_PER_RECEIVER = 1;
const BYTES_PER_UNIT = 256;
const STEPS_PER_UNIT = 256;

const KINDS = ['channel', 'pattern', 'shard'] as const;

function tellGateway(subscriber: Subscriber, change: SubscriptionChange): void {
  if (subscriber.gateway?.kind === 'relayed') subscriber.deliver(formatNotice(change));
}

/** The subscribers of one channel or pattern. */
interface Audience {
  readonly subscribers: Set<Subscriber>;
  /** The compiled pattern; null for a channel. */
  readonly pattern: ChannelPattern | null;
}

/**
 * The pub/sub subscriptions of this node's clients. PUBLISH is a log entry, so every node applies
 * it, and passes the message to its own subscribers in the order of the log.
 */
export class Subscriptions {
  readonly start: DeliveryStart = new DeliveryStart();
  private readonly machine: StateView;
  /** The channels on which only this node publishes. */
  private reserved: ReadonlySet<string> = new Set();
  /** The subscribers of each channel or pattern. No entry is empty. */
  private readonly audiences: Readonly<Record<SubscriptionKind, Map<string, Audience>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };

  constructor(machine: StateView) {
    this.machine = machine;
  }

  subscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    if (!subscriber.subscribed.add(kind, name)) return;
    let audience = this.audiences[kind].get(name);
    if (audience === undefined) {
      const pattern = kind === 'pattern' ? new ChannelPattern(name) : null;
      audience = { pattern, subscribers: new Set() };
      this.audiences[kind].set(name, audience);
    }
    audience.subscribers.add(subscriber);
    this.machine.publications.isHeard = true;
    tellGateway(subscriber, { step: 1, kind, name });
  }

  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    if (!subscriber.subscribed.delete(kind, name)) return;
    const subscribers = this.audiences[kind].get(name)?.subscribers;
    subscribers?.delete(subscriber);
    if (subscribers?.size === 0) this.audiences[kind].delete(name);
    this.machine.publications.isHeard = KINDS.some((each) => this.count(each) > 0);
    tellGateway(subscriber, { step: -1, kind, name });
  }

  /** Removes all subscriptions of a client. */
  leave(subscriber: Subscriber): void {
    for (const kind of KINDS) {
      for (const name of subscriber.subscribed.names(kind)) {
        loopStep();
        this.unsubscribe(subscriber, kind, name);
      }
    }
  }

  /** Disconnects all subscribers, because they have missed messages or may have. Their clients connect
   *  again, and learn in this way that there is a gap. */
  disconnectAll(): void {
    for (const subscriber of this.all()) subscriber.shed();
  }

  private all(): ReadonlySet<Subscriber> {
    const subscribers = new Set<Subscriber>();
    for (const kind of KINDS)
      for (const audience of this.audiences[kind].values())
        for (const subscriber of audience.subscribers) subscribers.add(subscriber);
    return subscribers;
  }

  /**
   * Called when users have changed. As in Redis, a client that has lost the permission for one of
   * its channels is disconnected.
   */
  dropForbidden(): void {
    for (const subscriber of this.all()) {
      const { permissions, subscribed } = subscriber;
      const channels = [...subscribed.names('channel'), ...subscribed.names('shard')];
      const isAllowed =
        permissions !== null &&
        channels.every((name) => permissions.mayUseChannel(name)) &&
        subscribed.names('pattern').every((name) => permissions.maySubscribeToPattern(name));
      if (!isAllowed) subscriber.shed();
    }
  }

  /** The channels or patterns that have subscribers. */
  names(kind: SubscriptionKind): Iterable<string> {
    return this.audiences[kind].keys();
  }

  /** The number of channels or patterns that have subscribers. */
  count(kind: SubscriptionKind): number {
    return this.audiences[kind].size;
  }

  /** The number of subscribers of a channel, those of patterns not included. */
  audience(kind: 'channel' | 'shard', name: string): number {
    return this.audiences[kind].get(name)?.subscribers.size ?? 0;
  }

  /**
   * Delivers the messages that an entry has published. Must be called after each applied entry.
   * @returns how many clients got its first message
   */
  applied(index: Index): number {
    const { publications } = this.machine;
    if (publications.count === 0) return 0;
    const messages = publications.take();
    if (!this.start.isBefore(index)) return 0;
    const counts = messages.map((message) => this.deliverPublished(message));
    return counts[0]!;
  }

  private deliverPublished(message: Publication): number {
    return !message.isSharded && this.reserved.has(message.channel) ? 0 : this.deliver(message);
  }

  /** How many of this node's clients would get a published message now. */
  receiversOf({ channel, isSharded, text }: Publication): number {
    if (!isSharded && this.reserved.has(channel)) return 0;
    const key = isSharded ? null : keyOfEvent(channel, text);
    let receivers = 0;
    const count = (audience: Audience | undefined) => {
      for (const one of audience?.subscribers ?? []) if (mayReceive(one, key, false)) receivers++;
    };
    count(this.audiences[isSharded ? 'shard' : 'channel'].get(channel));
    for (const audience of isSharded ? [] : this.audiences.pattern.values())
      if (audience.pattern?.matches(channel) === true) count(audience);
    return receivers;
  }

  /** Keeps the messages of PUBLISH off these channels, so that no client can forge an announcement. */
  reserve(channels: readonly string[]): void {
    this.reserved = new Set(channels);
  }

  /** Sends a message of this node to its own subscribers, without a log entry. */
  announce(channel: string, text: string): void {
    this.deliver({ channel, isSharded: false, text });
  }

  /** As in Redis, a client gets the message once for its channel and once for each pattern. */
  private deliver({ channel, isSharded, text }: Publication): number {
    const key = isSharded ? null : keyOfEvent(channel, text);
    const isAnnouncement = this.reserved.has(channel);
    const word = bulk(isSharded ? 'smessage' : 'message');
    const audience = this.audiences[isSharded ? 'shard' : 'channel'].get(channel);
    let receivers = 0;
    if (audience !== undefined) {
      receivers += this.pass(
        [word, bulk(channel), bulk(text)],
        audience.subscribers,
        key,
        isAnnouncement,
      );
    }
    if (isSharded) return receivers;
    for (const { pattern, subscribers } of this.audiences.pattern.values()) {
      if (pattern === null) continue;
      const { steps } = pattern;
      const isMatch = pattern.matches(channel);
      this.machine.spend((pattern.steps - steps) / STEPS_PER_UNIT);
      if (isMatch === 'too costly') for (const subscriber of subscribers) subscriber.shed();
      if (isMatch !== true) continue;
      const items = [bulk('pmessage'), bulk(pattern.text), bulk(channel), bulk(text)];
      receivers += this.pass(items, subscribers, key, isAnnouncement);
    }
    return receivers;
  }

  /**
   * Sends a message to subscribers, and encodes it only once for each version of the protocol.
   * @param key only clients that may read this key get the message; null: all
   */
  private pass(
    items: readonly Reply[],
    subscribers: ReadonlySet<Subscriber>,
    key: string | null,
    isAnnouncement: boolean,
  ): number {
    const encoded: Record<ProtocolVersion, Uint8Array | null> = { 2: null, 3: null };
    let receivers = 0;
    for (const subscriber of subscribers) {
      if (!mayReceive(subscriber, key, isAnnouncement)) continue;
      const { protocol } = subscriber;
      receivers++;
      const bytes = (encoded[protocol] ??= encode(items, protocol));
      this.machine.spend(WORK_PER_RECEIVER + bytes.length / BYTES_PER_UNIT);
      subscriber.deliver(bytes);
    }
    return receivers;
  }
}

function mayReceive(subscriber: Subscriber, key: string | null, isAnnouncement: boolean): boolean {
  if (subscriber.mode === 'sentinel' && !isAnnouncement) return false;
  if (key === null) return true;
  const { permissions } = subscriber;
  return permissions !== null && (permissions.areFull || permissions.mayAccess(key, READ));
}

const EVENT_CHANNEL = /^__key(space|event)@(?:\d|1[0-5])__:/;

/** The key that a key event is about; null for any other message. */
function keyOfEvent(channel: string, text: string): string | null {
  const found = EVENT_CHANNEL.exec(channel);
  if (found === null) return null;
  return found[1] === 'space' ? channel.slice(found[0].length) : text;
}

function encode(items: readonly Reply[], protocol: ProtocolVersion): Uint8Array {
  const writer = new RespWriter();
  writer.protocol = protocol;
  writer.write(push([items]));
  const bytes = writer.take();
  assert(writer.length === 0, () => 'a message is one piece');
  return bytes;
}
