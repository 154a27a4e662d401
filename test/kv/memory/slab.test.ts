import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { bytesOfClass, sizeClassOf } from '../../../src/kv/memory/size-classes.ts';
import {
  type Address,
  cellsOfPage,
  NOWHERE,
  PAGES_MAX,
  pageOf,
  Slab,
} from '../../../src/kv/memory/slab.ts';
import { slow } from '../../amount.ts';

/** Fills a cell with its own pattern. The result checks whether the pattern is unchanged. */
function fill(slab: Slab, address: Address, bytes: number): void {
  const at = slab.offsetOf(address);
  slab.pageBytes[pageOf(address)]!.fill((address * 31) & 0xff, at, at + bytes);
}
function isIntact(slab: Slab, address: Address, bytes: number): boolean {
  const at = slab.offsetOf(address);
  const cell = slab.pageBytes[pageOf(address)]!.subarray(at, at + bytes);
  return cell.length === bytes && cell.every((byte) => byte === ((address * 31) & 0xff));
}

test('cells never overlap', { skip: slow }, () => {
  const random = new Prng(7);
  const slab = new Slab();
  const cells: { address: Address; bytes: number }[] = [];
  const sizes = [1, 16, 17, 100, 116, 512, 700, 4000, 32_768, 32_769, 100_000];
  for (let i = 0; i < 20_000; i++) {
    // Waves, so that pages fill, empty, and serve other sizes.
    if (cells.length === 0 || random.chance(Math.floor(i / 2000) % 2 === 0 ? 0.7 : 0.2)) {
      const bytes = random.chance(0.9) ? 1 + random.below(600) : sizes[random.below(sizes.length)]!;
      const address = slab.allocate(bytes);
      assert.notEqual(address, NOWHERE);
      fill(slab, address, bytes);
      cells.push({ address, bytes });
    } else {
      const at = random.below(cells.length);
      const cell = cells[at]!;
      assert.ok(isIntact(slab, cell.address, cell.bytes), `cell ${cell.address}`);
      slab.free(cell.address);
      cells[at] = cells[cells.length - 1]!;
      cells.pop();
    }
  }
  for (const { address, bytes } of cells) assert.ok(isIntact(slab, address, bytes));
});

test('freed memory is reused for cells of other sizes', { skip: slow }, () => {
  const slab = new Slab();
  const fillOnce = (bytes: number) => {
    const cells = Array.from({ length: Math.floor(16e6 / bytes) }, () => slab.allocate(bytes));
    const reserved = slab.bytesReserved;
    for (const cell of cells) slab.free(cell);
    return reserved;
  };
  const first = fillOnce(100);
  for (const bytes of [36, 200, 1000, 9000, 30_000, 50, 640]) {
    // Each size that was used before may keep a page or two.
    assert.ok(fillOnce(bytes) < 1.25 * first, `${bytes} bytes: ${slab.bytesReserved} reserved`);
  }
  // Only one page of each size is kept.
  assert.ok(slab.bytesReserved < 9 * 256 * 1024, `${slab.bytesReserved}`);
});

test('a few cells need little memory', () => {
  const slab = new Slab();
  for (const bytes of [40, 60, 100, 300]) slab.allocate(bytes);
  assert.ok(slab.bytesReserved <= 64 * 1024, `${slab.bytesReserved}`);
});

test('a cell that is larger than a page is freed at once', () => {
  const slab = new Slab();
  const cell = slab.allocate(5_000_000);
  assert.ok(slab.bytesReserved >= 5_000_000);
  slab.free(cell);
  assert.equal(slab.bytesReserved, 0);
  assert.equal(pageOf(slab.allocate(5_000_000)), pageOf(cell), 'its number is used again');
});

test('at most an eighth of a cell is unused', () => {
  const slab = new Slab();
  for (const bytes of [120, 500, 520, 1000, 5000, 30_000]) {
    assert.ok(slab.fits(bytes, bytes));
    assert.ok(!slab.fits(bytes, bytes + (bytes >> 3) + 32), `${bytes}`);
    assert.ok(!slab.fits(bytes, 100_000));
  }
  assert.ok(slab.fits(100_000, 100_000));
  assert.ok(slab.fits(1_000_000, 1_000_100));
  assert.ok(!slab.fits(100_000, 103_200));
});

test('each size gets the smallest class that holds it', () => {
  for (let sizeClass = 0; bytesOfClass(sizeClass) < 2 ** 29; sizeClass++) {
    const bytes = bytesOfClass(sizeClass);
    assert.deepEqual(
      [bytes % 16, sizeClassOf(bytes), sizeClassOf(bytes + 1)],
      [0, sizeClass, sizeClass + 1],
    );
  }
});

test('large cells share their pages', () => {
  const slab = new Slab();
  const pages = new Set(Array.from({ length: 600 }, () => pageOf(slab.allocate(40_000))));
  assert.ok(pages.size < 120, `${pages.size} pages`);
});

test('the addresses suffice for four billion cells or 100 TiB', () => {
  const batch = 256;
  for (const cellBytes of [32, 1024, 33_792, 140_000, 2 ** 22, 2 ** 25 + 2 ** 20]) {
    let cells = 0;
    for (let pages = 0; pages < PAGES_MAX; pages += batch)
      cells += batch * cellsOfPage(cellBytes, cells * cellBytes, true);
    assert.ok(
      cells > 4e9 || cells * cellBytes > 100 * 2 ** 40,
      `${cells} cells of ${cellBytes} bytes`,
    );
  }
});
