import { assert, present } from '../../base/assert.ts';
import { shortLived } from '../../base/bytes/arena.ts';
import {
  DELIVERY_END,
  deliveryHead,
  type Position,
  SUBSCRIPTION_COMMANDS,
} from '../../protocol/deliveries.ts';
import { Audiences, type Distribution } from './audiences.ts';
import type { RecentMessages } from './recent-messages.ts';
import type { Cursor, Subscriber } from './subscriber.ts';

/** The interval at which quiet subscribers get their position, and the most subscribers in one round. */
const POSITIONS_MS = 250;
const POSITIONS_MAX = 1000;
/** They also get it before the nodes forget it: one of them for each this many published bytes, and all
 *  within half of the recent messages. */
const BYTES_PER_POSITION = 1024;
/** Such a round waits for this share of the recent messages. */
const ROUND_SHARE = 1 / 64;
/** The most work of a replay in one turn, in the unit of `StateView.work`. Reading a message costs 1. */
const REPLAY_WORK_MAX = 4096;
/** A subscriber that is behind gets more messages when it has fewer unsent bytes than this. */
const REPLAY_UNSENT_BYTES = 16 * 1024;
const REPLAY_CHECK_MS = 5;

const NEVER = Number.POSITIVE_INFINITY;

const cursorOf = ({ cursor }: Subscriber): Cursor => present(cursor, "a subscriber's cursor");

const hasRoom = ({ output }: Subscriber): boolean => output.unsentBytes < REPLAY_UNSENT_BYTES;

function wholeDelivery(head: Uint8Array, message: Uint8Array): Uint8Array {
  const whole = shortLived(head.length + message.length + DELIVERY_END.length);
  whole.set(head);
  whole.set(message, head.length);
  whole.set(DELIVERY_END, head.length + message.length);
  return whole;
}

/**
 * The node's side of protocol/deliveries.ts. It sends the deliveries of gateways' subscribers, and
 * replays what they have missed. After a failover, thousands arrive with almost the same position, so
 * they share one pass over the recent messages.
 */
export class Cursors {
  /** The position after the last entry that was applied, or that a snapshot has covered. */
  readonly latest: { index: number; clockMs: number } = { index: 0, clockMs: 0 };
  private readonly recent: RecentMessages;
  private readonly deliveryBytesMax: number;
  /** The subscribers with a cursor, in the order in which they get their positions. */
  private readonly all = new Set<Subscriber>();
  /** The subscribers that are behind, and their subscriptions. */
  private readonly behind = new Set<Subscriber>();
  private readonly behindAudiences = new Audiences();
  /** The subscribers that have messages waiting for their next delivery. */
  private readonly loaded: Subscriber[] = [];
  /** How many subscribers may not have been sent their latest position. */
  private outdated = 0;
  private positionsDueMs = 0;
  /** `RecentMessages.addedBytes` at the last round of positions that it has caused. */
  private positionsAtBytes = 0;
  private replayDueMs = NEVER;
  /** The entry that the current pass over the recent messages has reached. */
  private passIndex = 0;

  /** @param deliveryBytesMax a subscriber that gets more bytes from one entry is disconnected, because it
   *  could never read them in time */
  constructor(recent: RecentMessages, deliveryBytesMax: number) {
    this.deliveryBytesMax = deliveryBytesMax;
    this.recent = recent;
  }

  /** Gives a subscriber a cursor, unless it has one. */
  open(subscriber: Subscriber, state: 'returning' | 'live'): Cursor {
    subscriber.cursor ??= { state, index: 0, messages: [], bytes: 0, confirmation: null };
    this.all.add(subscriber);
    return subscriber.cursor;
  }

  /** Must be called while the subscriber still has its subscriptions. */
  close(subscriber: Subscriber): void {
    this.endReplay(subscriber);
    this.all.delete(subscriber);
    subscriber.cursor = null;
  }

  // Deliveries.

  /** Adds an encoded message to the subscriber's next delivery. */
  load(subscriber: Subscriber, message: Uint8Array): void {
    const cursor = cursorOf(subscriber);
    if (cursor.messages.push(message) === 1) this.loaded.push(subscriber);
    cursor.bytes += message.length;
    if (cursor.bytes > this.deliveryBytesMax) subscriber.expel();
  }

  /** Called after each entry that is applied, when its messages are loaded. */
  applied(index: number, clockMs: number): void {
    this.latest.index = index;
    this.latest.clockMs = clockMs;
    this.outdated = this.all.size;
    if (this.outdated === 0) return;
    if (this.loaded.length > 0) this.send(this.latest);
    if (this.recent.addedBytes > this.positionsAtBytes) this.keepPositionsRecent();
  }

  private keepPositionsRecent(): void {
    const { all, recent } = this;
    const bytes = recent.addedBytes - this.positionsAtBytes;
    const bytesMax = recent.bytesMax();
    if (bytes < ROUND_SHARE * bytesMax || bytesMax === 0) return;
    this.positionsAtBytes = recent.addedBytes;
    this.sendPositions(Math.ceil(bytes / Math.min(BYTES_PER_POSITION, bytesMax / 2 / all.size)));
  }

