import { assert } from '../../base/assert.ts';
import { Holes } from './holes.ts';
import { Page, SizeClass } from './page.ts';
import { bytesOfClass, SMALL_BYTES_MAX, sizeClassOf } from './size-classes.ts';
import { SpareBuffers } from './spare-buffers.ts';

/**
 * The address of a cell: the number of its page, then its place within the page. It is a signed 32-bit
 * integer, and 0 is never a cell. Addresses count cells, not bytes, and pages grow with the slab until
 * they have 1,024 cells or 64 MiB. So the addresses suffice for billions of keys of any size.
 */
export type Address = number;
export const NOWHERE: Address = 0;

const PLACE_BITS = 10;
const PAGE_CELLS_MAX = 1 << PLACE_BITS;
const PLACE_MASK = PAGE_CELLS_MAX - 1;
export const PAGES_MAX: number = 2 ** (32 - PLACE_BITS);

const PAGE_BYTES_MIN = 2 ** 14;
const USUAL_PAGE_BYTES = 2 ** 18;
/** Pages of small cells are shorter while there are holes to fill (holes.ts). At other times, short pages
 *  would only fragment the host's allocator. */
const SHORT_PAGE_BYTES = 2 ** 16;
const PAGE_BYTES_MAX = 2 ** 26;
/** A page may exceed the usual size as long as it is this share of the slab. */
const LARGE_PAGE_SHARE = 1 / 4096;

/** A page, or the whole slab, is sparse if at most this share of it is in use. */
const SPARSE_SHARE = 3 / 4;
/** The same for a node that is short of memory. */
const THOROUGH_SHARE = 31 / 32;
/** Between two sweeps, this share of the tolerated gaps must be freed, so that futile ones are rare. */
const SWEEP_FREED_SHARE = 1 / 4;
const SWEEP_FREED_BYTES_MIN = 16 * 1024;
/** Moving a cell costs as much as visiting this many, plus one for each `BYTES_PER_UNIT` of its size. */
const MOVE_UNITS = 16;
const BYTES_PER_UNIT = 256;
/** Emptying sparse pages moves at most this many bytes for each byte that it frees. */
const MOVED_PER_FREED = SPARSE_SHARE / (1 - SPARSE_SHARE);

/** A placeholder for page numbers that aren't in use. */
const EMPTY = new Page(0, new SizeClass(0), 0);

/**
 * Memory for many objects that the garbage collector doesn't scan: pages with cells of a few sizes
 * (Bonwick, "The Slab Allocator", 1994). An empty page goes back to the host, except for the last one of
 * long cells: renaming a long string, or keeping it for an undo, needs such a page again at once.
 *
 * A free cell can only serve its own size. So when the slab has become sparse, `compact` sweeps over the
 * pages in small steps, and has the cells of sparse ones moved into the gaps of others.
 */
export class Slab {
  /** The memory of each page as bytes, and as signed 32-bit words in the byte order of the host. */
  readonly pageBytes: Uint8Array[] = [EMPTY.bytes];
  readonly pageWords: Int32Array[] = [EMPTY.words];
  readonly pageViews: DataView[] = [EMPTY.view];
  /** The work that `compact` has to do to free as much memory as the sparse slab has taken anew. */
  owedWork = 0;
  /** A keyspace replaces this with the estimate that all databases share. */
  holes = new Holes();
  readonly spares: SpareBuffers = new SpareBuffers(1);
  private readonly cellBytes: number[] = [0];
  private readonly pages: Page[] = [EMPTY];
  private readonly freeNumbers: number[] = [];
  private readonly classes: (SizeClass | undefined)[] = [];
  private reserved = 0;
  /** The size of all free cells. */
  private unused = 0;
  /** The size of the cells that were freed since the last sweep began. */
  private freedBytes = 0;
  /** The sweep has yet to visit the pages up to this number; 0 between sweeps. */
  private sweepAt = 0;
  /** The sweep empties the pages of which at most this share is in use. */
  private sweepShare = SPARSE_SHARE;
  /** The page that is being emptied, and the next place in it. Nothing is allocated there. */
  private emptying: Page | null = null;
  private emptyingAt = 0;

