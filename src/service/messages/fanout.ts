import type { Limits } from '../../base/limits.ts';
import { loopSteps } from '../../base/long-loops.ts';
import { REPLY_BYTES_PER_TURN } from '../../base/shares.ts';
import type { Holder, Ledger } from '../../ledger/ledger.ts';
import { TRANSFER_BYTES } from '../../ledger/rules.ts';
import type { Address, Stream } from '../../platform/network.ts';
import { MessageQueue, sliceBytesFor } from '../../protocol/fanout/message-queue.ts';
import {
  type SharedMessage,
  type SharedMessages,
  sharedBytesMinOf,
} from '../../protocol/fanout/shared-messages.ts';
import { LinkStream } from '../../protocol/trunk/link-stream.ts';

/** The output that may be under way in one lane. Each link counts at least `TRANSFER_BYTES`. */
const MOVING_BYTES_MAX = 1024 * 1024;
/** A stream may report no drain after a short write, so blocked ones are also checked this often. The
 *  interval doubles while none of them moves. */
const CHECK_MS = 20;
const CHECK_MS_MAX = 320;
/** Thousands of subscribers can block the thread for longer than an election timeout. */
const STEPS_PER_SUBSCRIBER = 16;

export interface Receiver extends Holder {
  readonly id: number;
  readonly remote: Address;
  /** The flush calls `send`, and causes another turn. */
  readonly socket: { flushLater(): void };
  shed(): void;
}

interface Memory extends Pick<Ledger<Receiver>, 'bytesMax' | 'isActive'> {
  readonly messages: SharedMessages<Receiver>;
}

/** The subscribers of one trunk whose queues had about the same length when they began to wait. */
interface Lane {
  /** What they have got in this turn. */
  sentBytes: number;
  /** Their queues that wait for a turn, in order. */
  readonly waiting: Set<MessageQueue<Receiver>>;
  readonly moving: Set<MessageQueue<Receiver>>;
}

/** Each class is four times as long as the one before it. */
const lengthClassOf = (bytes: number): number => (32 - Math.clz32(bytes / 4096)) >> 1;

/**
 * Sends the queues of a node's subscribers (protocol/fanout/message-queue.ts).
 *
 * A socket gets as much as the kernel takes. The links of a trunk take turns, a few at a time: their
 * gateway keeps each delivery until it is complete, and other clients' replies share the trunk. A queue
 * waits only for those of a similar length, so that long messages don't hold up short ones.
 */
export class Fanout {
  private readonly store: SharedMessages<Receiver>;
  private readonly ledger: Memory;
  /** By trunk, and then by `lengthClassOf`. */
  private readonly lanes = new Map<unknown, Map<number, Lane>>();
  private readonly waiting = new Map<MessageQueue<Receiver>, Lane>();
  /** The queues whose streams haven't taken their earlier output. */
  private readonly blocked = new Set<MessageQueue<Receiver>>();
  /** This turn's messages beyond its budget: the bytes of their copies so far, or the shared copy. */
  private readonly seen = new Map<Uint8Array, number | SharedMessage>();
  /** The messages that a turn may simply copy to subscribers that have read all earlier ones. */
  private readonly copiedBytesMax: number;
  private readonly sharedBytesMin: number;
  private copiedBytes = 0;
  private checkAtMs = 0;
  private checkMs = CHECK_MS;

  constructor(limits: Limits, ledger: Memory) {
    this.copiedBytesMax = limits.clientPauseOutputBytes;
    this.sharedBytesMin = sharedBytesMinOf(limits);
    this.store = ledger.messages;
    this.ledger = ledger;
  }

  /** Whether any queue waits. */
  get isBusy(): boolean {
    return this.store.queues.size > 0;
  }

  /** When `run` has something to do next, unless a stream drains. */
  get wakeAtMs(): number {
    return this.isBusy ? this.checkAtMs : Number.POSITIVE_INFINITY;
  }

  newQueue(client: Receiver, stream: Stream): MessageQueue<Receiver> {
    return new MessageQueue(client, stream, this.store);
  }

  /**
   * Decides how a subscriber gets a message. A short one is shared only if its copies would add up, and
   * not with a slow subscriber, which would soon be its only holder.
   * @param isQueued whether the subscriber has a queue
   * @param bufferedBytes those of its stream
   * @returns null if it gets a copy of its own
   */
  share(
    bytes: Uint8Array,
    stream: Stream,
    isQueued: boolean,
    bufferedBytes: number,
  ): SharedMessage | null {
    const { length } = bytes;
    const fits = this.copiedBytes + length <= this.copiedBytesMax && this.lanes.size === 0;
    if (fits && !isQueued && bufferedBytes === 0) {
      this.copiedBytes += length;
      return null;
    }
    loopSteps(STEPS_PER_SUBSCRIBER);
    const isSlow = stream instanceof LinkStream ? stream.outflow.isStalled : bufferedBytes > 0;
    if (isSlow && length < this.sharedBytesMin) return null;
    const known = this.seen.get(bytes) ?? 0;
    if (typeof known !== 'number') return known;
    const shared = known + length < this.sharedBytesMin ? null : this.store.find(bytes);
    this.seen.set(bytes, shared ?? known + length);
    return shared;
  }

