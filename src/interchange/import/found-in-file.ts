import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { decompressed, peek } from '../../nodejs/files/compressed-input.ts';
import { shellWord } from '../../nodejs/quoting.ts';
import { decodeText, type TextLine, textLines } from '../../nodejs/settings/text-input.ts';
import { ImportError } from '../error.ts';
import { beginsExport, endsExport, isEmptyExport } from '../export-marks.ts';
import {
  decodeLine,
  type ExportedKey,
  LINE_BYTES_MAX,
  LINE_FORMAT,
  ownerOfLine,
} from '../json-lines.ts';
import { foundInRdb, isRdbFile, MAGIC_BYTES } from '../redis/rdb-file.ts';
import type { WallClock } from './cluster-clock.ts';
import { chosenOf, chosenOfExport, type DatabaseChoice } from './databases.ts';
import { whyWrongUnit } from './expiry-unit.ts';
import { batchOf, type Findings, type Found, type Refusal } from './found.ts';
import type { SizeLimits } from './size-limits.ts';

/** The name that messages use for the input `-`. */
export const STANDARD_INPUT = 'the input';

export const SAVE = 'run SAVE in Redis, and import its RDB file; or use --from';
const FORMATS = `dkvs import reads an RDB file, or ${LINE_FORMAT}, in UTF-8. Either may be gzipped`;
const BINARY_DATA =
  'save it as UTF-8; for binary keys and values, use key64 and value64 with base64';
const WHY_EMPTY = 'check the program that wrote it';
const EXPORT_AGAIN = 'export again, or pass --partial if you have removed lines on purpose';
const BACKUP_START = 'DKVSSNAP';

export interface FileRules {
  readonly limits: SizeLimits;
  readonly choice: DatabaseChoice;
  readonly now: WallClock;
  /** Whether the input may be a part of an export, even an empty one. */
  readonly isPartial: boolean;
}

/**
 * Finds the keys in JSON lines or in an RDB file, each of which may be compressed with gzip.
 * @param name of the file, for errors
 * @throws ImportError
 */
export async function* foundInFile(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  rules: FileRules,
): Findings {
  const { choice, limits } = rules;
  const first = await peek(decompressed(chunks, name), Math.max(MAGIC_BYTES, BACKUP_START.length));
  if (isRdbFile(first.start)) return yield* chosenOf(foundInRdb(first.all, name, limits), choice);
  if (byteString(first.start).startsWith(BACKUP_START)) {
    const word = name === STANDARD_INPUT ? '-' : shellWord(name);
    const hint = `use dkvs restore, or: dkvs export --from ${word} | dkvs import`;
    throw new ImportError(`${name} is a backup of DKVS`, hint, 'wrong-input');
  }
  yield* chosenOfExport(foundInLines(first.all, name, rules), choice);
}

async function* foundInLines(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  { isPartial, now }: FileRules,
): Findings {
  let content = 'nothing' as 'nothing' | 'other lines' | 'export';
  /** How many exports have begun and not ended. Files may have been concatenated, or sorted. */
  let unended = 0;
  const foundIn = ({ number, bytes, hasEnd }: TextLine): Found | null => {
    if (!hasEnd && unended > 0 && !endsExport(byteString(bytes.subarray(-8)))) return null;
    if (!hasEnd && number === 1 && !isPartial && isCutFirstLine(bytes)) {
      unended++;
      return null;
    }
    const place = `line ${number}`;
    // A crash can leave a block of zeros in a file, which --skip can leave out.
    if (content === 'export' && Buffer.prototype.includes.call(bytes, 0))
      return { place, why: 'it has NUL bytes', refusedKey: null, isUnreadable: true };
    const text = decodeText(
      bytes,
      `${place} of ${name}`,
      content === 'export' ? BINARY_DATA : FORMATS,
    );
    if (isEmptyExport(text)) content = 'export';
    if (text.trim() === '') return null;
    if (beginsExport(text) && !isPartial) unended++;
    if (endsExport(text)) unended--;
    const decoded = decodeLine(text);
    const key = typeof decoded === 'string' ? decoded : (whyWrongUnit(decoded, now) ?? decoded);
    if (typeof key !== 'string') {
      content = 'export';
      return { place, key: withoutDuplicates(key), bytes: text.length };
    }
    const refusal = refusalOfLine(place, key, text);
    // An invalid line before any key suggests a different format, for which --skip is no remedy.
    if (content !== 'export') content = refusal.isUnreadable ? 'other lines' : 'export';
    return content === 'export' ? refusal : { ...refusal, hint: FORMATS };
  };
  for await (const lines of textLines(chunks, LINE_BYTES_MAX)) {
    yield* batchOf<Found>((batch) => {
      for (const line of lines) {
        const found = foundIn(line);
        if (found !== null) batch.push(found);
      }
    });
  }
  if (unended > 0) throw new ImportError(`${name} is an export that was cut off`, EXPORT_AGAIN);
  if (content === 'nothing' && !isPartial) throw new ImportError(`${name} is empty`, WHY_EMPTY);
  if (content === 'other lines')
    throw new ImportError(`no line of ${name} has a key`, FORMATS, 'wrong-input');
}

/** An export that was cut off in its first line has no mark, but it begins like one and isn't JSON. */
function isCutFirstLine(bytes: Uint8Array): boolean {
  if (!/^\{"(key|key64|database)":/.test(byteString(bytes.subarray(0, 16)))) return false;
  try {
    JSON.parse(utf8Decode(bytes));
    return false;
  } catch {
    return true;
  }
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
