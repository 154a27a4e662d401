import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { longStep } from '../../base/long-loops.ts';
import type { Log } from '../../platform/log.ts';
import type { Collection, Memory } from '../../platform/memory.ts';
import { useShortSlices } from '../network/sliced-writer.ts';
import { BlockedHeap } from './blocked-heap.ts';
import { findGlibc, type Glibc } from './glibc.ts';
import { memoryPool, nodeLimit } from './memory-limit.ts';
import { memoryLimitLine } from './memory-limit-line.ts';
import { anonymousBytes, residentSetBytes } from './resident-set.ts';

/** The limit is read again after this time, because a container can be resized while it runs. */
const POOL_VALID_MS = 2000;
/** The share of the limit for each half of V8's young generation, and the most that V8 gives it. */
const SEMI_SPACE_SHARE = 1 / 48;
const SEMI_SPACE_BYTES_MAX = 64 * 2 ** 20;
/** Above this share of the limit, the process trades speed for memory. */
const TIGHT_SHARE = 3 / 4;
/** The arguments of `Glibc.keepLittle`, as shares of the limit. */
const FREE_END_SHARE = 1 / 1024;
const MAPPED_SHARE = 1 / 48;
/** A collection is repeated if it leaves less than this share of the heap, or this much in pages that it
 *  has emptied, and a repetition is quick. */
const SHRUNK_SHARE = 7 / 8;
const KEPT_BYTES_MIN = 4 * 2 ** 20;
const QUICK_HEAP_BYTES = 64 * 2 ** 20;
/** A collection copies the objects of sparse pages before it frees those. It may copy this part of the
 *  free memory, and no more than V8 does by default. */
const COPIED_PART = 1 / 6;
const COPIED_MIB_MAX = { reduce: 12, optimize: 6 } as const;
const ROOMY_SHARE = 7 / 8;

/** The state of a flag of V8, which all instances share. */
let mayHeapGrow = true;

function semiSpaceBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}

/** The resident memory of the old generation that holds no objects. */
function emptyOldBytes(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space');
  return space === undefined ? 0 : space.physical_space_size - space.space_used_size;
}

/** The memory of this process. */
export class NodeMemory implements Memory {
  private readonly givenBytes: number | null;
  private readonly log: Log;
  private readonly blockedHeap = BlockedHeap.find();
  private limit = Number.POSITIVE_INFINITY;
  private available = Number.POSITIVE_INFINITY;
  private readAtMs = Number.NEGATIVE_INFINITY;
  private collect: ((...options: object[]) => void) | null = null;
  /** Undefined until it is needed. */
  private foundGlibc: Glibc | null | undefined;
  private isTight = false;
  isCollecting = false;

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

  /** Several collections can outlast an election timeout, so heartbeats are sent between them. */
  collectGarbage(kind: Collection = 'full'): void {
    if (kind === 'young') this.collectOnce({ type: 'minor' });
    else this.collectAll(kind === 'thorough');
  }

  private pauseFor(work: () => void): void {
    if (this.isCollecting) return;
    this.isCollecting = true;
    longStep(work);
    this.isCollecting = false;
  }

  private collectOnce(...options: object[]): void {
    if (this.collect === null) {
      setFlagsFromString('--expose-gc');
      // Otherwise another thread frees the buffers later, and they count as allocated until then.
      setFlagsFromString('--no-concurrent-array-buffer-sweeping');
      this.collect = runInNewContext('gc') as () => void;
    }
    this.pauseFor(() => this.collect!(...options));
  }

  private collectAll(isThorough: boolean): void {
    this.limitCopying();
    // Without these flags, V8 leaves the gaps in its pages, and keeps empty pages for eight seconds.
    setFlagsFromString('--optimize-for-size --memory-pool-timeout=0');
    const before = getHeapStatistics();
    if (isThorough) this.collectOnce({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    else this.collectOnce();
    // A collection returns only the pages that an earlier one has emptied. They are in a pool, or
    // still in the old generation.
    const { total_physical_size: residentBytes, used_heap_size: usedBytes } = getHeapStatistics();
    const hasPooled = residentBytes < SHRUNK_SHARE * before.total_physical_size;
    const keptBytes = Math.min(before.used_heap_size - usedBytes, emptyOldBytes());
    if ((hasPooled || keptBytes > KEPT_BYTES_MIN) && usedBytes < QUICK_HEAP_BYTES)
      this.collectOnce();
    setFlagsFromString('--no-optimize-for-size --memory-pool-timeout=8');
  }

  private limitCopying(): void {
    const freeMib = (this.limitBytes() - this.residentBytes()) / 2 ** 20;
    const mib = Math.max(1, Math.floor(COPIED_PART * freeMib));
    for (const [purpose, mibMax] of Object.entries(COPIED_MIB_MAX)) {
      const flag = `--compaction-max-evacuated-bytes-mb-for-${purpose}-memory`;
      setFlagsFromString(`${flag}=${Math.min(mib, mibMax)}`);
    }
  }

  /** Whether the process can grow by this much at once, and still has room for its clients. */
  hasRoomFor(bytes: number): boolean {
    return this.residentBytes() + bytes <= ROOMY_SHARE * this.limitBytes();
  }

  returnHoles(): void {
    this.pauseFor(() => this.glibc?.trim());
  }

  private get glibc(): Glibc | null {
    if (this.foundGlibc === undefined) this.foundGlibc = findGlibc();
    return this.foundGlibc;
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
    const { blockedHeap, limit } = this;
    blockedHeap?.extend(residentBytes);
    const isTight = residentBytes > TIGHT_SHARE * limit;
    if (isTight === this.isTight) return;
    this.isTight = isTight;
    useShortSlices(isTight);
    setFlagsFromString(isTight ? '--no-large-page-pool' : '--large-page-pool');
    // A blocked heap needs its long segments.
    if (isTight && blockedHeap === null)
      this.glibc?.keepLittle(FREE_END_SHARE * limit, MAPPED_SHARE * limit);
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
