import { assert } from '../../base/assert.ts';

/**
 * The address of a cell: the number of its page, then its place within the page in units of 16
 * bytes. It has 31 bits, and 0 is never a cell.
 */
export type Address = number;
export const NOWHERE: Address = 0;

const UNIT_BITS = 4;
const PAGE_BITS = 18;
const UNIT_BYTES = 1 << UNIT_BITS;
const PAGE_BYTES = 1 << PAGE_BITS;
const PLACE_BITS = PAGE_BITS - UNIT_BITS;
const PLACE_MASK = (1 << PLACE_BITS) - 1;
const PAGES_MAX = 2 ** (31 - PLACE_BITS);
/**
 * Minimum size of a page. Later pages have a quarter of the memory already allocated, up to
 * PAGE_BYTES.
 */
const PAGE_BYTES_MIN = 2 ** 14;
/** A page has room for at least this many cells. */
const CELLS_OF_A_PAGE_MIN = 8;
/** Larger cells get a page of their own. */
const SHARED_UNITS_MAX = 2048;
/** Maximum number of empty pages kept for reuse by any size. */
const SPARE_PAGES_MAX = 16;

/** The size classes of cells, in units of 16 bytes. Consecutive sizes differ by one unit at first, later
 *  by an eighth, so at most an eighth of a cell is wasted. */
const CLASS_UNITS: readonly number[] = makeClasses();
const CLASS_OF_UNITS = makeClassOfUnits();

/** A page has cells of a single size. */
class Page {
  readonly number: number;
  bytes: Uint8Array;
  /** The page's memory as 32-bit words. */
  words: Int32Array;
  /** The length of the page, in units of 16 bytes. */
  readonly units: number;
  cellUnits = 0;
  used = 0;
  /** Cells from this unit on have never been used. */
  untouched = 0;
  /** The first freed cell, or -1. The first word of each freed cell has the place of the next. */
  freePlace = -1;
  /** Neighbours in the list of pages that have room for cells of this size. */
  previous: Page | null = null;
  next: Page | null = null;

  constructor(number: number, bytes: number) {
    this.number = number;
    const buffer = new ArrayBuffer(bytes);
    this.bytes = new Uint8Array(buffer);
    this.words = new Int32Array(buffer);
    this.units = bytes >> UNIT_BITS;
  }

  get hasRoom(): boolean {
    return this.freePlace !== -1 || this.untouched + this.cellUnits <= this.units;
  }
}

/** A placeholder for page numbers that aren't in use. */
const EMPTY = new Page(0, 0);

/**
 * Memory for many small objects that the garbage collector doesn't scan: pages with cells of a few
 * sizes (Bonwick, "The Slab Allocator", 1994). When a page has become empty, it can serve another
 * size.
 */
export class Slab {
  /**
   * The memory of each page as bytes, and as signed 32-bit words in the byte order of the host.
   * Page numbers that aren't in use have an empty page or old content.
   */
  readonly pageBytes: Uint8Array[] = [EMPTY.bytes];
  readonly pageWords: Int32Array[] = [EMPTY.words];
  private readonly pages: (Page | null)[] = [EMPTY];
  private readonly freeNumbers: number[] = [];
  private readonly roomy: (Page | null)[] = CLASS_UNITS.map(() => null);
  private readonly spares: Page[] = [];
  private reserved = 0;

  /** Memory allocated from the host, in bytes, including spare pages. */
  get bytesReserved(): number {
    return this.reserved;
  }

  /** Returns a cell of at least this size. Its content is undefined. */
  allocate(bytes: number): Address {
    const units = (bytes + UNIT_BYTES - 1) >> UNIT_BITS;
    if (units > SHARED_UNITS_MAX) return this.allocateAlone(roundedUp(units));
    const sizeClass = CLASS_OF_UNITS[units]!;
    const page = this.roomy[sizeClass] ?? this.openPage(sizeClass);
    let place = page.freePlace;
    if (place !== -1) {
      page.freePlace = page.words[place << 2]!;
    } else {
      place = page.untouched;
      page.untouched += page.cellUnits;
    }
    page.used++;
    if (!page.hasRoom) this.unlink(page, sizeClass);
    return (page.number << PLACE_BITS) | place;
  }

