import { byteString, bytesOf, hex } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, listIn, unexpected } from '../context/caller.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';

const SCAN_COUNT = 4096;
/** No key is less than this one. */
const LEAST_KEY = '\0';

/** A part of a listing. */
export interface KeyRange {
  /** Only greater keys are listed. It has one character for each byte; null if there is no such bound. */
  readonly after: string | null;
  /** How many keys are wanted; infinite for all. */
  readonly limit: number;
  /** Whether the program has passed options, and so may continue after any key that it gets. */
  readonly isResumable: boolean;
}

const ALL: KeyRange = { after: null, limit: Number.POSITIVE_INFINITY, isResumable: false };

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

/**
 * The keys with a prefix, in pages. A key that exists during the whole listing is returned once, and one
 * that is created during it never. They are in byte order, except in a whole listing where a rule of the
 * user such as `~*:public` decides.
 *
 * The limit only sizes the first page. The caller ends the loop, because it may skip keys.
 */
export async function* keysWith(
  caller: Asker,
  prefix: Argument,
  { after, limit }: KeyRange = ALL,
): AsyncGenerator<Uint8Array[]> {
  const pattern = patternFor(prefix);
  const isWhole = after === null && limit === ALL.limit;
  const wanted = (keys: Uint8Array[]) =>
    after === null ? keys : keys.filter((key) => byteString(key) > after);
  // A node starts at the key in the cursor, and refuses such a cursor if it can't keep the order
  // (kv/commands/keys/sorted-scan.ts).
  const cursor = isWhole ? '0' : `0-${hex(bytesOf(after || LEAST_KEY))}`;
  const sorted = pages(caller, cursor, ['MATCH', pattern], after ? limit + 1 : limit, 'SORTED');
  const first = await sorted.next().catch(nullIfRefused);
  if (first?.value) {
    yield wanted(first.value);
    return yield* sorted;
  }
  // The user's rules allow no sorted scan.
  const all = await caller.ask(['KEYS', pattern]).then(listIn).catch(nullIfRefused);
  if (all !== null) return yield wanted(bytesIn(all));
  const unsorted = pages(caller, '0', ['MATCH', pattern], SCAN_COUNT);
  if (isWhole) return yield* unsorted;
  const names: string[] = [];
  for await (const keys of unsorted) for (const key of wanted(keys)) names.push(byteString(key));
  yield names.sort().map((name) => bytesOf(name));
}

/** The pages of one SCAN. Each may have twice as many keys as the one before. */
async function* pages(
  caller: Asker,
  start: Argument,
  match: readonly Argument[],
  firstCount: number,
  ...order: readonly string[]
): AsyncGenerator<Uint8Array[], void> {
  for (let [cursor, count] = [start, firstCount]; ; count *= 2) {
    count = Math.min(count, SCAN_COUNT);
    const page = await scan(caller, cursor, [...match, 'COUNT', String(count), ...order]);
    yield page.keys;
    if (isZero(page.cursor)) return;
    cursor = page.cursor;
  }
}

async function scan(caller: Asker, cursor: Argument, options: readonly Argument[]): Promise<Page> {
  const args = ['SCAN', cursor, ...options];
  const [next, keys] = listIn(await caller.ask(args));
  if (next?.kind !== 'bulk' || keys?.kind !== 'array') throw unexpected(args, { kind: 'null' });
  return { keys: bytesIn(keys.items), cursor: next.bytes };
}

export function nullIfRefused(error: unknown): null {
  if (error instanceof ReplyError) return null;
  throw error;
}

const bytesIn = (items: readonly RespValue[]): Uint8Array[] =>
  items.flatMap((item) => (item.kind === 'bulk' ? [item.bytes] : []));

const isZero = (cursor: Uint8Array): boolean => cursor.length === 1 && cursor[0] === 0x30;
