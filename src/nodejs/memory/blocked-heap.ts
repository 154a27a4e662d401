import { readFileSync } from 'node:fs';
import { MessageChannel } from 'node:worker_threads';

/** Slightly less than the longest allocation that glibc ever takes from its heap. */
const SEGMENT_BYTES = 30 * 2 ** 20;
/** That length is allocated after this much growth. glibc adds a segment only if it has no such room. */
const STEP_BYTES = 4 * 2 ** 20;

/** The bytes between the heap and the next mapping in a text like /proc/self/maps; Infinity: unknown. */
export function roomAfterHeap(maps: string): number {
  const found = /-([\da-f]+) .*\[heap\]\n([\da-f]+)-(?!.*\[heap\])/.exec(maps);
  if (found === null) return Number.POSITIVE_INFINITY;
  return Number(BigInt(`0x${found[2]}`) - BigInt(`0x${found[1]}`));
}

/**
 * Keeps glibc's heap compact although it can't grow in place.
 *
 * In about one start of a hundred, V8 maps its code directly behind the heap. glibc then adds a separate
 * segment for almost each page of data, with a spare end that is too short for another page. Buffers
 * make those ends resident, so the data takes a third more memory. A long allocation that is freed
 * untouched leaves a long segment instead, which isn't resident until it is used.
 *
 * The price: all shorter buffers come from the heap, and never return to the system. Otherwise that
 * holds only up to the longest buffer that was freed so far.
 */
export class BlockedHeap {
  /** The least that was resident since the last segment. */
  private residentBytesMin = 0;

  /** @returns null if the heap of this process isn't blocked */
  static find(): BlockedHeap | null {
    try {
      const isBlocked = roomAfterHeap(readFileSync('/proc/self/maps', 'latin1')) < SEGMENT_BYTES;
      return isBlocked ? new BlockedHeap() : null;
    } catch {
      return null;
    }
  }

  /** Call it regularly. The first call only makes glibc take such lengths from its heap. */
  extend(residentBytes: number): void {
    this.residentBytesMin = Math.min(this.residentBytesMin, residentBytes);
    if (residentBytes < this.residentBytesMin + STEP_BYTES) return;
    this.residentBytesMin = residentBytes;
    try {
      free(Buffer.allocUnsafeSlow(SEGMENT_BYTES).buffer as ArrayBuffer);
    } catch {
      // The address space is scarce. Short segments may still fit.
    }
  }
}

/** Frees a buffer without a garbage collection: a closed port drops what is transferred to it. */
function free(buffer: ArrayBuffer): void {
  const { port1 } = new MessageChannel();
  port1.close();
  port1.postMessage(null, [buffer]);
}
