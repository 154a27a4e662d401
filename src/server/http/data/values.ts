import type {
  Bytes,
  Content,
  KeyFacts,
  KeyType,
  Row,
  ValuePage,
  ValueQuery,
} from '../../../page/data/messages.ts';
import { groupsOf } from './groups.ts';
import { factsOf } from './keys.ts';
import { dataLimits } from './limits.ts';
import { hasCode, type NodeReader, numberOrNull, pairsOf, sizeOf } from './node-reader.ts';

/**
 * Reads one page of a value. The size of an element isn't known before it is read. So a long collection
 * is read in small steps, until the page has enough elements or enough bytes.
 */

interface Step {
  readonly rows: readonly (readonly Bytes[])[];
  readonly next: string | null;
}

/** Reads about `count` elements. `length` is the number of all elements. */
type Stepper = (
  reader: NodeReader,
  query: ValueQuery,
  count: number,
  length: number,
) => Promise<Step>;

const scanWith =
  (command: string, rowsOf: (items: readonly Bytes[]) => Step['rows']): Stepper =>
  async (reader, { key, from, pattern }, count) => {
    const options = ['MATCH', pattern || '*', 'COUNT', String(count)];
    const [cursor, items] = await reader.read<[string, Bytes[]]>(
      command,
      key,
      from || '0',
      ...options,
    );
    return { rows: rowsOf(items), next: cursor === '0' ? null : cursor };
  };

const nextIndex = (from: string, count: number, length: number): string | null =>
  Number(from) + count < length ? String(Number(from) + count) : null;

const listStep: Stepper = async (reader, { key, from, isReversed }, count, length) => {
  const skipped = Number(from);
  const first = isReversed ? Math.max(length - skipped - count, 0) : skipped;
  const last = isReversed ? length - skipped - 1 : skipped + count - 1;
  if (last < 0) return { rows: [], next: null };
  const elements = await reader.read<Bytes[]>('LRANGE', key, String(first), String(last));
  const rows = elements.map((element, i) => [String(first + i), element]);
  return { rows: isReversed ? rows.reverse() : rows, next: nextIndex(from, count, length) };
};

const sortedSetStep: Stepper = async (reader, query, count, length) => {
  const { key, from, isReversed, pattern } = query;
  if (pattern !== '') return scanWith('ZSCAN', pairsOf)(reader, query, count, length);
  const range = [String(Number(from)), String(Number(from) + count - 1)];
  const options = isReversed ? ['REV', 'WITHSCORES'] : ['WITHSCORES'];
  const items = await reader.read<Bytes[]>('ZRANGE', key, ...range, ...options);
  return { rows: pairsOf(items), next: nextIndex(from, count, length) };
};

const streamStep: Stepper = async (reader, { key, from, isReversed }, count) => {
  const [command, start, end] = isReversed ? ['XREVRANGE', '+', '-'] : ['XRANGE', '-', '+'];
  // One more entry is read than is shown, because its ID is where the next step starts.
  const range = [from || start, end, 'COUNT', String(count + 1)];
  const entries = await reader.read<[string, Bytes[]][]>(command, key, ...range);
  const rows = entries.slice(0, count).map(([id, fields]) => [id, ...fields]);
  return { rows, next: entries[count]?.[0] ?? null };
};

const COLLECTIONS: Record<Exclude<KeyType, 'string'>, { length: string; step: Stepper }> = {
  hash: { length: 'HLEN', step: scanWith('HSCAN', pairsOf) },
  set: { length: 'SCARD', step: scanWith('SSCAN', (members) => members.map((one) => [one])) },
  list: { length: 'LLEN', step: listStep },
  zset: { length: 'ZCARD', step: sortedSetStep },
  stream: { length: 'XLEN', step: streamStep },
};

/**
 * Reads one page of a key's value.
 * @returns null if the key doesn't exist
 * @throws as `Client.command` does
 */
export async function readValue(reader: NodeReader, query: ValueQuery): Promise<ValuePage | null> {
  const { key } = query;
  const facts = await factsOf(reader, key);
  if (facts === null) return null;
  // The revision is read before the content, so that the next request notices a change in between.
  const revision = numberOrNull((await reader.optional<[string]>('KEYREV', key))?.[0]);
  const isKnown = revision !== null && revision === query.revision;
  try {
    const content = isKnown ? null : await contentOf(reader, query, facts);
    const groups = facts.type === 'stream' ? await groupsOf(reader, key, query.group) : [];
    return { facts, revision, content, groups };
  } catch (error) {
    // A client has deleted the key meanwhile, and may have created one of another type.
    const isGone = hasCode(error, 'WRONGTYPE') || /no such key/.test((error as Error).message);
    if (isGone) return null;
    throw error;
  }
}

