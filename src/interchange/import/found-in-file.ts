import { byteString } from '../../base/bytes/bytes.ts';
import { decompressed, peek } from '../../nodejs/files/compressed-input.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { ImportError } from '../error.ts';
import { decodeLine, type ExportedKey, linesOf, ownerOfLine } from '../json-lines.ts';
import { foundInRdb, isRdbFile, MAGIC_BYTES } from '../redis/rdb-file.ts';
import { chosenOf, chosenOfExport, type DatabaseChoice } from './databases.ts';
import type { Found, Refusal } from './found.ts';
import { LINE_FORMAT, otherTextFormat } from './other-text.ts';
import type { SizeLimits } from './size-limits.ts';

/** The name that messages use for the input `-`. */
export const STANDARD_INPUT = 'the input';

const WHY_EMPTY = 'the program that wrote it has failed, or it is an export without keys';
export const SAVE = 'run SAVE in Redis, and import its RDB file; or use --from';
const UNPACK = 'unpack it, and import the RDB file or the export in it';

/** Files that people take for an RDB file or an export: how they start, what they are, and what to do. */
const OTHER_FILES: readonly (readonly [RegExp, string, (name: string) => string])[] = [
  [/^(#TS:\d+\r\n)?\*\d+\r\n\$/, 'an append-only file of Redis', () => SAVE],
  [/^file \S+ seq \d+ type /, 'the manifest of an append-only directory of Redis', () => SAVE],
  [/^PK..[^"]/s, 'a zip file', () => UNPACK],
  [/^[^{].{256}ustar/s, 'a tar file', () => UNPACK],
  [
    /^DKVSSNAP/,
    'a backup of DKVS',
    (name) => `use dkvs restore, or: dkvs export --from ${name} | dkvs import`,
  ],
];
/** How many bytes from the start of a file are needed to recognize its format. */
const START_BYTES = 262;

/**
 * Finds the keys in JSON lines or in an RDB file, each of which may be compressed with gzip.
 * @param name of the file, for errors
 * @throws ImportError
 */
export async function* foundInFile(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  limits: SizeLimits,
  choice: DatabaseChoice,
): AsyncGenerator<Found, void> {
  const first = await peek(decompressed(chunks, name, 'dkvs import -'), MAGIC_BYTES);
  if (isRdbFile(first.start)) return yield* chosenOf(foundInRdb(first.all, name, limits), choice);
  // An empty input isn't an error, because the export of an empty cluster is empty.
  if (first.start.length === 0) return yield { warning: `${name} is empty; ${WHY_EMPTY}` };
  // If the start looks like JSON, the import begins at once, without waiting for more input.
  const isJson = byteString(first.start).includes('{');
  const { start, all } = isJson ? first : await peek(first.all, START_BYTES);
  for (const [pattern, what, hint] of OTHER_FILES) {
    if (!pattern.test(byteString(start))) continue;
    const word = name === STANDARD_INPUT ? '-' : shellWord(name);
    throw new ImportError(`${name} is ${what}`, hint(word), 'wrong-input');
  }
  yield* chosenOfExport(foundInLines(all, name), choice);
}

async function* foundInLines(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Found, void> {
  let isFirst = true;
  for await (const { number, text } of linesOf(chunks)) {
    if (text.trim() === '') continue;
    const place = `line ${number}`;
    const key = decodeLine(text);
    if (typeof key !== 'string') yield { place, key: withoutDuplicates(key), bytes: text.length };
    else {
      const refusal = refusalOfLine(place, key, text);
      yield isFirst ? withFormat(refusal, text, name) : refusal;
    }
    isFirst = false;
  }
}

function refusalOfLine(place: string, why: string, line: string): Refusal {
  const owner = ownerOfLine(line);
  if (owner === null) return { place, why, refusedKey: null, isUnreadable: true };
  const { database, key, mayHaveMore } = owner;
  return { place, why, refusedKey: key, database, hasMore: mayHaveMore };
}

/** If even the first line is invalid, the file probably has a different format. That is only a guess, so
 *  --skip still reads the other lines. */
function withFormat(refusal: Refusal, line: string, name: string): Refusal {
  const format = otherTextFormat(line);
  if (format === null && refusal.refusedKey !== null) return refusal;
  const why = format === null ? refusal.why : `${name} seems to be ${format}`;
  return { ...refusal, why, hint: `dkvs import needs ${LINE_FORMAT}` };
}

/** A line may name a member of a set twice, but the set counts it once. */
function withoutDuplicates(line: ExportedKey): ExportedKey {
  const { content } = line;
  if (content.type !== 'set') return line;
  const members = new Map(content.elements.map((element) => [byteString(element[0]!), element]));
  return { ...line, content: { ...content, elements: [...members.values()] } };
}
