import { bytesOf } from '../../base/bytes/bytes.ts';
import { array, bulk, error, NULL, type Reply } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { valuesTooLong } from '../commands/errors.ts';
import type { Glob } from '../commands/glob.ts';
import { PATTERN_TOO_COSTLY } from '../commands/scan-options.ts';
import { OWN_BYTES_MAX } from './replies.ts';

// KEYS and MGET below feature level 9, where they have limits of their own.

const KEYS_VISITED_MAX = 32_768;
const KEYS_BYTES_MAX = 4 * 1024 * 1024;
const STEPS_MAX = 1_000_000;
const VISITS_PER_UNIT = 4;
const STEPS_PER_UNIT = 200;

const TOO_MANY_KEYS = error(
  `ERR KEYS would visit more than ${KEYS_VISITED_MAX} keys: ` +
    'use SCAN, or a pattern with a longer fixed beginning',
);
const REPLY_TOO_LONG = error(`ERR KEYS would return more than ${KEYS_BYTES_MAX} bytes: use SCAN`);

export function boundedKeys(
  state: CommandContext,
  glob: Glob,
  maySee: (key: string) => boolean,
): Reply {
  const found: Reply[] = [];
  let visited = 0;
  let bytes = 0;
  let refusal: Reply | null = null;
  for (const item of state.keyspace.itemsWithPrefix(bytesOf(glob.prefix))) {
    const { key } = item;
    if (++visited > KEYS_VISITED_MAX) refusal = TOO_MANY_KEYS;
    else if (bytes > KEYS_BYTES_MAX) refusal = REPLY_TOO_LONG;
    if (refusal !== null) break;
    const matches = glob.matches(key, STEPS_MAX);
    if (matches === 'too costly') {
      refusal = PATTERN_TOO_COSTLY;
      break;
    }
    if (!matches || state.keyspace.isDue(item) || !maySee(key)) continue;
    bytes += key.length;
    found.push(bulk(key));
  }
  state.spend(visited / VISITS_PER_UNIT + glob.steps / STEPS_PER_UNIT);
  return refusal ?? array(found);
}

export function boundedMget(state: CommandContext, keys: readonly Uint8Array[]): Reply {
  const items: Reply[] = [];
  let bytes = 0;
  state.spend(keys.length);
  for (const key of keys) {
    const value = state.keyspace.value(key);
    items.push(value === undefined ? NULL : bulk(value));
    bytes += value === undefined ? 0 : value.length;
    if (bytes > OWN_BYTES_MAX && keys.length > 1) return valuesTooLong(OWN_BYTES_MAX);
  }
  state.spendOnBytes(bytes);
  return array(items);
}
