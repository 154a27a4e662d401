import { EMPTY_BYTES } from '../../../base/bytes.ts';
import type { CommandContext } from '../../command-context.ts';

/** Values up to this length are edited in one shared buffer. Allocating a long array costs several times
 *  as much as copying it, because the system has to provide each page anew. */
const SHARED_BYTES_MAX = 4 * 1024 * 1024;

let shared = EMPTY_BYTES;

/** Returns a copy of a key's string, to be changed and then stored. It is padded with zeros to
 *  `lengthMin`, and valid until the next call. */
export function openString(state: CommandContext, key: Uint8Array, lengthMin: number): Uint8Array {
  const before = state.keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
  const length = Math.max(before.length, lengthMin);
  state.work.measureBytes(before.length);
  if (length > shared.length && length <= SHARED_BYTES_MAX)
    shared = new Uint8Array(Math.min(2 * length, SHARED_BYTES_MAX));
  const copy = length > shared.length ? new Uint8Array(length) : shared.subarray(0, length);
  copy.set(before);
  return copy.fill(0, before.length);
}
