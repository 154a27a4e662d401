import { present } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { MemoryAccount } from '../../base/memory-account.ts';
import { SharedMessages } from '../../protocol/fanout/shared-messages.ts';
import { SMALL_BYTES } from '../constants.ts';
import type { Waiter } from '../tasks.ts';

export interface BufferUser extends Waiter {
  /** The bytes received from the client and for it, since it connected. */
  readonly trafficBytes: number;
  /** Whether the client's memory will be freed as soon as the cluster answers. */
  readonly awaitsCluster: boolean;
  /** For how long the client has left a full buffer of replies unread; 0 if it reads. */
  readonly stuckMs: number;
  shed(reason: string): void;
}

/** Smaller amounts aren't counted. */
const CHARGED_BYTES_MIN = 4096;
/** Memory is scarce above this share of the limit, or above the second share with unread replies. */
const SCARCE_SHARE = 1 / 2;
const SCARCE_SHARE_WITH_UNREAD = 3 / 4;
/** Above this share, a further long reply may disconnect a client. */
const NEARLY_FULL_SHARE = 7 / 8;
/** A client that has been stuck this long may be disconnected to make room for others. */
const EXPENDABLE_MS = 10_000;
/** For how many checks the favoured client may wait for the cluster. */
const WAITING_CHECKS_MAX = 8;
/** For how many checks it keeps its turn without reading, if the memory is nearly full. */
const READING_CHECKS_MAX = 3;

/**
 * Bounds the buffers of all clients. While memory is scarce, only one *favoured* client at a time may
 * have large buffers grow, so that long requests and replies take turns, in the order of their arrival.
 *
 * Above the limit, a client is disconnected as at a node: one that doesn't read, or else the one with the
 * most. Turns are slow near the limit, so that a client which only pauses for some seconds is spared.
 */
export class BufferBudget {
  /** They count once, and toward no single client. */
  readonly messages: SharedMessages<BufferUser> = new SharedMessages();
  readonly limits: Limits;
  private readonly account = new MemoryAccount<BufferUser>(Number.POSITIVE_INFINITY);
  /** The part of `account` whose clients have to read before their buffers can grow. */
  private readonly unread = new MemoryAccount<BufferUser>(Number.POSITIVE_INFINITY);
  /** The part of that whose clients were expendable at the last check. */
  private expendableBytes = 0;
  private readonly paused = new Set<BufferUser>();
  private favoured: { user: BufferUser; trafficBytes: number; idleChecks: number } | null = null;

  constructor(limits: Limits) {
    this.limits = limits;
  }

  get usedBytes(): number {
    return this.account.usedBytes + this.messages.bytes;
  }

  private get isScarce(): boolean {
    const { limits, unread, usedBytes } = this;
    return (
      usedBytes - unread.usedBytes > SCARCE_SHARE * limits.clientsBytesMax ||
      usedBytes > SCARCE_SHARE_WITH_UNREAD * limits.clientsBytesMax
    );
  }

  private get isNearlyFull(): boolean {
    return this.usedBytes - this.expendableBytes > NEARLY_FULL_SHARE * this.limits.clientsBytesMax;
  }

  /**
   * Records what a client holds. May disconnect any client.
   * @param mustRead whether the client has to read before its buffers can grow
   * @param sharedBytes the part of `bytes` that is in `messages`
   * @returns whether its buffers may grow. If not, it is woken when they may.
   */
  charge(user: BufferUser, bytes: number, mustRead: boolean, sharedBytes = 0): boolean {
    const { paused } = this;
    const ownBytes = bytes - sharedBytes;
    if (ownBytes >= CHARGED_BYTES_MIN || this.usedBytes > 0)
      this.record(user, ownBytes < CHARGED_BYTES_MIN ? 0 : ownBytes, mustRead);
    while (this.usedBytes > this.limits.clientsBytesMax) this.shedOne();
    const needsFavour = bytes > SMALL_BYTES && this.isScarce;
    if (this.favoured?.user === user) {
      if (!needsFavour || (mustRead && !this.isNearlyFull)) this.favourNext();
      return true;
    }
    if (needsFavour && !mustRead) paused.add(user);
    else if (paused.size > 0) paused.delete(user);
    if (needsFavour && this.favoured === null) this.favourNext();
    return !needsFavour;
  }

  private record(user: BufferUser, bytes: number, mustRead: boolean): void {
    this.account.set(user, bytes);
    this.unread.set(user, mustRead ? bytes : 0);
  }

  private shedOne(): void {
    const { account, messages } = this;
    const subscriber = messages.firstToClose(this.usedBytes, (one) => account.usedBy(one));
    const first = subscriber ?? account.firstToClose(({ stuckMs }) => stuckMs);
    const user = present(first, 'a client with buffers');
    if (user.stuckMs >= EXPENDABLE_MS) this.expendableBytes -= this.unread.usedBy(user);
    this.record(user, 0, false);
    const why = user.stuckMs > 0 ? "wasn't reading its replies" : 'held the most';
    user.shed(`the buffers of all clients are full, and it ${why}`);
  }

  /** A favoured client that is slow loses its turn. */
  check(): void {
    const { favoured } = this;
    this.expendableBytes = this.unread.usedByAll(({ stuckMs }) => stuckMs >= EXPENDABLE_MS);
    if (favoured === null) return;
    const { user } = favoured;
    const isSlow = user.trafficBytes - favoured.trafficBytes < SMALL_BYTES;
    favoured.trafficBytes = user.trafficBytes;
    favoured.idleChecks = isSlow ? favoured.idleChecks + 1 : 0;
    const readingChecksMax = this.isNearlyFull ? READING_CHECKS_MAX : 0;
    const checksMax = user.awaitsCluster ? WAITING_CHECKS_MAX : readingChecksMax;
    if (favoured.idleChecks > checksMax || !this.isScarce) this.favourNext();
  }

  private favourNext(): void {
    const [user] = this.paused;
    this.favoured = user ? { user, trafficBytes: user.trafficBytes, idleChecks: 0 } : null;
    if (user === undefined) return;
    this.paused.delete(user);
    user.wake();
  }
}
