/**
 * Finds glibc's `malloc_trim`, which returns the free pages within its heap to the system. `free` returns
 * only those at the heap's end.
 * @returns null with a different C library, or if this Node.js doesn't permit foreign functions
 */
export function findTrim(): (() => void) | null {
  const { emitWarning } = process;
  // The module announces that it is experimental, in a line that doesn't belong in a node's log.
  process.emitWarning = () => {};
  try {
    const { functions } = process
      .getBuiltinModule('node:ffi')
      .dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } });
    return () => void functions.malloc_trim(0n);
  } catch {
    return null;
  } finally {
    process.emitWarning = emitWarning;
  }
}
