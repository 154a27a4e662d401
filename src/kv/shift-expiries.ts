import { bytesOf } from '../base/bytes/bytes.ts';
import type { Revision } from '../base/log/ids.ts';
import { firstExpiry } from './collections/field-expiries.ts';
import { Fields } from './collections/fields.ts';
import { ValueType } from './collections/value-type.ts';
import type { CommandContext } from './command-context.ts';
import { EXPIRY_MAX } from './commands/hashes/field-expiry.ts';
import { openHash, store } from './commands/hashes/hash-command.ts';
import { NO_EXPIRY } from './memory/cells.ts';
import type { Item } from './memory/item.ts';

/** How many keys are collected before they are changed. */
const BATCH_MAX = 1024;
/** The cost of looking at one key (work.ts). */
const VISIT_UNITS = 1 / 16;

/**
 * Moves the expiry times of keys and of their fields, unless they have expired. No limit on work ends it.
 * @param since only keys that were written after this revision are changed
 */
export function shiftExpiries(state: CommandContext, byMs: number, since: Revision): void {
  state.work.mustFinish();
  state.events.useNames({ set: 'hexpire', del: 'del' });
  const mayExpire = ({ expiresAtMs, modRevision, type }: Item) =>
    modRevision > since && (expiresAtMs !== NO_EXPIRY || type === ValueType.Hash);
  for (const key of keysWhere(state, mayExpire)) {
    if (state.keyspace.typeOf(key) === ValueType.Hash) shiftFields(state, key, byMs);
    const expiresAtMs = state.expiryOf(key);
    if (expiresAtMs === null) continue;
    state.setExpiry(key, Math.min(expiresAtMs + byMs, Number.MAX_SAFE_INTEGER));
  }
}

function shiftFields(state: CommandContext, key: Uint8Array, byMs: number): void {
  if (firstExpiry(state.elements(key)) === null) return;
  // Another expiry time can change the size of a hash, and so its order. So a frozen copy is read.
  const { large, value } = state.copyOf(key);
  const before = new Fields(state.treeContext, large ?? value);
  const hash = openHash(state, key);
  for (const { nameBytes, valueBytes, expiresAtMs } of before.elements()) {
    if (expiresAtMs <= state.clockMs) continue;
    hash.set(
      nameBytes,
      valueBytes,
      Math.min(Math.max(NO_EXPIRY + 1, expiresAtMs + byMs), EXPIRY_MAX),
    );
  }
  store(state, key, hash);
}

/** The keys of all databases that pass a test. Each is yielded while its database is selected, and the
 *  caller may change it. */
export function* keysWhere(
  state: CommandContext,
  isWanted: (item: Item) => boolean,
): Generator<Uint8Array, void> {
  const before = state.entry.database;
  for (const { database } of state.cluster.databases.all) {
    state.entry.select(database);
    yield* selectedKeysWhere(state, isWanted);
  }
  state.entry.select(before);
}

function* selectedKeysWhere(
  state: CommandContext,
  isWanted: (item: Item) => boolean,
): Generator<Uint8Array, void> {
  for (let below = state.keyspace.keysCreated + 1; ;) {
    const keys: Uint8Array[] = [];
    for (const item of state.keyspace.createdBefore(below)) {
      state.work.measure(VISIT_UNITS);
      below = item.serial;
      if (isWanted(item) && keys.push(bytesOf(item.key)) === BATCH_MAX) break;
    }
    yield* keys;
    if (keys.length < BATCH_MAX) return;
  }
}
