import { present } from '../base/assert.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { Book } from './book.ts';
import {
  CHECK_MS,
  CROWDED_SHARE,
  FIRST_ROOM_SHARE,
  ROOM_SHARE,
  SCARCE_SHARE,
  STUCK_MS,
} from './rules.ts';

export interface Holder {
  /** A number that changes when the client takes its output, or continues its request. Null while the
   *  process waits for neither. */
  readonly progress: number | null;
}

/** The messages that subscribers share. They count once, and toward no single client. */
interface Messages<Client> {
  readonly bytes: number;
  firstToClose(usedBytes: number, usedBy: (client: Client) => number): Client | null;
}

/**
 * The buffers of all clients of a node or a gateway. It decides when a transfer may begin, and which
 * client is closed when the memory is full. README.md has the rules.
 */
export abstract class Ledger<Client extends Holder> {
  /** The limit on `usedBytes`. */
  abstract readonly bytesMax: number;
  abstract readonly messages: Messages<Client>;
  protected readonly clock: Clock;
  protected readonly buffers: Book<Client> = new Book();
  /** The latest transfer of each source. It keeps others waiting for `STUCK_MS` at most. */
  private readonly transfers = new Map<unknown, { client: Client; untilMs: number }>();
  private timer: Timer | null = null;
  private isClosed = false;
  /** When the last client got stuck. */
  private stuckAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Disconnects a client, and logs why. */
  protected abstract disconnect(client: Client, why: string): void;
  /** Called after each check of the clients' progress. @returns whether further checks are needed */
  protected abstract checked(): boolean;

  get usedBytes(): number {
    return this.buffers.bytes + this.messages.bytes;
  }

  /** The memory that closing the stuck clients wouldn't free. */
  private get activeBytes(): number {
    return this.usedBytes - this.buffers.stuckBytes;
  }

  /** The part of `bytesMax` that the process has at the moment. */
  get roomBytes(): number {
    return this.bytesMax;
  }

  get isScarce(): boolean {
    const { roomBytes } = this;
    return (
      this.activeBytes > SCARCE_SHARE * roomBytes || this.usedBytes > CROWDED_SHARE * roomBytes
    );
  }

  protected get isExceeded(): boolean {
    return this.usedBytes > this.bytesMax;
  }

  /** Whether clients have just got stuck. */
  get hasStuck(): boolean {
    return this.clock.now() < this.stuckAtMs + 2 * STUCK_MS;
  }

  idleMsOf(client: Client): number {
    return this.buffers.idleMsOf(client);
  }

  isStuck(client: Client): boolean {
    return this.idleMsOf(client) >= STUCK_MS;
  }

  /** Whether the client holds memory, and isn't stuck with it. */
  isActive(client: Client): boolean {
    return this.buffers.bytesOf(client) > 0 && !this.isStuck(client);
  }

  /** Whether a transfer of this length may begin. One may always be under way, however long it is. */
  mayBegin(source: unknown, bytes: number): boolean {
    const { transfers } = this;
    if (this.fits(bytes, ROOM_SHARE)) return true;
    this.forgetTransfers();
    return transfers.size === 0 || (!transfers.has(source) && this.fits(bytes));
  }

  protected fits(bytes: number, share: number = FIRST_ROOM_SHARE): boolean {
    return this.activeBytes + bytes <= share * this.roomBytes;
  }

  began(client: Client, source: unknown): void {
    this.transfers.set(source, { client, untilMs: this.clock.now() + STUCK_MS });
    this.checkLater();
  }

  private forgetTransfers(): void {
    const nowMs = this.clock.now();
    for (const [source, { client, untilMs }] of this.transfers)
      if (nowMs >= untilMs || client.progress === null) this.transfers.delete(source);
  }

  protected limitBuffers(): void {
    while (this.isExceeded) this.freeBuffers();
  }

  protected freeBuffers(): void {
    const { buffers } = this;
    const subscriber = this.messages.firstToClose(this.usedBytes, (one) => buffers.bytesOf(one));
    const client = present(subscriber ?? buffers.firstToGo('idleMs'), 'a client with buffers');
    const why = this.isStuck(client) ? 'was stuck' : 'held the most';
    buffers.set(client, 0);
    this.disconnect(client, subscriber === null ? why : 'had the most unread messages');
  }

  /** The checks count time, so a pause of this process makes no client stuck. */
  checkLater(): void {
    if (this.timer !== null || this.isClosed) return;
    this.timer = this.clock.timer(this.clock.now() + CHECK_MS, () => {
      this.timer = null;
      const { stuckBytes } = this.buffers;
      this.buffers.check(CHECK_MS, ({ progress }) => progress);
      if (this.buffers.stuckBytes > stuckBytes) this.stuckAtMs = this.clock.now();
      this.forgetTransfers();
      if (this.checked() || this.buffers.bytes + this.transfers.size > 0) this.checkLater();
    });
  }

  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
  }
}
