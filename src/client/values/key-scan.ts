import { utf8Encode } from '../../base/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, listIn, unexpected } from '../context/caller.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';

const SCAN_COUNT = '4096';

const WILDCARDS = utf8Encode('\\*?[]');
const BACKSLASH = 0x5c;
const STAR = 0x2a;

/** A pattern for the keys that begin with `prefix`, which may contain wildcards itself. */
function patternFor(prefix: Argument): Uint8Array {
  const bytes = typeof prefix === 'string' ? utf8Encode(prefix) : prefix;
  const escaped = [...bytes].flatMap((byte) =>
    WILDCARDS.includes(byte) ? [BACKSLASH, byte] : [byte],
  );
  return Uint8Array.from([...escaped, STAR]);
}

/**
 * The keys with a prefix, in pages. KEYS finds them by an index, but not more than some ten
 * thousand. SCAN looks at all keys, and returns each one that exists during the whole scan once.
 */
export async function* keysWith(
  caller: Pick<Caller, 'ask'>,
  prefix: Argument,
): AsyncGenerator<Uint8Array[]> {
  const pattern = patternFor(prefix);
  const few = await keysLike(caller, pattern).catch((error: unknown) => {
    // There are too many keys, or the user has no permission for KEYS.
    if (error instanceof ReplyError) return null;
    throw error;
  });
  if (few !== null) {
    yield bytesIn(few);
    return;
  }
  let cursor: Argument = '0';
  do {
    const args = ['SCAN', cursor, 'MATCH', pattern, 'COUNT', SCAN_COUNT];
    const [next, keys] = listIn(await caller.ask(args));
    if (next?.kind !== 'bulk' || keys?.kind !== 'array') throw unexpected(args, { kind: 'null' });
    yield bytesIn(keys.items);
    cursor = next.bytes;
  } while (!isZero(cursor));
}

const bytesIn = (items: readonly RespValue[]): Uint8Array[] =>
  items.flatMap((item) => (item.kind === 'bulk' ? [item.bytes] : []));

const keysLike = async (
  caller: Pick<Caller, 'ask'>,
  pattern: Argument,
): Promise<readonly RespValue[]> => listIn(await caller.ask(['KEYS', pattern]));

const isZero = (cursor: Uint8Array): boolean => cursor.length === 1 && cursor[0] === 0x30;
