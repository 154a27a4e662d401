import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Caller } from '../context/caller.ts';
import { halvesOf, KEYS_MAX, mayBeTooLong } from './values.ts';

/** A key as the cluster has it. */
export interface StoredEntry {
  readonly key: Uint8Array;
  /** The key's value; null if the key is gone, or has a collection. */
  readonly value: Uint8Array | null;
  readonly revision: number;
}

/** Reads keys in pages of a few hundred. Each page shows the data at the time when it is read. */
export async function* storedEntries(
  caller: Caller,
  method: string,
  keys: readonly Uint8Array[],
): AsyncGenerator<StoredEntry, void> {
  for (let at = 0; at < keys.length; at += KEYS_MAX) {
    yield* page(caller, method, keys.slice(at, at + KEYS_MAX));
  }
}

async function* page(
  caller: Caller,
  method: string,
  keys: readonly Uint8Array[],
): AsyncGenerator<StoredEntry, void> {
  const commands = [
    ['MGET', ...keys],
    ['KEYREV', ...keys],
  ];
  const replies = await caller.atOnce(method, commands).catch((error: unknown) => {
    if (mayBeTooLong(error, keys)) return null;
    throw error;
  });
  if (replies === null) {
    for (const half of halvesOf(keys)) yield* page(caller, method, half);
    return;
  }
  const [values, revisions] = replies;
  for (const [i, key] of keys.entries()) {
    const value = itemOf(values, i);
    const revision = itemOf(revisions, i);
    if (revision?.kind !== 'integer') continue;
    yield {
      key,
      value: value?.kind === 'bulk' ? value.bytes : null,
      revision: Number(revision.value),
    };
  }
}

const itemOf = (reply: RespValue | undefined, i: number): RespValue | undefined =>
  reply?.kind === 'array' ? reply.items[i] : undefined;