  free(address: Address): void {
    const page = this.pages[pageOf(address)]!;
    if (page.cellUnits > SHARED_UNITS_MAX) {
      this.dropPage(page);
      return;
    }
    const sizeClass = CLASS_OF_UNITS[page.cellUnits]!;
    const hadRoom = page.hasRoom;
    const place = address & PLACE_MASK;
    page.words[place << 2] = page.freePlace;
    page.freePlace = place;
    page.used--;
    if (!hadRoom) this.link(page, sizeClass);
    // Each size keeps one empty page, because it would soon need it again.
    if (page.used === 0 && (page.previous !== null || page.next !== null)) {
      this.unlink(page, sizeClass);
      this.closePage(page);
    }
  }

  /** Whether a cell allocated for `had` bytes has the size that `wanted` bytes need. */
  fits(had: number, wanted: number): boolean {
    const hadUnits = (had + UNIT_BYTES - 1) >> UNIT_BITS;
    const units = (wanted + UNIT_BYTES - 1) >> UNIT_BITS;
    if (hadUnits > SHARED_UNITS_MAX || units > SHARED_UNITS_MAX)
      return roundedUp(hadUnits) === roundedUp(units);
    return CLASS_OF_UNITS[hadUnits] === CLASS_OF_UNITS[units];
  }

  private openPage(sizeClass: number): Page {
    const cellUnits = CLASS_UNITS[sizeClass]!;
    const page = this.spares.pop() ?? this.newPage(this.nextPageBytes(cellUnits));
    page.cellUnits = cellUnits;
    page.used = 0;
    page.untouched = 0;
    page.freePlace = -1;
    this.link(page, sizeClass);
    return page;
  }

  private nextPageBytes(cellUnits: number): number {
    const wanted = Math.max(this.reserved / 4, CELLS_OF_A_PAGE_MIN * cellUnits * UNIT_BYTES);
    let bytes = PAGE_BYTES_MIN;
    while (bytes < wanted && bytes < PAGE_BYTES) bytes *= 2;
    return bytes;
  }

  /** Only pages of full size are reused, because they fit all cell sizes. */
  private closePage(page: Page): void {
    const isSpare = page.bytes.length === PAGE_BYTES && this.spares.length < SPARE_PAGES_MAX;
    if (isSpare) this.spares.push(page);
    else this.dropPage(page);
  }

  private allocateAlone(units: number): Address {
    const page = this.newPage(units * UNIT_BYTES);
    page.cellUnits = units;
    page.used = 1;
    return page.number << PLACE_BITS;
  }

  private newPage(bytes: number): Page {
    const number = this.freeNumbers.pop() ?? this.pages.length;
    assert(number < PAGES_MAX, () => `more than ${PAGES_MAX} pages of data`);
    const page = new Page(number, bytes);
    this.pages[number] = page;
    this.pageBytes[number] = page.bytes;
    this.pageWords[number] = page.words;
    this.reserved += bytes;
    return page;
  }

  private dropPage(page: Page): void {
    this.pages[page.number] = null;
    this.pageBytes[page.number] = EMPTY.bytes;
    this.pageWords[page.number] = EMPTY.words;
    this.freeNumbers.push(page.number);
    this.reserved -= page.bytes.length;
  }

  private link(page: Page, sizeClass: number): void {
    const first = this.roomy[sizeClass]!;
    page.previous = null;
    page.next = first;
    if (first !== null) first.previous = page;
    this.roomy[sizeClass] = page;
  }

  private unlink(page: Page, sizeClass: number): void {
    if (page.previous === null) this.roomy[sizeClass] = page.next;
    else page.previous.next = page.next;
    if (page.next !== null) page.next.previous = page.previous;
    page.previous = null;
    page.next = null;
  }
}

export function pageOf(address: Address): number {
  return address >>> PLACE_BITS;
}

/** The start of the cell within its page, in bytes. */
export function offsetOf(address: Address): number {
  return (address & PLACE_MASK) << UNIT_BITS;
}

/** The size of a cell that has a page of its own: up to 1/256 more than it needs, so that APPEND doesn't
 *  allocate a page for every few bytes. */
function roundedUp(units: number): number {
  const step = 2 ** Math.max(0, 23 - Math.clz32(units));
  return Math.ceil(units / step) * step;
}

function makeClasses(): number[] {
  const classes: number[] = [];
  for (let units = 1; units < SHARED_UNITS_MAX; units += Math.max(1, units >> 3)) {
    classes.push(units);
  }
  return [...classes, SHARED_UNITS_MAX];
}

function makeClassOfUnits(): Uint8Array {
  const classOf = new Uint8Array(SHARED_UNITS_MAX + 1);
  let sizeClass = 0;
  for (let units = 1; units <= SHARED_UNITS_MAX; units++) {
    if (units > CLASS_UNITS[sizeClass]!) sizeClass++;
    classOf[units] = sizeClass;
  }
  return classOf;
}
