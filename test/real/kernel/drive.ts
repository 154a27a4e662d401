import type { Prng } from '../../../src/base/prng.ts';

const PAGE_BYTES = 4096;
/** How much of the drive's cache survives a power cut. */
const SURVIVING_SHARES = [0, 0.5, 0.5, 0.9, 1];

export type DriveEvent =
  | { readonly kind: 'flush' }
  | { readonly kind: 'write'; readonly at: number; readonly data: Buffer; readonly old: Buffer };

/** A drive in memory. It records its writes and flushes, so that the power can be cut in hindsight. */
export class Drive {
  readonly bytes: Buffer;
  readonly events: DriveEvent[] = [];
  /** Whether a write gets EIO. */
  fails: (data: Buffer) => boolean = () => false;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  /** @returns whether the write has succeeded */
  write(at: number, data: Buffer): boolean {
    if (this.fails(data)) return false;
    const old = Buffer.from(this.bytes.subarray(at, at + data.length));
    this.events.push({ kind: 'write', at, data, old });
    data.copy(this.bytes, at);
    return true;
  }

  flush(): void {
    this.events.push({ kind: 'flush' });
  }

  /** Undoes all events but the first `count`. */
  rewind(count: number): void {
    for (const event of this.events.splice(count).reverse()) {
      if (event.kind === 'write') event.old.copy(this.bytes, event.at);
    }
  }

  /** Goes back to a power cut after `count` events. Any page since the last flush may be lost. */
  cutPower(count: number, random: Prng): void {
    const durable = this.events.slice(0, count).findLastIndex(({ kind }) => kind === 'flush') + 1;
    const cached = this.events.slice(durable, count).filter((event) => event.kind === 'write');
    const share = SURVIVING_SHARES[random.below(SURVIVING_SHARES.length)]!;
    this.rewind(durable);
    for (const { at, data } of cached) {
      for (let from = 0; from < data.length; from += PAGE_BYTES) {
        if (random.chance(share)) this.write(at + from, data.subarray(from, from + PAGE_BYTES));
      }
    }
  }
}
