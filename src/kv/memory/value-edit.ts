import { copyBytes } from '../../base/bytes/bytes.ts';

/** Bytes that replace those at an offset of a value. */
export interface Patch {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** A change of a part of a value: it is cut or padded with zeros to `length`, and then gets the patches
 *  in their order. They lie within that length, and their bytes aren't those of a cell. */
export interface ValueEdit {
  readonly length: number;
  readonly patches: readonly Patch[];
}

/** A shorter value is copied and hashed in less time than it takes to avoid that. */
export const LONG_VALUE_BYTES = 1024;

/** Edits the value that has `lengthBefore` bytes from bytes[from] on. */
export function applyEdit(
  { length, patches }: ValueEdit,
  bytes: Uint8Array,
  from: number,
  lengthBefore: number,
): void {
  if (length > lengthBefore) bytes.fill(0, from + lengthBefore, from + length);
  for (const patch of patches)
    copyBytes(patch.bytes, 0, patch.bytes.length, bytes, from + patch.offset);
}
