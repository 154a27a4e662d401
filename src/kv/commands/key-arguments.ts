import { byteString } from '../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../base/limits.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import type { ErrorReply } from '../../base/replies/reply.ts';
import { countedKeys, keyError, keysError } from './checks.ts';
import { fields, onlyKey } from './encoding.ts';
import { negativeLimit, notPositive, syntaxError } from './errors.ts';
import { isWord } from './keywords.ts';

/** Names, encodings and parsers for commands that have the same arguments. `kind` is the name of the
 *  command. */

/** The name, encoding and parser of a command such as `TTL key`. */
export const oneKey = <const K extends string>(kind: K) => ({
  name: kind,
  encoding: onlyKey,
  parse: (args: readonly Uint8Array[], limits: CommandLimits) => {
    const key = args[1]!;
    return keyError(key, limits) ?? { kind, key };
  },
});

/** The name, encoding and parser of a command such as `DEL key [key ...]`. */
export const anyKeys = <const K extends string>(kind: K) => ({
  name: kind,
  encoding: fields({ keys: 'keys' }),
  parse: (args: readonly Uint8Array[], limits: CommandLimits) => {
    const keys = args.slice(1);
    return keysError(keys, 1, limits) ?? { kind, keys };
  },
});

/** The name, encoding and parser of a command such as `RENAME key newkey`. */
export const keyAndNewKey = <const K extends string>(kind: K) => ({
  name: kind,
  encoding: fields({ key: 'bytes', newKey: 'rest' }),
  parse: (args: readonly Uint8Array[], limits: CommandLimits) => {
    const [, key, newKey] = args as [Uint8Array, Uint8Array, Uint8Array];
    const wrong = keyError(key, limits) ?? keyError(newKey, limits);
    return wrong ?? { kind, key, newKey };
  },
});

/** The name, encoding and parser of a command such as `SINTERCARD numkeys key [key ...] [LIMIT
 *  limit]`. */
export const keysWithLimit = <const K extends string>(kind: K) => ({
  name: kind,
  keys: { first: 0, last: 0, step: 0, countAt: 1 },
  encoding: fields({ limit: 'u64', keys: 'keys' }),
  parse(args: readonly Uint8Array[], limits: CommandLimits) {
    const counted = countedKeys(args, 1);
    if ('kind' in counted) return counted;
    const { keys, rest } = counted;
    let limit = 0;
    for (let i = 0; i < rest.length; i += 2) {
      const operand = rest[i + 1];
      if (!isWord(rest[i]!, 'limit') || operand === undefined) return syntaxError;
      const value = parseInt64(byteString(operand));
      if (value === null || value < 0) return negativeLimit;
      limit = Math.min(Number(value), Number.MAX_SAFE_INTEGER);
    }
    return keysError(keys, 1, limits) ?? { kind, limit, keys };
  },
});

/** Parses `LPOP key [count]`. */
export function parsePop(
  args: readonly Uint8Array[],
  limits: CommandLimits,
): { readonly hasCount: boolean; readonly count: number; readonly key: Uint8Array } | ErrorReply {
  const [, key, countText] = args as [Uint8Array, Uint8Array, Uint8Array?];
  const hasCount = countText !== undefined;
  const count = hasCount ? parseInt64(byteString(countText)) : 1;
  if (count === null || count < 0) return notPositive;
  return (
    keyError(key, limits) ?? {
      hasCount,
      count: Math.min(Number(count), Number.MAX_SAFE_INTEGER),
      key,
    }
  );
}