async function contentOf(reader: NodeReader, query: ValueQuery, facts: KeyFacts): Promise<Content> {
  const { type } = facts;
  if (type === 'string') return stringOf(reader, query.key, facts);
  const { pageBytes, pageRows, stepsMax } = dataLimits;
  const { step, length: lengthCommand } = COLLECTIONS[type];
  const length = Number(await reader.read(lengthCommand, query.key));
  const needsLookup = query.from === '' && length > dataLimits.scanCount;
  const named = needsLookup ? await elementNamed(reader, query, type) : null;
  // An element with exactly the searched name is shown at once, on its own page. The scan begins with the
  // next page.
  if (named !== null) return { length, rows: [{ cells: named }], next: '0' };
  const count = stepCount(facts, length, query.pattern !== '');
  // An element can come twice if a client moves it between two steps.
  const rows = new Map<Bytes, Row>();
  let next: string | null = query.from;
  let bytes = 0;
  for (let steps = 0; steps < stepsMax && next !== null; steps++) {
    const found: Step = await step(reader, { ...query, from: next }, count, length);
    for (const cells of found.rows) {
      rows.set(cells[0]!, bytes > dataLimits.wholeBytesMax ? truncated(cells) : { cells });
      bytes += sizeOf(cells);
    }
    next = found.next;
    if (rows.size >= pageRows || bytes >= pageBytes) break;
  }
  const all = [...rows.values()];
  return { length, rows: type === 'hash' ? await withTtls(reader, query.key, all) : all, next };
}

/** Looks an element up by its name, because a scan needs many seconds for a million of them. */
async function elementNamed(
  reader: NodeReader,
  { key, name }: ValueQuery,
  type: KeyType,
): Promise<readonly Bytes[] | null> {
  if (name === '') return null;
  if (type === 'set')
    return (await reader.optional('SISMEMBER', key, name)) === '1' ? [name] : null;
  const value = await reader.optional<Bytes | null>(type === 'hash' ? 'HGET' : 'ZSCORE', key, name);
  return value === null ? null : [name, value];
}

/** How many elements one command may visit. A search visits more, because few of them match. */
function stepCount({ bytes }: KeyFacts, length: number, isSearch: boolean): number {
  const { pageBytes, pageRows, scanCount, stepRows } = dataLimits;
  if (bytes === null) return stepRows;
  const countMax = isSearch ? scanCount : bytes <= pageBytes ? pageRows : stepRows;
  return Math.max(1, Math.min(countMax, Math.floor((pageBytes * length) / bytes)));
}

const truncated = (cells: readonly Bytes[]): Row => ({
  cells: cells.slice(0, 3).map((cell) => cell.slice(0, dataLimits.truncatedBytes)),
  isTruncated: true,
});

async function stringOf(reader: NodeReader, key: Bytes, { bytes }: KeyFacts): Promise<Content> {
  const { wholeBytesMax } = dataLimits;
  const length = bytes ?? Number(await reader.optional('STRLEN', key));
  if (length <= wholeBytesMax) {
    const value = (await reader.read<Bytes | null>('GET', key)) ?? '';
    return { length: value.length, rows: [{ cells: [value] }], next: null };
  }
  const start = await reader.read('GETRANGE', key, '0', String(wholeBytesMax - 1));
  const whole = Number(await reader.read('STRLEN', key));
  const rows = [{ cells: [start], isTruncated: start.length < whole }];
  return { length: whole, rows, next: null };
}

async function withTtls(reader: NodeReader, key: Bytes, rows: Row[]): Promise<readonly Row[]> {
  const fields = rows.map(({ cells }) => cells[0]!);
  if (fields.length === 0 || sizeOf(fields) > dataLimits.pageBytes) return rows;
  const ttls = await reader.optional<string[]>('HPTTL', key, 'FIELDS', `${rows.length}`, ...fields);
  return rows.map((row, i) => (Number(ttls?.[i]) >= 0 ? { ...row, ttlMs: Number(ttls![i]) } : row));
}
