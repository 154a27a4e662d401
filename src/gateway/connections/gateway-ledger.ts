import type { Limits } from '../../base/limits.ts';
import { type Holder, Ledger } from '../../ledger/ledger.ts';
import { Line } from '../../ledger/line.ts';
import { ENTERED_BYTES_MIN, TRANSFER_BYTES, UPLOADS_SHARE } from '../../ledger/rules.ts';
import type { Clock } from '../../platform/clock.ts';
import { SharedMessages } from '../../protocol/fanout/shared-messages.ts';
import type { Waiter } from '../tasks.ts';

export interface BufferUser extends Holder, Waiter {
  /** The bytes received from the client and for it, since it connected. */
  readonly trafficBytes: number;
  /** Whether the client's memory will be freed as soon as the cluster answers. */
  readonly awaitsCluster: boolean;
  shed(reason: string): void;
}

/** For how many checks a favoured client may be slow: by itself, and while it awaits the cluster. */
const SLOW_CHECKS_MAX = 2;
const WAITING_CHECKS_MAX = 20;

/**
 * The ledger of a gateway. It learns the length of a transfer only at its end. So while memory is scarce,
 * only *favoured* clients may have long buffers grow. Each of them has room for the longest value, and
 * the first for any length.
 */
export class GatewayLedger extends Ledger<BufferUser> {
  readonly messages: SharedMessages<BufferUser> = new SharedMessages();
  readonly limits: Limits;
  private readonly cluster: { readonly isRefusing: boolean };
  private readonly line = new Line<BufferUser>();
  private readonly favoured = new Map<BufferUser, { trafficBytes: number; slowChecks: number }>();
  /** Whether the cluster's next answers will free memory, so that no upload has to begin without room. */
  private expectsRoom = false;

  constructor(clock: Clock, limits: Limits, cluster: GatewayLedger['cluster']) {
    super(clock);
    this.cluster = cluster;
    this.limits = limits;
  }

  get bytesMax(): number {
    return this.limits.clientsBytesMax;
  }

  /**
   * Records what a client holds. May disconnect any client.
   * @param mustRead whether the client has to read before its buffers can grow
   * @param sharedBytes the part of `bytes` that is in `messages`
   * @returns whether its buffers may grow. If not, it is woken when they may.
   */
  charge(user: BufferUser, bytes: number, mustRead: boolean, sharedBytes: number): boolean {
    const { favoured, line } = this;
    const ownBytes = bytes - sharedBytes < ENTERED_BYTES_MIN ? 0 : bytes - sharedBytes;
    if (ownBytes + this.usedBytes > 0) {
      this.buffers.set(user, ownBytes);
      this.checkLater();
      this.limitBuffers();
    }
    const needsFavour = bytes > TRANSFER_BYTES && this.isScarce;
    if (needsFavour && !mustRead) {
      if (!favoured.has(user)) line.join(user, user.awaitsCluster);
    } else if (favoured.size + line.size > 0) this.release(user);
    if (line.size > 0) this.favourNext();
    if (!needsFavour || this.first === user) return true;
    return favoured.has(user) && bytes <= this.turnBytes;
  }

  private get first(): BufferUser | undefined {
    return this.favoured.keys().next().value;
  }

  /** A request is held twice while it is sent on. */
  private get turnBytes(): number {
    return 2 * (this.limits.valueBytesMax + TRANSFER_BYTES);
  }

  private release(user: BufferUser): void {
    const wasFirst = this.first === user;
    this.favoured.delete(user);
    this.line.leave(user);
    if (wasFirst) this.first?.wake();
  }

  protected disconnect(user: BufferUser, why: string): void {
    user.shed(`the buffers of all clients are full, and it ${why}`);
  }

  protected checked(): boolean {
    for (const [user, turn] of [...this.favoured]) {
      if (user.trafficBytes - turn.trafficBytes < TRANSFER_BYTES) turn.slowChecks++;
      else Object.assign(turn, { trafficBytes: user.trafficBytes, slowChecks: 0 });
      if (turn.slowChecks > (user.awaitsCluster ? WAITING_CHECKS_MAX : SLOW_CHECKS_MAX))
        this.release(user);
      user.wake();
    }
    const mayExpect = this.isScarce && !this.cluster.isRefusing;
    const awaitedBytes = mayExpect ? this.buffers.sum((user) => user.awaitsCluster) : 0;
    this.expectsRoom = awaitedBytes > UPLOADS_SHARE * this.bytesMax;
    this.favourNext();
    return this.line.size > 0;
  }

  private favourNext(): void {
    const { favoured, line } = this;
    const hasRoom = ({ awaitsCluster }: BufferUser) =>
      favoured.size === 0 && (awaitsCluster || !this.expectsRoom)
        ? this.mayBegin(null, 0)
        : this.fits((favoured.size + 1) * this.turnBytes);
    const next = () => line.take(hasRoom, this.hasStuck);
    for (let user = next(); user !== null; user = next()) {
      favoured.set(user, { trafficBytes: user.trafficBytes, slowChecks: 0 });
      this.began(user, this);
      user.wake();
    }
  }
}
