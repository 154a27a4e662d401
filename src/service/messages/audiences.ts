import { assert } from '../../base/assert.ts';
import { loopStep } from '../../base/long-loops.ts';
import { bulk, push, type Reply } from '../../base/replies/reply.ts';
import { READ } from '../../kv/access/user.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import { ChannelPattern } from '../../kv/commands/channel-pattern.ts';
import type { SubscriptionKind } from '../../protocol/deliveries.ts';
import { type ProtocolVersion, RespWriter } from '../../protocol/resp/reply-writer.ts';
import type { Subscriber } from './subscriber.ts';

/** The cost of passing one message to one client, in the unit of `StateView.work`. */
const WORK_PER_RECEIVER = 1;
const BYTES_PER_UNIT = 256;
const STEPS_PER_UNIT = 256;
/** Even a pattern that fails at its first character costs this many steps. */
const STEPS_MIN = 16;

/** The subscribers of one channel or pattern. */
interface Audience {
  readonly subscribers: Set<Subscriber>;
  /** The compiled pattern; null for a channel. */
  readonly pattern: ChannelPattern | null;
}

/** Decides what happens to a message that matches a subscription. */
export interface Distribution {
  /** Whether the subscriber gets this message now. If not, it is only counted as a receiver. */
  isFor(subscriber: Subscriber): boolean;
  give(subscriber: Subscriber, encoded: Uint8Array): void;
  spend(work: number): void;
}

/** Finds the subscribers of a message. */
export class Audiences {
  /** The channels on which only this node publishes. */
  reserved: ReadonlySet<string> = new Set();
  /** Called when a channel or pattern has gained or lost a subscriber. */
  onChange: (kind: SubscriptionKind, name: string) => void = () => {};
  /** No audience is empty. */
  private readonly byKind: Readonly<Record<SubscriptionKind, Map<string, Audience>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };

  get isEmpty(): boolean {
    const { channel, pattern, shard } = this.byKind;
    return channel.size + pattern.size + shard.size === 0;
  }

  add(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    let audience = this.byKind[kind].get(name);
    if (audience === undefined) {
      const pattern = kind === 'pattern' ? new ChannelPattern(name) : null;
      audience = { pattern, subscribers: new Set() };
      this.byKind[kind].set(name, audience);
    }
    audience.subscribers.add(subscriber);
    this.onChange(kind, name);
  }

  delete(subscriber: Subscriber, kind: SubscriptionKind, name: string): void {
    const subscribers = this.byKind[kind].get(name)?.subscribers;
    subscribers?.delete(subscriber);
    if (subscribers?.size === 0) this.byKind[kind].delete(name);
    this.onChange(kind, name);
  }

  subscribers(): ReadonlySet<Subscriber> {
    const subscribers = new Set<Subscriber>();
    for (const audiences of Object.values(this.byKind))
      for (const audience of audiences.values())
        for (const subscriber of audience.subscribers) subscribers.add(subscriber);
    return subscribers;
  }

  /** The channels or patterns that have subscribers. */
  names(kind: SubscriptionKind): Iterable<string> {
    return this.byKind[kind].keys();
  }

  /** The number of channels or patterns that have subscribers. */
  count(kind: SubscriptionKind): number {
    return this.byKind[kind].size;
  }

  /** The number of subscribers of exactly this channel or pattern. */
  sizeOf(kind: SubscriptionKind, name: string): number {
    return this.byKind[kind].get(name)?.subscribers.size ?? 0;
  }

  /** How many clients would get a published message. */
  receiversOf(message: Publication): number {
    return this.publish(message, ONLY_COUNTED);
  }

  /** Distributes a message from the log. @returns how many clients get it, now or in a later replay */
  publish(message: Publication, distribution: Distribution): number {
    const isForged = !message.isSharded && this.reserved.has(message.channel);
    return isForged ? 0 : this.distribute(message, distribution);
  }

  /** As in Redis, a client gets the message once for its channel and once for each pattern. */
  distribute(message: Publication, distribution: Distribution): number {
    const { channel, isSharded, text } = message;
    const audience = this.byKind[isSharded ? 'shard' : 'channel'].get(channel);
    let receivers = 0;
    if (audience !== undefined) {
      const items = [bulk(isSharded ? 'smessage' : 'message'), bulk(channel), bulk(text)];
      receivers += this.pass(message, items, audience.subscribers, distribution);
    }
    if (isSharded) return receivers;
    for (const { pattern, subscribers } of this.byKind.pattern.values()) {
      if (pattern === null) continue;
      loopStep();
      const { steps } = pattern;
      const isMatch = pattern.matches(channel);
      distribution.spend((STEPS_MIN + pattern.steps - steps) / STEPS_PER_UNIT);
      if (isMatch === 'too costly')
        for (const subscriber of subscribers)
          if (distribution.isFor(subscriber)) subscriber.expel();
      if (isMatch !== true) continue;
      const items = [bulk('pmessage'), bulk(pattern.text), bulk(channel), bulk(text)];
      receivers += this.pass(message, items, subscribers, distribution);
    }
    return receivers;
  }

  /** Encodes the message only once for each version of the protocol. */
  private pass(
    { channel, isSharded, text }: Publication,
    items: readonly Reply[],
    subscribers: ReadonlySet<Subscriber>,
    distribution: Distribution,
  ): number {
    const key = isSharded ? null : keyOfEvent(channel, text);
    const isAnnouncement = this.reserved.has(channel);
    const encoded: Record<ProtocolVersion, Uint8Array | null> = { 2: null, 3: null };
    let receivers = 0;
    for (const subscriber of subscribers) {
      if (!mayReceive(subscriber, key, isAnnouncement)) continue;
      receivers++;
      if (!distribution.isFor(subscriber)) continue;
      const { protocol } = subscriber;
      const bytes = (encoded[protocol] ??= encode(items, protocol));
      distribution.spend(WORK_PER_RECEIVER + bytes.length / BYTES_PER_UNIT);
      distribution.give(subscriber, bytes);
    }
    return receivers;
  }
}

const ONLY_COUNTED: Distribution = { isFor: () => false, give() {}, spend() {} };

/** @param key only clients that may read this key get the message; null if all do */
function mayReceive(subscriber: Subscriber, key: string | null, isAnnouncement: boolean): boolean {
  if (subscriber.profile.isOnlySentinel && !isAnnouncement) return false;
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
