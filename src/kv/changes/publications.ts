/** A message for subscribers. The channel and the text are byte strings. */
export interface Publication {
  /** A sharded channel has other subscribers than a normal one of the same name. */
  readonly isSharded: boolean;
  readonly channel: string;
  readonly text: string;
}

/** The pub/sub messages that entries have published since the last `take`, in order. They aren't part of
 *  the state. */
export class Publications {
  /** Whether the messages have a consumer. If not, they aren't collected. */
  isHeard = false;
  private waiting: Publication[] = [];

  add(channel: string, text: string, isSharded = false): void {
    if (this.isHeard) this.waiting.push({ isSharded, channel, text });
  }

  /** Returns the collected messages, and forgets them. */
  take(): readonly Publication[] {
    const taken = this.waiting;
    if (taken.length > 0) this.waiting = [];
    return taken;
  }

  get count(): number {
    return this.waiting.length;
  }

  /** Forgets the latest messages, so that this many are left. */
  truncate(count: number): void {
    this.waiting.length = count;
  }
}
