import { findFunctions } from '../c-library.ts';

/** The controls of glibc's allocator. */
export interface Glibc {
  /** Returns the free pages within the heaps to the system. `free` returns only those at a heap's end. */
  trim(): void;
  /**
   * Ends the allocator's own tuning, after which each thread keeps megabytes at the end of its heap.
   * @param endBytes a heap keeps no longer free end
   * @param mappedBytes a longer allocation has its own pages, which `free` returns
   */
  keepLittle(endBytes: number, mappedBytes: number): void;
}

const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
/** The highest value that glibc accepts for either. */
const THRESHOLD_MAX = 32 * 2 ** 20;

const threshold = (bytes: number): number => Math.floor(Math.min(bytes, THRESHOLD_MAX));

/** @returns null with a different C library, or if this Node.js doesn't permit foreign functions */
export function findGlibc(): Glibc | null {
  const functions = findFunctions({
    malloc_trim: { arguments: ['uint64'], return: 'int32' },
    mallopt: { arguments: ['int32', 'int32'], return: 'int32' },
  });
  if (functions === null) return null;
  return {
    trim: () => void functions.malloc_trim(0n),
    keepLittle(endBytes, mappedBytes) {
      functions.mallopt(M_TRIM_THRESHOLD, threshold(endBytes));
      functions.mallopt(M_MMAP_THRESHOLD, threshold(mappedBytes));
    },
  };
}
