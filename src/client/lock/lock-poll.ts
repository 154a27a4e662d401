import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { valueAndRevisionOf } from '../requests/transaction.ts';
import type { LeaseClock } from './lease.ts';

/** A client whose reads were slow tries another after this many pauses, in case that was temporary. */
const MEASURE_AFTER = 8;
/** Reads are cheap, so their pauses are only this share of those between writes. */
const PAUSE_SHARE = 0.8;

/**
 * Lets a waiting client read a lock, which needs no log entry, and write only when it is free.
 *
 * That delays the successful attempt by one read. A release comes in the middle of a pause on average, so
 * each pause is shortened by two reads. A client that is too distant for that keeps writing.
 */
export class LockPoll {
  private readonly key: Argument;
  private readonly clock: LeaseClock;
  private readonly read: (args: readonly Argument[]) => Promise<RespValue>;
  /** The duration of the fastest read; null before the first. */
  private readMs: number | null = null;
  private pauses = 0;
  private isRefused = false;

  /** @param read sends a read at the level `index` */
  constructor(
    key: Argument,
    clock: LeaseClock,
    read: (args: readonly Argument[]) => Promise<RespValue>,
  ) {
    this.key = key;
    this.clock = clock;
    this.read = read;
  }

  /** The factor for a pause of this mean length, if a read follows it; null if a write should follow. */
  pauseFactor(meanMs: number): number | null {
    if (this.isRefused) return null;
    const factor = PAUSE_SHARE - (2 * (this.readMs ?? 0)) / meanMs;
    return factor > 0 || ++this.pauses % MEASURE_AFTER === 0 ? Math.max(0, factor) : null;
  }

  /** The value of the lock; null if it is free, or only a write can tell. */
  async holder(): Promise<Uint8Array | null> {
    try {
      // Each holder needs this command for its token, so it takes no further permission.
      return valueAndRevisionOf(await this.timed('GETREV')).value;
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.isRefused = true;
      return null;
    }
  }

  /** Whether the key has a value that never expires, which no lock does. Never rejects. */
  async isForever(): Promise<boolean> {
    const left = await this.timed('PTTL').catch(() => null);
    return left?.kind === 'integer' && Number(left.value) === -1;
  }

  private async timed(command: string): Promise<RespValue> {
    const startMs = this.clock.now();
    const reply = await this.read([command, this.key]);
    this.readMs = Math.min(this.readMs ?? Number.POSITIVE_INFINITY, this.clock.now() - startMs);
    return reply;
  }
}
