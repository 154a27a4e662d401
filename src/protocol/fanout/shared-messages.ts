import { equalBytes } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import type { Limits } from '../../base/limits.ts';
import { loopStep } from '../../base/long-loops.ts';

/** Sharing a message pays if it saves this many bytes of copies: 1 KiB, and less in the simulator. */
export const sharedBytesMinOf = (limits: Limits): number => limits.clientPauseOutputBytes / 1024;

/** What a shared message takes besides its bytes. */
const OVERHEAD_BYTES = 320;

/** An encoded pub/sub message that waits for any number of subscribers. */
export interface SharedMessage {
  readonly bytes: Uint8Array;
  readonly checksum: number;
  /** How often it occurs in queues. Only `SharedMessages` changes it. */
  holders: number;
}

/** A queue, as the store knows it. */
export interface Holder<Client> {
  readonly client: Client;
  readonly stream: { readonly bufferedBytes: number };
  readonly bytes: number;
}

/**
 * Keeps one copy of each message that waits in the queues of a process (message-queue.ts), and counts its
 * memory once. Messages are found by their content, because a gateway gets each of them once per link.
 */
export class SharedMessages<Client> {
  bytes = 0;
  /** The queues that aren't empty. */
  readonly queues: Set<Holder<Client>> = new Set();
  private readonly byChecksum = new Map<number, SharedMessage>();

  /**
   * Decides whether a subscriber must go when memory is full.
   * @param usedBytes the memory of all clients
   * @param usedBy a subscriber's memory, without the shared messages
   * @returns the one with the longest queue, if those with a queue use most of the memory; otherwise null
   */
  firstToClose(usedBytes: number, usedBy: (client: Client) => number): Client | null {
    let longest: Holder<Client> | null = null;
    let { bytes } = this;
    for (const queue of this.queues) {
      loopStep();
      bytes += usedBy(queue.client);
      if (queue.bytes > (longest?.bytes ?? 0)) longest = queue;
    }
    return 2 * bytes > usedBytes ? (longest?.client ?? null) : null;
  }

  /** The message with this content. A new one is a copy, so that it pins no larger buffer. */
  find(bytes: Uint8Array): SharedMessage {
    const { length } = bytes;
    const checksum = native.crc32(bytes, 0, length, 0);
    const known = this.byChecksum.get(checksum);
    if (known?.bytes.length === length && equalBytes(known.bytes, 0, bytes, 0, length) === length)
      return known;
    return { bytes: bytes.slice(), checksum, holders: 0 };
  }

  hold(message: SharedMessage): void {
    if (message.holders++ > 0) return;
    this.bytes += OVERHEAD_BYTES + message.bytes.length;
    this.byChecksum.set(message.checksum, message);
  }

  release(message: SharedMessage): void {
    if (--message.holders > 0) return;
    this.bytes -= OVERHEAD_BYTES + message.bytes.length;
    if (this.byChecksum.get(message.checksum) === message) this.byChecksum.delete(message.checksum);
  }
}
