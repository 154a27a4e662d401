import { CollectionChunks } from '../collection-chunks.ts';
import type { Content } from '../json-lines.ts';
import { MalformedInput, MORE, type Reading, type ReadingEach } from './byte-input.ts';
import { formatOf } from './elements.ts';
import type { RdbReader } from './rdb-reader.ts';
import { streamFormatOf } from './streams.ts';
import { moduleName, skipArray, skipModuleParts } from './unsupported-values.ts';

/** A collection is read in chunks of about this size. */
const CHUNK_BYTES = 64 * 1024;
const CHUNK_ELEMENTS = 1000;

const STRING = 0;
const MODULE = 7;
const ARRAY = 28;
/** The highest type number that means the same in Redis and Valkey. */
const SHARED_MAX = 21;

/** A value of a type that DKVS doesn't have. */
export interface Unsupported {
  readonly type: 'unsupported';
  /** The name of the type for messages, in the plural. */
  readonly what: string;
}

/** Thrown for a value in a format that this build doesn't know. Its length is unknown, so it can't be
 *  skipped. */
export class UnknownFormat extends MalformedInput {
  constructor(code: number) {
    super(`it has the type ${code}, which only newer versions of dkvs may know`);
  }
}

/**
 * Reads a value. Collections come in chunks. The value is read to its end even if one of its texts is too
 * long.
 * @param code the number of the value's format
 * @throws MalformedInput
 */
export function* readValue(
  reader: RdbReader,
  code: number,
  isValkey: boolean,
): ReadingEach<Content | Unsupported> {
  const isShared = code <= SHARED_MAX || !isValkey;
  const format = formatOf(code, isValkey) ?? (isShared ? streamFormatOf(code) : undefined);
  if (format !== undefined) {
    const chunks = new CollectionChunks(format.type);
    for (const element of format.read(reader)) {
      if (element === MORE) yield MORE;
      else {
        const isFull = chunks.bytes >= CHUNK_BYTES || chunks.count >= CHUNK_ELEMENTS;
        if (isFull) yield chunks.take(true);
        chunks.add(element);
      }
    }
    yield chunks.take(false);
  } else if (code === STRING) {
    yield { type: 'string', value: yield* reader.text() };
  } else {
    yield { type: 'unsupported', what: yield* skipUnsupported(reader, code, isValkey) };
  }
}

function* skipUnsupported(reader: RdbReader, code: number, isValkey: boolean): Reading<string> {
  if (code === MODULE) {
    const name = yield* moduleName(reader);
    yield* skipModuleParts(reader);
    return `values of the module ${name}`;
  }
  if (isValkey && code > SHARED_MAX) throw new UnknownFormat(code);
  if (code !== ARRAY) throw new UnknownFormat(code);
  yield* skipArray(reader);
  return 'arrays';
}
