import type { dlopen } from 'node:ffi';

type Signatures = NonNullable<Parameters<typeof dlopen>[1]>;
type Functions<Wanted> = Record<
  keyof Wanted,
  (...args: (number | bigint | Uint8Array)[]) => unknown
>;

/** Functions of the C library. @returns null if it lacks one, or if this Node.js doesn't permit them */
export function findFunctions<const Wanted extends Signatures>(
  wanted: Wanted,
): Functions<Wanted> | null {
  const { emitWarning } = process;
  // The module announces that it is experimental, in a line that doesn't belong in a log.
  process.emitWarning = () => {};
  try {
    const { functions } = process.getBuiltinModule('node:ffi').dlopen(null, wanted);
    return functions as unknown as Functions<Wanted>;
  } catch {
    return null;
  } finally {
    process.emitWarning = emitWarning;
  }
}
