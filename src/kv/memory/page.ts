import type { SpareBuffers } from './spare-buffers.ts';

/** The pages that have cells of one size. */
export class SizeClass {
  readonly cellBytes: number;
  /** The first in the list of pages from which cells are allocated. */
  roomy: Page | null = null;
  /** The number of free cells in all its pages. */
  freeCells = 0;

  constructor(cellBytes: number) {
    this.cellBytes = cellBytes;
  }

  link(page: Page): void {
    page.next = this.roomy;
    if (this.roomy !== null) this.roomy.previous = page;
    this.roomy = page;
  }

  unlink(page: Page): void {
    if (page.previous === null) this.roomy = page.next;
    else page.previous.next = page.next;
    if (page.next !== null) page.next.previous = page.previous;
    page.previous = null;
    page.next = null;
  }
}

/** One allocation from the host, divided into cells of one size. A *place* is the index of a cell. */
export class Page {
  readonly number: number;
  readonly sizeClass: SizeClass;
  readonly cells: number;
  readonly bytes: Uint8Array;
  /** The page's memory as 32-bit words. */
  readonly words: Int32Array;
  readonly view: DataView;
  used = 0;
  /** Neighbours in the list of `SizeClass.roomy`. */
  previous: Page | null = null;
  next: Page | null = null;
  /** Cells from this place on have never been used. */
  private untouched = 0;
  /** The first freed cell, or -1. The first word of each freed cell has the place of the next. */
  private freePlace = -1;

  constructor(number: number, sizeClass: SizeClass, cells: number, spares?: SpareBuffers) {
    this.number = number;
    this.sizeClass = sizeClass;
    this.cells = cells;
    const length = cells * sizeClass.cellBytes;
    const buffer = spares?.take(length) ?? new ArrayBuffer(length);
    this.bytes = new Uint8Array(buffer);
    this.words = new Int32Array(buffer);
    this.view = new DataView(buffer);
  }

  get isFull(): boolean {
    return this.used === this.cells;
  }

  /** Takes a free cell, of which there must be one. @returns its place */
  take(): number {
    const place = this.freePlace;
    this.used++;
    if (place === -1) return this.untouched++;
    this.freePlace = this.words[this.wordOf(place)]!;
    return place;
  }

  release(place: number): void {
    this.words[this.wordOf(place)] = this.freePlace;
    this.freePlace = place;
    this.used--;
  }

  /** One byte for each place: 1 if its cell is in use. */
  occupancy(): Uint8Array {
    const isUsed = new Uint8Array(this.cells).fill(1, 0, this.untouched);
    let place = this.freePlace;
    for (; isUsed[place] === 1; place = this.words[this.wordOf(place)]!) isUsed[place] = 0;
    return isUsed;
  }

  private wordOf(place: number): number {
    return (place * this.sizeClass.cellBytes) >> 2;
  }
}