  /** Called when a queue has grown, or its stream may have drained. */
  send(queue: MessageQueue<Receiver>): void {
    const { blocked, ledger } = this;
    const { stream } = queue;
    loopSteps(STEPS_PER_SUBSCRIBER);
    if (!(stream instanceof LinkStream))
      queue.sendSlices(sliceBytesFor(blocked.size, ledger.bytesMax), ledger.bytesMax);
    else if (stream.bufferedBytes === 0) this.awaitTurn(queue, stream);
    if (queue.bytes > 0 && stream.bufferedBytes > 0) blocked.add(queue);
    else blocked.delete(queue);
  }

  private awaitTurn(queue: MessageQueue<Receiver>, { carrier }: LinkStream): void {
    if (this.waiting.has(queue)) return;
    const lanes = this.lanes.get(carrier) ?? new Map<number, Lane>();
    const lengthClass = lengthClassOf(queue.bytes);
    const lane = lanes.get(lengthClass) ?? { sentBytes: 0, waiting: new Set(), moving: new Set() };
    this.lanes.set(carrier, lanes.set(lengthClass, lane));
    this.waiting.set(queue, lane);
    lane.waiting.add(queue);
  }

  /** Drops a queue's output. */
  drop(queue: MessageQueue<Receiver>): void {
    queue.clear();
    this.blocked.delete(queue);
    this.waiting.get(queue)?.waiting.delete(queue);
    this.waiting.delete(queue);
  }

  /** Called after the sockets have flushed. @returns whether they must flush again */
  run(nowMs: number): boolean {
    if (this.lanes.size + this.blocked.size === 0) return false;
    let hasSent = nowMs >= this.checkAtMs && this.checkBlocked(nowMs);
    for (const [carrier, lanes] of this.lanes) {
      for (const [lengthClass, lane] of lanes) {
        const { sentBytes } = lane;
        this.serve(lane);
        hasSent ||= lane.sentBytes > sentBytes;
        if (lane.waiting.size + lane.moving.size === 0) lanes.delete(lengthClass);
      }
      if (lanes.size === 0) this.lanes.delete(carrier);
    }
    return hasSent;
  }

  /** @returns whether any stream has drained */
  private checkBlocked(nowMs: number): boolean {
    const drained = [...this.blocked].filter(({ stream }) => stream.bufferedBytes === 0);
    for (const { client } of drained) client.socket.flushLater();
    this.checkMs = drained.length > 0 ? CHECK_MS : Math.min(2 * this.checkMs, CHECK_MS_MAX);
    this.checkAtMs = nowMs + this.checkMs;
    return drained.length > 0;
  }

  /** Gives the next links their turns. A trunk takes the bytes only when it flushes. */
  private serve(lane: Lane): void {
    const { moving, waiting } = lane;
    let movingBytes = 0;
    for (const queue of moving) {
      const { bufferedBytes, outflow } = queue.stream as LinkStream;
      // A link that lacks credit for its last few bytes isn't in the ledger.
      const lacksCredit = !outflow.awaitsTurn && !this.ledger.isActive(queue.client);
      if (bufferedBytes === 0 || outflow.isStalled || lacksCredit) moving.delete(queue);
      else movingBytes += Math.max(bufferedBytes, TRANSFER_BYTES);
    }
    for (const queue of waiting) {
      if (movingBytes >= MOVING_BYTES_MAX || lane.sentBytes >= REPLY_BYTES_PER_TURN) return;
      const link = queue.stream as LinkStream;
      waiting.delete(queue);
      this.waiting.delete(queue);
      lane.sentBytes += queue.sendWhole();
      queue.client.socket.flushLater();
      if (link.bufferedBytes === 0) continue;
      moving.add(queue);
      movingBytes += Math.max(link.bufferedBytes, TRANSFER_BYTES);
    }
  }

  /** Renews the budgets. */
  endTurn(): void {
    this.copiedBytes = 0;
    if (this.lanes.size > 0)
      for (const lanes of this.lanes.values())
        for (const lane of lanes.values()) lane.sentBytes = 0;
    if (this.seen.size > 0) this.seen.clear();
  }
}
