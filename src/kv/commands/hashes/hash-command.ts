import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { bulk, NULL, type Reply } from '../../../base/replies/reply.ts';
import { READ } from '../../access/user.ts';
import { type Element, NO_EXPIRY } from '../../collections/element.ts';
import { Fields } from '../../collections/fields.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { repetitionError } from '../../earlier/replies.ts';
import { ReplyList } from '../reply-list.ts';

/** What the commands of hashes share. */

// The cost of one field (kv/work.ts).
export const READ_UNITS = 0.2;
export const WRITE_UNITS = 1;

export const hashOf = (state: CommandContext, key: Uint8Array): Fields =>
  new Fields(state.treeContext, state.elements(key));

/** Opens the hash of a key for changes, which count only once the hash is stored. */
export const openHash = (state: CommandContext, key: Uint8Array): Fields =>
  new Fields(state.treeContext, state.openElements(key));

export const store = (state: CommandContext, key: Uint8Array, hash: Fields): void =>
  state.saveCollection(key, ValueType.Hash, hash);

/** Whether a field has expired. As in Redis, only HLEN still counts such a field until it is removed. */
export const isDue = (state: CommandContext, field: Element): boolean =>
  field.expiresAtMs !== NO_EXPIRY && state.keyspace.isDue(field);

/** The field, if it exists. Valid until the next call of any method of the hash. */
export function fieldOf(
  state: CommandContext,
  hash: Fields,
  name: Uint8Array,
): Element | undefined {
  const entry = hash.get(name);
  return entry === undefined || isDue(state, entry) ? undefined : entry;
}

/** Sets a field. @returns whether it is new */
export function setField(
  state: CommandContext,
  hash: Fields,
  name: Uint8Array,
  value: Uint8Array,
  expiresAtMs = NO_EXPIRY,
): boolean {
  const wasDue = state.keyspace.hasDueField && fieldOf(state, hash, name) === undefined;
  return hash.set(name, value, expiresAtMs) || wasDue;
}

export const valueReply = (entry: Element | undefined): Reply =>
  entry === undefined ? NULL : bulk(entry.value);

/** The values of these fields, of which some may be named several times. */
export function valuesOf(
  state: CommandContext,
  key: Uint8Array,
  hash: Fields,
  names: readonly Uint8Array[],
): Reply {
  const values = new ReplyList(state, 'array');
  for (const name of names) {
    addValue(values, fieldOf(state, hash, name));
    const refusal = repetitionError(state, key, values);
    if (refusal !== null) return refusal;
  }
  return values.finish();
}

export function addValue(values: ReplyList, entry: Element | undefined): void {
  if (entry === undefined) values.add(NULL);
  else values.addValue(entry);
}

/** The properties that most commands of hashes share. */
export const hashCommand = { group: 'hash', featureLevel: LEVEL_WITH.collections } as const;
export const writing = { ...hashCommand, flags: ['write', 'fast'] } as const;
export const reading = { ...hashCommand, flags: ['readonly', 'fast'], access: READ } as const;
