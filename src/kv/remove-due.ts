import { EXPIRED } from './changes/history.ts';
import { FIELD_EXPIRY_EVENTS } from './changes/key-events.ts';
import type { KeyWriter } from './changes/key-writer.ts';
import { Fields } from './collections/fields.ts';
import { ValueType } from './collections/value-type.ts';
import type { CommandContext } from './command-context.ts';
import type { ReplicatedState } from './replicated-state.ts';

/*
 * The limits on how many expired keys an entry removes. One removal takes 3 to 6 µs on every node
 * (measured with 200,000 keys on a busy machine): it changes four indexes, whose memory is rarely in the
 * CPU's cache.
 */

/**
 * How many expired keys an entry may remove for each ms since the previous entry. This limits removal to
 * a third of a CPU, however many entries there are. A million keys that expire together are gone after 20
 * s.
 */
const REMOVALS_PER_MS = 50;
/** Every entry removes at least this many expired keys, so that removal keeps up with the commands that
 *  create keys. */
const REMOVALS_MIN = 2;
/** The most expired keys that one entry removes. This delays the next command by about 1 ms. */
const REMOVALS_MAX = 250;

/**
 * How many expired keys an entry removes.
 * @param elapsedMs the difference between its time and that of the previous entry
 */
export function removalsAfter(elapsedMs: number): number {
  return Math.min(REMOVALS_MIN + elapsedMs * REMOVALS_PER_MS, REMOVALS_MAX);
}

/** Removes keys whose expiry time has passed, and then fields of hashes: the earliest expiry time first,
 *  and among equal ones the lowest database and the oldest key. */
export function removeDue(
  state: ReplicatedState,
  context: CommandContext,
  writer: KeyWriter,
  keysMax: number,
): void {
  for (let left = keysMax; left > 0 && state.earliestExpiryMs <= state.clockMs;) {
    const keyspace = state.databases.nextToExpire;
    context.entry.select(keyspace.database);
    if (keyspace.hasDue) {
      writer.changeKey(EXPIRED, keyspace.earliestKey);
      left--;
    } else left -= removeDueFields(context, keyspace.keyOfEarliestField.slice(), left);
  }
  context.entry.select(0);
}

/**
 * Removes expired fields from a hash.
 * @returns how many were removed
 */
function removeDueFields(context: CommandContext, key: Uint8Array, fieldsMax: number): number {
  const hash = new Fields(context.treeContext, context.openElements(key));
  let removed = 0;
  for (; removed < fieldsMax; removed++) {
    const next = hash.nextToExpire;
    if (next === undefined || next.expiresAtMs > context.clockMs) break;
    hash.delete(next.nameBytes);
  }
  context.events.useNames(FIELD_EXPIRY_EVENTS);
  context.saveCollection(key, ValueType.Hash, hash);
  return removed;
}
