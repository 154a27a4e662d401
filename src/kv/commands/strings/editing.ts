import type { CommandContext } from '../../command-context.ts';
import type { Patch, ValueEdit } from '../../memory/value-edit.ts';

export const EDIT_COMPLEXITY = 'O(N) where N is the number of bytes written or added.';

/** Precedes an edit of a key's string. Older builds count the work of hashing it again.
 *  @returns its length after the edit, which pads it with zeros to `lengthMin` */
export function beginEdit(state: CommandContext, key: Uint8Array, lengthMin: number): number {
  const length = state.keyspace.get(key)?.valueLength ?? 0;
  if (!state.rules.editsCostTheirSize) state.work.measureBytes(length);
  return Math.max(length, lengthMin);
}

/** Collects small changes of a string, for a command that reads what it has written. */
export class EditedString implements ValueEdit {
  readonly length: number;
  readonly patches: Patch[] = [];
  private readonly stored: Uint8Array;
  /** The written bytes, by their offsets. */
  private readonly written = new Map<number, number>();

  constructor(stored: Uint8Array, length: number) {
    this.stored = stored;
    this.length = length;
  }

  /** A copy of the bytes [from, to). Those after the end are 0. */
  read(from: number, to: number): Uint8Array {
    const part = new Uint8Array(to - from);
    for (let at = from; at < to; at++)
      part[at - from] = this.written.get(at) ?? this.stored[at] ?? 0;
    return part;
  }

  write(offset: number, bytes: Uint8Array): void {
    for (let i = 0; i < bytes.length; i++) this.written.set(offset + i, bytes[i]!);
    this.patches.push({ offset, bytes });
  }
}
