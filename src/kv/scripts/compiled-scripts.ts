import type { Script } from '../../lua/script.ts';
import type { ScriptFlags } from './shebang.ts';

export interface Compiled {
  readonly sha: string;
  readonly script: Script;
  readonly flags: ScriptFlags | null;
  /** Whether it was needed since the last `dropUnused`. */
  isUsed: boolean;
}

const COUNT_MAX = 1000;
/** The heap limit for compiled scripts. It has room for a large library: BullMQ's 64 scripts count as 17
 *  MiB. */
const HEAP_BYTES_MAX = 24 * 2 ** 20;
/** The heap bytes that each byte of source counts as, because constants and names keep copies of parts of
 *  the source. */
const SOURCE_BYTE_BYTES = 3;

const heapBytesOf = (source: string, { script }: Compiled): number =>
  script.heapBytes + source.length * SOURCE_BYTE_BYTES;

/** A cache of compiled scripts, keyed by their sources. When it is full, it is emptied. */
export class CompiledScripts {
  /** Whether the cache was ever full. */
  hasOverflowed = false;
  heapBytes = 0;
  private readonly bySource = new Map<string, Compiled>();

  get(source: string): Compiled | undefined {
    const compiled = this.bySource.get(source);
    if (compiled !== undefined) compiled.isUsed = true;
    return compiled;
  }

  /** Drops the scripts that weren't needed since the last call. */
  dropUnused(): void {
    for (const [source, compiled] of this.bySource) {
      if (!compiled.isUsed) {
        this.bySource.delete(source);
        this.heapBytes -= heapBytesOf(source, compiled);
      }
      compiled.isUsed = false;
    }
  }

  /** @param bytesMax a lower limit on the heap */
  add(source: string, compiled: Compiled, bytesMax: number = HEAP_BYTES_MAX): void {
    const bytes = heapBytesOf(source, compiled);
    this.heapBytes += bytes;
    if (this.bySource.size >= COUNT_MAX || this.heapBytes > Math.min(bytesMax, HEAP_BYTES_MAX)) {
      this.hasOverflowed = true;
      this.bySource.clear();
      this.heapBytes = bytes;
    }
    this.bySource.set(source, compiled);
  }
}