  /** Sends each subscriber the messages that `load` has collected. It then has all messages up to this
   *  position. */
  private send(position: Position): void {
    // Deliveries of the same length, as for the subscribers of one channel, share one encoded head.
    let head = DELIVERY_END;
    let headFor = -1;
    // A delivery of one message is shared as a whole (fanout.ts).
    const wholes = this.loaded.length > 1 ? new Map<Uint8Array, Uint8Array>() : null;
    for (const subscriber of this.loaded.splice(0)) {
      const { cursor } = subscriber;
      if (cursor === null) continue;
      assert(cursor.index < position.index, () => `entry ${position.index} is delivered twice`);
      cursor.index = position.index;
      if (cursor.bytes !== headFor) head = deliveryHead(position, cursor.bytes);
      headFor = cursor.bytes;
      const { messages } = cursor;
      if (wholes !== null && messages.length === 1) {
        const whole = wholes.get(messages[0]!) ?? wholeDelivery(head, messages[0]!);
        wholes.set(messages[0]!, whole);
        subscriber.deliver(whole);
      } else {
        subscriber.deliver(head);
        for (const message of messages) subscriber.deliver(message);
        subscriber.deliver(DELIVERY_END);
      }
      messages.length = 0;
      cursor.bytes = 0;
    }
  }

  /** Sends a delivery that belongs to no entry: a message of the node itself, or only the position. */
  sendAside(subscriber: Subscriber, message: Uint8Array | null): void {
    const cursor = cursorOf(subscriber);
    const { clockMs, index } = this.latest;
    const isLive = cursor.state === 'live';
    if (isLive) cursor.index = Math.max(cursor.index, index);
    const position = { index: cursor.index, clockMs: isLive ? clockMs : 0 };
    subscriber.deliver(deliveryHead(position, message?.length ?? 0));
    if (message !== null) subscriber.deliver(message);
    subscriber.deliver(DELIVERY_END);
  }

  // Periodic work.

  get nextDeadlineMs(): number {
    return Math.min(this.replayDueMs, this.outdated > 0 ? this.positionsDueMs : NEVER);
  }

  run(nowMs: number): void {
    const hasReplayed = this.behind.size > 0 && this.replay();
    this.replayDueMs = this.behind.size === 0 ? NEVER : nowMs + (hasReplayed ? 0 : REPLAY_CHECK_MS);
    if (this.outdated === 0 || nowMs < this.positionsDueMs) return;
    this.positionsDueMs = nowMs + POSITIONS_MS;
    this.sendPositions(POSITIONS_MAX);
  }

  /** Sends quiet subscribers their position. Otherwise, they would ask the next node for very old
   *  messages. */
  sendPositions(countMax: number): void {
    const { all, latest } = this;
    let count = Math.min(this.outdated, all.size, countMax);
    this.outdated = count < countMax ? 0 : this.outdated - count;
    for (const subscriber of all) {
      if (count-- === 0) break;
      all.delete(subscriber);
      all.add(subscriber);
      const { index, state } = cursorOf(subscriber);
      if (state !== 'returning' && index < latest.index && !subscriber.subscribed.isEmpty)
        this.sendAside(subscriber, null);
    }
  }

  // Replays.

  /** Lets a returning subscriber continue after this entry. @returns false if messages are missing */
  beginReplay(subscriber: Subscriber, index: number, reserved: ReadonlySet<string>): boolean {
    const cursor = cursorOf(subscriber);
    if (index < this.recent.since.index) return false;
    cursor.state = 'behind';
    cursor.index = index;
    this.behind.add(subscriber);
    this.behindAudiences.reserved = reserved;
    for (const { kind } of SUBSCRIPTION_COMMANDS)
      for (const name of subscriber.subscribed.names(kind))
        this.behindAudiences.add(subscriber, kind, name);
    this.replayDueMs = 0;
    return true;
  }

  private endReplay(subscriber: Subscriber): void {
    if (!this.behind.delete(subscriber)) return;
    cursorOf(subscriber).state = 'live';
    for (const { kind } of SUBSCRIPTION_COMMANDS)
      for (const name of subscriber.subscribed.names(kind))
        this.behindAudiences.delete(subscriber, kind, name);
  }

  /**
   * Continues the pass over the recent messages, for the subscribers that have room for more output. A
   * subscriber whose position the pass has already left behind waits for the next pass, so that newcomers
   * don't delay the others.
   * @returns false if no subscriber has room
   */
  private replay(): boolean {
    const { behind, behindAudiences, latest, recent } = this;
    for (const subscriber of behind)
      if (cursorOf(subscriber).index < recent.since.index) subscriber.shed();
    const ready = [...behind].filter(hasRoom);
    const ahead = ready.filter((subscriber) => cursorOf(subscriber).index >= this.passIndex);
    const served = new Set(ahead.length > 0 ? ahead : ready);
    if (served.size === 0) return false;
    let index = NEVER;
    for (const subscriber of served) index = Math.min(index, cursorOf(subscriber).index);
    let work = 0;
    const distribution: Distribution = {
      isFor: (subscriber) => served.has(subscriber) && cursorOf(subscriber).index < index,
      give: (subscriber, message) => this.load(subscriber, message),
      spend: (units) => void (work += units),
    };
    for (const [entry, messages] of recent.after(index)) {
      index = entry;
      for (const message of messages) behindAudiences.publish(message, distribution);
      this.send({ index, clockMs: 0 });
      work += messages.length;
      if (work >= REPLAY_WORK_MAX) break;
    }
    const reached = work < REPLAY_WORK_MAX ? latest.index : index;
    this.passIndex = reached;
    for (const subscriber of served) {
      const { cursor } = subscriber;
      if (cursor === null) continue;
      cursor.index = Math.max(cursor.index, reached);
      if (reached < latest.index) continue;
      this.endReplay(subscriber);
      this.sendAside(subscriber, null);
    }
    return true;
  }
}
