import { present } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { MemoryAccount } from '../../base/memory-account.ts';
import { SMALL_BYTES } from '../constants.ts';
import type { Waiter } from '../tasks.ts';

export interface MemoryUser extends Waiter {
  /** The bytes received from the client and for it, since it connected. */
  readonly trafficBytes: number;
  /** Whether the client's memory will be freed as soon as the cluster answers. */
  readonly awaitsCluster: boolean;
  shed(reason: string): void;
}

/** Smaller amounts aren't counted. */
const CHARGED_BYTES_MIN = 4096;
/** For how many checks the favoured client may wait for the cluster. */
const WAITING_CHECKS_MAX = 8;

/**
 * Bounds the buffers of all clients. Above half of the limit, only one *favoured* client at a time may
 * have large buffers grow, so that long requests and replies take turns. Above the limit, the client with
 * the most is disconnected, as at a node.
 */
export class Memory {
  private readonly limits: Limits;
  private readonly account = new MemoryAccount<MemoryUser>(Number.POSITIVE_INFINITY);
  private readonly paused = new Set<MemoryUser>();
  private favoured: { user: MemoryUser; trafficBytes: number; idleChecks: number } | null = null;

  constructor(limits: Limits) {
    this.limits = limits;
  }

  get usedBytes(): number {
    return this.account.usedBytes;
  }

  private get isScarce(): boolean {
    return this.usedBytes > this.limits.clientsBytesMax / 2;
  }

  /** Records what a client holds. May disconnect any client.
   *  @returns whether its buffers may grow. If not, it is woken when they may. */
  charge(user: MemoryUser, bytes: number): boolean {
    const { account, paused } = this;
    if (bytes >= CHARGED_BYTES_MIN || this.usedBytes > 0)
      account.set(user, bytes < CHARGED_BYTES_MIN ? 0 : bytes);
    while (this.usedBytes > this.limits.clientsBytesMax) {
      const greediest = present(account.greediest, 'the client with the most bytes');
      account.set(greediest, 0);
      greediest.shed('the buffers of all clients are full, and it held the most');
    }
    const needsFavour = bytes > SMALL_BYTES && this.isScarce;
    if (this.favoured?.user === user) {
      if (!needsFavour) this.favourNext();
      return true;
    }
    if (needsFavour) paused.add(user);
    else if (paused.size > 0) paused.delete(user);
    if (needsFavour && this.favoured === null) this.favourNext();
    return !needsFavour;
  }

  /** A favoured client that is slow loses its turn. */
  check(): void {
    const { favoured } = this;
    if (favoured === null) return;
    const { user } = favoured;
    const isSlow = user.trafficBytes - favoured.trafficBytes < SMALL_BYTES;
    favoured.trafficBytes = user.trafficBytes;
    favoured.idleChecks = isSlow ? favoured.idleChecks + 1 : 0;
    const checksMax = user.awaitsCluster ? WAITING_CHECKS_MAX : 0;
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
