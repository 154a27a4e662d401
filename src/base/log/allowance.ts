/*
 * The memory that one entry may take while it runs (kv/allowance/). The leader writes two sizes into the
 * entry, each as a class of four bits (command-time.ts). The sizes of the classes decide the results of
 * commands, so they never change.
 */

export interface Allowance {
  /** The most that the entry may take. */
  readonly bytes: number;
  /** What is left of that if earlier entries fill the data up to the entry's ceiling. */
  readonly bytesWhenFull: number;
}

/** The feature level from which entries may have an allowance. */
export const ALLOWANCE_LEVEL = 16;
/** The name of the limit in errors and in the log. */
export const ALLOWANCE_LIMIT = 'allowance';

const MIB = 2 ** 20;
/** The size of each class, from class 1 on. Class 0 stands for an entry without an allowance. */
const SIZES: readonly number[] = [
  ...[4, 8, 16, 24, 32, 48, 64, 96, 128, 192, 256, 512, 1024, 2048].map((mib) => mib * MIB),
  Number.POSITIVE_INFINITY,
];
/** No entry can take more within its limit on work, so a higher allowance counts as unlimited. */
const UNLIMITED_BYTES = 4096 * MIB;

export const ALLOWANCE_BYTES_MIN: number = SIZES[0]!;

export const bytesOfClass = (sizeClass: number): number => SIZES[sizeClass - 1] ?? SIZES[0]!;

/** The largest class that isn't above this size; at least class 1. */
export const classOf = (bytes: number): number =>
  bytes >= UNLIMITED_BYTES
    ? SIZES.length
    : 1 +
      Math.max(
        0,
        SIZES.findLastIndex((size) => size <= bytes),
      );

/** Both classes in one byte, for `writeAllowance`. */
export const packAllowance = ({ bytes, bytesWhenFull }: Allowance): number =>
  (classOf(bytes) << 4) | classOf(bytesWhenFull);
