import type { Script } from '../../lua/script.ts';
import type { ScriptFlags } from './shebang.ts';

export interface Compiled {
  readonly sha: string;
  readonly script: Script;
  readonly flags: ScriptFlags | null;
}

const COUNT_MAX = 1000;
/** The heap limit for compiled scripts. It has room for a large library: BullMQ's 64 scripts count as 17
 *  MiB. */
const HEAP_BYTES_MAX = 24 * 2 ** 20;
/** The heap bytes that each byte of source counts as, because constants and names keep copies of parts of
 *  the source. */
const SOURCE_BYTE_BYTES = 3;

/** A cache of compiled scripts, keyed by their sources. When it is full, it is emptied. */
export class CompiledScripts {
  /** Whether the cache was ever full. */
  hasOverflowed = false;
  heapBytes = 0;
  private readonly bySource = new Map<string, Compiled>();

  get(source: string): Compiled | undefined {
    return this.bySource.get(source);
  }

  /** @param bytesMax a lower limit on the heap */
  add(source: string, compiled: Compiled, bytesMax: number = HEAP_BYTES_MAX): void {
    const bytes = compiled.script.heapBytes + source.length * SOURCE_BYTE_BYTES;
    this.heapBytes += bytes;
    if (this.bySource.size >= COUNT_MAX || this.heapBytes > Math.min(bytesMax, HEAP_BYTES_MAX)) {
      this.hasOverflowed = true;
      this.bySource.clear();
      this.heapBytes = bytes;
    }
    this.bySource.set(source, compiled);
  }
}
