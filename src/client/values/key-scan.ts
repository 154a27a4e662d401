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

type Asker = Pick<Caller, 'ask'>;

interface Page {
  readonly keys: Uint8Array[];
  readonly cursor: Uint8Array;
}

/** The keys with a prefix, in pages. A key that exists during the whole listing is returned once, and one
 *  that is created during it never. They are in byte order, except where a rule of the user such as
 *  `~*:public` decides. */
export async function* keysWith(caller: Asker, prefix: Argument): AsyncGenerator<Uint8Array[]> {
  const pattern = patternFor(prefix);
  const unsorted = ['MATCH', pattern, 'COUNT', SCAN_COUNT];
  let options = [...unsorted, 'SORTED'];
  let page = await scan(caller, '0', options).catch(nullIfRefused);
  if (page === null) {
    // The cluster is below feature level 10, or the user may only run KEYS.
    const all = await caller.ask(['KEYS', pattern]).catch(nullIfRefused);
    if (all !== null) {
      yield bytesIn(listIn(all));
      return;
    }
    options = unsorted;
    page = await scan(caller, '0', options);
  }
  yield page.keys;
  while (!isZero(page.cursor)) {
    page = await scan(caller, page.cursor, options);
    yield page.keys;
  }
}

async function scan(caller: Asker, cursor: Argument, options: readonly Argument[]): Promise<Page> {
  const args = ['SCAN', cursor, ...options];
  const [next, keys] = listIn(await caller.ask(args));
  if (next?.kind !== 'bulk' || keys?.kind !== 'array') throw unexpected(args, { kind: 'null' });
  return { keys: bytesIn(keys.items), cursor: next.bytes };
}

function nullIfRefused(error: unknown): null {
  if (error instanceof ReplyError) return null;
  throw error;
}

const bytesIn = (items: readonly RespValue[]): Uint8Array[] =>
  items.flatMap((item) => (item.kind === 'bulk' ? [item.bytes] : []));

const isZero = (cursor: Uint8Array): boolean => cursor.length === 1 && cursor[0] === 0x30;