  /** Memory allocated from the host, in bytes. */
  get bytesReserved(): number {
    return this.reserved;
  }

  /** The part of `bytesReserved` that is in free cells. */
  get freeBytes(): number {
    return this.unused;
  }

  /** The start of the cell within its page, in bytes. */
  offsetOf(address: Address): number {
    return (address & PLACE_MASK) * this.cellBytes[pageOf(address)]!;
  }

  /** The size of the cell. */
  bytesOf(address: Address): number {
    return this.cellBytes[pageOf(address)]!;
  }

  /** Returns a cell of at least this size. Its content is undefined. */
  allocate(bytes: number): Address {
    const number = sizeClassOf(bytes);
    const page = this.classes[number]?.roomy ?? this.openPage(number);
    const { sizeClass } = page;
    const place = page.take();
    if (page.isFull) sizeClass.unlink(page);
    this.countFree(sizeClass, -1);
    return (page.number << PLACE_BITS) | place;
  }

  /** Returns a new cell with the same content. */
  copy(address: Address): Address {
    const { bytes, sizeClass } = this.pages[pageOf(address)]!;
    const from = this.offsetOf(address);
    const copy = this.allocate(sizeClass.cellBytes);
    this.pageBytes[pageOf(copy)]!.set(
      bytes.subarray(from, from + sizeClass.cellBytes),
      this.offsetOf(copy),
    );
    return copy;
  }

  free(address: Address): void {
    const page = this.pages[pageOf(address)]!;
    const { sizeClass } = page;
    if (page.isFull) sizeClass.link(page);
    page.release(address & PLACE_MASK);
    this.countFree(sizeClass, 1);
    if (page === this.emptying) return;
    this.freedBytes += sizeClass.cellBytes;
    if (page.used > 0) return;
    // Each small size keeps one empty page, because it would soon need it again.
    const isSmall = sizeClass.cellBytes <= SMALL_BYTES_MAX && page.bytes.length <= USUAL_PAGE_BYTES;
    if (isSmall && sizeClass.freeCells === page.cells) return;
    sizeClass.unlink(page);
    this.dropPage(page);
  }

  /** Whether a cell allocated for `had` bytes has the size that `wanted` bytes need. */
  fits(had: number, wanted: number): boolean {
    return sizeClassOf(had) === sizeClassOf(wanted);
  }

  /**
   * Continues to empty sparse pages.
   * @param workMax the approximate amount of work, in cells visited
   * @param move must replace the cell by a `copy`, and free it. If it doesn't, the page stays.
   * @returns whether there is more to do
   */
  compact(workMax: number, move: (address: Address) => void): boolean {
    let work = 0;
    while (work < workMax && this.needsCompaction) {
      if (this.emptying !== null) work += this.empty(this.emptying, workMax - work, move);
      else if (this.sweepAt > 0) this.visit(this.pages[this.sweepAt--]!);
      else this.beginSweep(SPARSE_SHARE);
      work++;
    }
    this.owedWork = this.needsCompaction ? Math.max(0, this.owedWork - work) : 0;
    return this.needsCompaction;
  }

  get needsCompaction(): boolean {
    return this.sweepAt > 0 || this.emptying !== null || this.isSparse(SPARSE_SHARE);
  }

  /** Lets `compact` close smaller gaps than usual. */
  sweepThoroughly(): void {
    const followsUsual = this.sweepShare !== THOROUGH_SHARE;
    if (followsUsual || (this.sweepAt === 0 && this.isSparse(THOROUGH_SHARE)))
      this.beginSweep(THOROUGH_SHARE);
  }

  private isSparse(share: number): boolean {
    const gapBytesMax = this.reserved * (1 - share);
    if (this.unused < gapBytesMax) return false;
    return this.freedBytes >= Math.max(SWEEP_FREED_BYTES_MIN, gapBytesMax * SWEEP_FREED_SHARE);
  }

