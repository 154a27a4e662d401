import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Log } from '../../platform/log.ts';
import type { Collection, Memory } from '../../platform/memory.ts';
import { BlockedHeap } from './blocked-heap.ts';
import { memoryPool, nodeLimit } from './memory-limit.ts';
import { memoryLimitLine } from './memory-limit-line.ts';
import { anonymousBytes, residentSetBytes } from './resident-set.ts';
import { findTrim } from './trim.ts';

/** The limit is read again after this time, because a container can be resized while it runs. */
const POOL_VALID_MS = 2000;
/** The share of the limit for each half of V8's young generation, and the most that V8 gives it. */
const SEMI_SPACE_SHARE = 1 / 48;
const SEMI_SPACE_BYTES_MAX = 64 * 2 ** 20;

/** The state of a flag of V8, which all instances share. */
let mayHeapGrow = true;

function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}

/** The memory of this process. */
export class NodeMemory implements Memory {
  private readonly givenBytes: number | null;
  private readonly log: Log;
  private readonly blockedHeap = BlockedHeap.find();
  private limit = Number.POSITIVE_INFINITY;
  private available = Number.POSITIVE_INFINITY;
  private readAtMs = Number.NEGATIVE_INFINITY;
  private collect: ((options?: object) => void) | null = null;
  private trim: (() => void) | null = null;

  /**
   * @param givenBytes as for `nodeLimit`
   * @param log is told the limit, and each change of it
   */
  constructor(givenBytes: number | null, log: Log = () => {}) {
    this.log = log;
    this.givenBytes = givenBytes;
  }

  limitBytes(): number {
    this.refresh();
    return this.limit;
  }

  availableBytes(): number {
    this.refresh();
    return this.available;
  }

  residentBytes(): number {
    return anonymousBytes() ?? residentSetBytes();
  }

  allocatedBytes(): number {
    const heap = getHeapStatistics();
    return heap.total_physical_size + heap.external_memory + heap.malloced_memory;
  }

  collectGarbage(kind: Collection = 'full'): void {
    if (this.collect === null) {
      setFlagsFromString('--expose-gc');
      // Otherwise another thread frees the buffers later, and they count as allocated until then.
      setFlagsFromString('--no-concurrent-array-buffer-sweeping');
      this.collect = runInNewContext('gc') as () => void;
    }
    if (kind === 'young') {
      this.collect({ type: 'minor' });
      return;
    }
    // Without this flag, V8 leaves the gaps in its pages.
    setFlagsFromString('--optimize-for-size');
    if (kind === 'thorough')
      this.collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    else this.collect();
    setFlagsFromString('--no-optimize-for-size');
  }

  returnHoles(): void {
    this.trim ??= findTrim() ?? (() => {});
    this.trim();
  }

  /** The maximum of the young generation is fixed at the start, but its doubling can be switched off. */
  limitHeap(): void {
    const bytesMax = SEMI_SPACE_SHARE * this.limitBytes();
    const mayGrow = bytesMax >= SEMI_SPACE_BYTES_MAX || 2 * semiSpaceBytes() <= bytesMax;
    if (mayGrow === mayHeapGrow) return;
    mayHeapGrow = mayGrow;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }

  prepareGrowth(residentBytes: number): void {
    this.blockedHeap?.extend(residentBytes);
  }

  /** Call it before a node starts. Loading the program can make the young generation too large for a
   *  small node. Only a thorough collection shrinks it, which is quick while there is no data. */
  fitHeap(): void {
    const isTooLarge = semiSpaceBytes() > SEMI_SPACE_SHARE * this.limitBytes();
    if (isTooLarge) this.collectGarbage('thorough');
    this.limitHeap();
  }

  private refresh(): void {
    if (performance.now() < this.readAtMs + POOL_VALID_MS) return;
    const pool = memoryPool();
    const limit = nodeLimit(this.givenBytes, pool);
    if (limit.limitBytes !== this.limit) this.log(memoryLimitLine(limit, this.givenBytes));
    this.limit = limit.limitBytes;
    this.available = pool.availableBytes();
    this.readAtMs = performance.now();
  }
}
