import { byteString } from '../../base/bytes/bytes.ts';
import { decompressed, peek } from '../../nodejs/files/compressed-input.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { decodeText, textLines } from '../../nodejs/settings/text-input.ts';
import { ImportError } from '../error.ts';
import {
  decodeLine,
  type ExportedKey,
  LINE_BYTES_MAX,
  LINE_FORMAT,
  ownerOfLine,
} from '../json-lines.ts';
import { foundInRdb, isRdbFile, MAGIC_BYTES } from '../redis/rdb-file.ts';
import { chosenOf, chosenOfExport, type DatabaseChoice } from './databases.ts';
import type { Found, Refusal } from './found.ts';
import type { SizeLimits } from './size-limits.ts';

/** The name that messages use for the input `-`. */
export const STANDARD_INPUT = 'the input';

const WHY_EMPTY = 'the program that wrote it has failed, or it is an export without keys';
export const SAVE = 'run SAVE in Redis, and import its RDB file; or use --from';
const FORMATS = `dkvs import reads an RDB file, or ${LINE_FORMAT}, in UTF-8. Either may be gzipped`;
const BINARY_DATA =
  'save it as UTF-8; for binary keys and values, use key64 and value64 with base64';
const BACKUP_START = 'DKVSSNAP';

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
  const first = await peek(decompressed(chunks, name), Math.max(MAGIC_BYTES, BACKUP_START.length));
  if (isRdbFile(first.start)) return yield* chosenOf(foundInRdb(first.all, name, limits), choice);
  // An empty input isn't an error, because the export of an empty cluster is empty.
  if (first.start.length === 0) return yield { warning: `${name} is empty; ${WHY_EMPTY}` };
  if (byteString(first.start).startsWith(BACKUP_START)) {
    const word = name === STANDARD_INPUT ? '-' : shellWord(name);
    const hint = `use dkvs restore, or: dkvs export --from ${word} | dkvs import`;
    throw new ImportError(`${name} is a backup of DKVS`, hint, 'wrong-input');
  }
  yield* chosenOfExport(foundInLines(first.all, name), choice);
}

async function* foundInLines(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<Found, void> {
  let hasKey = false;
  let hasLine = false;
  for await (const { number, bytes } of textLines(chunks, LINE_BYTES_MAX)) {
    const place = `line ${number}`;
    // A crash can leave a block of zeros in a file, which --skip can leave out.
    if (hasKey && bytes.includes(0)) {
      yield { place, why: 'it has NUL bytes', refusedKey: null, isUnreadable: true };
      continue;
    }
    const text = decodeText(bytes, `${place} of ${name}`, hasKey ? BINARY_DATA : FORMATS);
    if (text.trim() === '') continue;
    hasLine = true;
    const key = decodeLine(text);
    const refusal = typeof key === 'string' ? refusalOfLine(place, key, text) : null;
    hasKey ||= refusal?.isUnreadable !== true;
    if (typeof key !== 'string') yield { place, key: withoutDuplicates(key), bytes: text.length };
    else yield hasKey ? refusal! : { ...refusal!, hint: FORMATS };
  }
  if (hasLine && !hasKey)
    throw new ImportError(`no line of ${name} has a key`, FORMATS, 'wrong-input');
}

function refusalOfLine(place: string, why: string, line: string): Refusal {
  const owner = ownerOfLine(line);
  if (owner === null) return { place, why, refusedKey: null, isUnreadable: true };
  const { database, key, mayHaveMore } = owner;
  return { place, why, refusedKey: key, database, hasMore: mayHaveMore };
}

/** A line may name a member of a set twice, but the set counts it once. */
function withoutDuplicates(line: ExportedKey): ExportedKey {
  const { content } = line;
  if (content.type !== 'set') return line;
  const members = new Map(content.elements.map((element) => [byteString(element[0]!), element]));
  return { ...line, content: { ...content, elements: [...members.values()] } };
}