  private beginSweep(share: number): void {
    this.sweepAt = this.pages.length - 1;
    this.sweepShare = share;
    this.freedBytes = 0;
  }

  /** Begins to empty a sparse page, if its cells fit into other pages or into a much smaller one. */
  private visit(page: Page): void {
    const { cells, sizeClass, used } = page;
    if (used === 0 || used > cells * this.sweepShare) return;
    const isOversized =
      page.bytes.length > 2 * Math.max(USUAL_PAGE_BYTES, this.reserved * LARGE_PAGE_SHARE);
    if (sizeClass.freeCells < cells && !isOversized) return;
    sizeClass.unlink(page);
    this.emptying = page;
    this.emptyingAt = 0;
  }

  /** Moves the next cells out of the page. @returns the work done */
  private empty(page: Page, workMax: number, move: (address: Address) => void): number {
    const isUsed = page.occupancy();
    let work = page.cells / MOVE_UNITS;
    for (let moved = 0; this.emptyingAt < page.cells; this.emptyingAt++) {
      if (isUsed[this.emptyingAt] === 0) continue;
      if (moved++ > 0 && work >= workMax) return work;
      move((page.number << PLACE_BITS) | this.emptyingAt);
      work += unitsToMove(page.sizeClass);
    }
    this.emptying = null;
    if (page.used === 0) this.dropPage(page);
    else page.sizeClass.link(page);
    return work;
  }

  private openPage(classNumber: number): Page {
    this.classes[classNumber] ??= new SizeClass(bytesOfClass(classNumber));
    const sizeClass = this.classes[classNumber];
    const number = this.freeNumbers.pop() ?? this.pages.length;
    assert(number < PAGES_MAX, () => `more than ${PAGES_MAX} pages of data`);
    const fillsHoles = this.holes.areNotableBeside(this.reserved);
    const cells = cellsOfPage(sizeClass.cellBytes, this.reserved, fillsHoles);
    const page = new Page(number, sizeClass, cells, this.spares);
    if (this.needsCompaction)
      this.owedWork += MOVED_PER_FREED * page.cells * unitsToMove(sizeClass);
    this.setPage(number, page);
    this.countFree(sizeClass, page.cells);
    sizeClass.link(page);
    return page;
  }

  private dropPage(page: Page): void {
    this.setPage(page.number, EMPTY);
    this.countFree(page.sizeClass, -page.cells);
    this.freeNumbers.push(page.number);
    if (page.sizeClass.cellBytes > SMALL_BYTES_MAX) this.spares.release(page.bytes.buffer);
  }

  private setPage(number: number, page: Page): void {
    this.reserved += page.bytes.length - (this.pageBytes[number]?.length ?? 0);
    this.pages[number] = page;
    this.pageBytes[number] = page.bytes;
    this.pageWords[number] = page.words;
    this.pageViews[number] = page.view;
    this.cellBytes[number] = page.sizeClass.cellBytes;
  }

  private countFree(sizeClass: SizeClass, cells: number): void {
    sizeClass.freeCells += cells;
    this.unused += cells * sizeClass.cellBytes;
  }
}

export function pageOf(address: Address): number {
  return address >>> PLACE_BITS;
}

/** How many cells of this size the next page has. A small slab has small pages, because each size
 *  needs one. */
export function cellsOfPage(cellBytes: number, reservedBytes: number, fillsHoles: boolean): number {
  const usualBytes =
    fillsHoles && cellBytes <= SMALL_BYTES_MAX ? SHORT_PAGE_BYTES : USUAL_PAGE_BYTES;
  const bytes = Math.max(
    PAGE_BYTES_MIN,
    Math.min(usualBytes, reservedBytes / 4),
    Math.min(PAGE_BYTES_MAX, reservedBytes * LARGE_PAGE_SHARE),
  );
  return Math.max(1, Math.min(PAGE_CELLS_MAX, Math.floor(bytes / cellBytes)));
}

const unitsToMove = ({ cellBytes }: SizeClass): number => MOVE_UNITS + cellBytes / BYTES_PER_UNIT;
