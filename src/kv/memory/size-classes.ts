/*
 * The sizes of cells. Consecutive sizes differ by 16 bytes at first, then by an eighth, and above 32 KiB
 * by a thirty-second. That much of a cell is wasted at most, and APPEND rarely has to move a value.
 */

const UNIT_BITS = 4;
const UNIT_BYTES = 1 << UNIT_BITS;
/** The classes up to this size are found in a table. */
export const SMALL_BYTES_MAX = 32 * 1024;
const SMALL_BITS = Math.log2(SMALL_BYTES_MAX);
/** Above that size, each doubling has 2^STEP_BITS classes. */
const STEP_BITS = 5;
const STEPS = 1 << STEP_BITS;

const SMALL_UNITS: readonly number[] = makeSmallClasses();
const CLASS_OF_UNITS = makeClassOfUnits();

/** The number of the smallest class whose cells have at least this many bytes. */
export function sizeClassOf(bytes: number): number {
  if (bytes <= SMALL_BYTES_MAX) return CLASS_OF_UNITS[(bytes + UNIT_BYTES - 1) >> UNIT_BITS]!;
  const bits = 31 - Math.clz32(bytes - 1);
  const step = ((bytes - 1) >> (bits - STEP_BITS)) - STEPS;
  return SMALL_UNITS.length + (bits - SMALL_BITS) * STEPS + step;
}

export function bytesOfClass(sizeClass: number): number {
  const large = sizeClass - SMALL_UNITS.length;
  if (large < 0) return SMALL_UNITS[sizeClass]! * UNIT_BYTES;
  return (STEPS + (large % STEPS) + 1) * 2 ** (SMALL_BITS + (large >> STEP_BITS) - STEP_BITS);
}

function makeSmallClasses(): number[] {
  const unitsMax = SMALL_BYTES_MAX / UNIT_BYTES;
  const classes: number[] = [];
  for (let units = 1; units < unitsMax; units += Math.max(1, units >> 3)) classes.push(units);
  return [...classes, unitsMax];
}

function makeClassOfUnits(): Uint8Array {
  const classOf = new Uint8Array(SMALL_BYTES_MAX / UNIT_BYTES + 1);
  let sizeClass = 0;
  for (let units = 1; units < classOf.length; units++) {
    if (units > SMALL_UNITS[sizeClass]!) sizeClass++;
    classOf[units] = sizeClass;
  }
  return classOf;
}
