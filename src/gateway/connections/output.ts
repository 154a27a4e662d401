import { ByteWriter } from '../../base/bytes.ts';
import type { Stream } from '../../platform/network.ts';
import { WITHHOLD_MS } from '../constants.ts';

/**
 * The replies on their way to one client.
 *
 * A script may send a few commands and close without reading. A reply would then reset the connection
 * before the later commands have run, whereas Redis runs such commands together. So replies can be
 * withheld.
 */
export class Output {
  private readonly stream: Stream;
  /** For how long the client has read none of its waiting replies; 0 if it has none. */
  unreadMs = 0;
  private withheld: ByteWriter | null = null;
  private withheldMs = 0;
  /** For how long the client has left the same replies unread, or has had none. */
  private quietMs = 0;
  private lastUnsentBytes = 0;
  private agedUnsentBytes = 0;

  constructor(stream: Stream) {
    this.stream = stream;
  }

  get withheldBytes(): number {
    return this.withheld?.length ?? 0;
  }

  /** The bytes that the operating system hasn't taken yet. */
  get unsentBytes(): number {
    return this.stream.bufferedBytes + (this.stream.writingBytes ?? 0);
  }

  withhold(bytes: Uint8Array): void {
    this.withheld = (this.withheld ?? new ByteWriter()).raw(bytes);
  }

  write(bytes: Uint8Array): void {
    // Equal replies leave the same number of bytes unsent, though the client has read.
    this.agedUnsentBytes = 0;
    this.flush();
    this.stream.write(bytes);
  }

  /** Sends the withheld replies. */
  flush(): void {
    if (this.withheld !== null) this.stream.write(this.withheld.view());
    this.withheld = null;
    this.withheldMs = 0;
  }

  /** Called regularly. Sends the withheld replies after `WITHHOLD_MS`, because the client may be
   *  reading. */
  age(elapsedMs: number): void {
    const { unsentBytes } = this;
    const isUnread = unsentBytes > 0 && unsentBytes === this.agedUnsentBytes;
    this.unreadMs = isUnread ? this.unreadMs + elapsedMs : 0;
    this.agedUnsentBytes = unsentBytes;
    if (this.withheld !== null) this.withheldMs += elapsedMs;
    if (this.withheldMs > WITHHOLD_MS) this.flush();
  }

  /**
   * Called regularly.
   * @param isWatched whether the gateway waits for the client to read, or to close
   * @returns for how long the client has done neither
   */
  measureQuiet(elapsedMs: number, isWatched: boolean): number {
    const unsentBytes = isWatched ? this.unsentBytes : 0;
    this.quietMs = isWatched && unsentBytes === this.lastUnsentBytes ? this.quietMs + elapsedMs : 0;
    this.lastUnsentBytes = unsentBytes;
    return this.quietMs;
  }
}
