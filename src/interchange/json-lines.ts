import { shortLived } from '../base/bytes/arena.ts';
import { byteString, EMPTY_BYTES } from '../base/bytes/bytes.ts';
import { utf8Encode, writeIfAscii } from '../base/bytes/utf8.ts';
import { DATABASES } from '../base/limits.ts';
import { textOf } from '../nodejs/quoting.ts';

export const LINE_FORMAT = 'one JSON object per line, such as {"key":"greeting","value":"hello"}';

/** A key with its value, or with elements of its collection: one line of an export
 *  (docs/operating/backup.md). */
export interface ExportedKey {
  /** Absent means 0. It is only written for other databases. */
  readonly database?: number;
  readonly key: Uint8Array;
  readonly content: Content;
  /** When the key expires, in ms since 1970; null if it doesn't. */
  readonly expiresAtMs: number | null;
}

export type Content = { readonly type: 'string'; readonly value: Uint8Array } | Collection;

/** The elements of a collection, or some of them. */
export interface Collection {
  readonly type: CollectionType;
  /**
   * The texts of each element. An element of a set or list has one text, a hash field has its name and
   * value, and a member of a sorted set its name and score. The elements of a stream are the commands
   * that create it, without the key.
   */
  readonly elements: readonly (readonly Uint8Array[])[];
  /** The fields of a hash that expire. */
  readonly expiries: readonly FieldExpiry[];
  /** Whether a later line has more elements of this collection. */
  readonly hasMore: boolean;
  /** How many elements the earlier lines of this key have. Absent in a key's first line, and in the
   *  exports of older builds. */
  readonly offset?: number;
}

export interface FieldExpiry {
  readonly field: Uint8Array;
  /** When the field expires, in ms since 1970. */
  readonly expiresAtMs: number;
}

/** The JSON fields that hold the elements of a collection. They are named after Redis's types. */
const COLLECTIONS = ['hash', 'set', 'zset', 'list', 'stream'] as const;
const COLLECTIONS_64 = COLLECTIONS.map((name) => `${name}64`);
export type CollectionType = (typeof COLLECTIONS)[number];

/** The name of the JSON field that maps the expiring fields of a hash to their expiry times. */
const FIELDS_EXPIRE = 'fieldsExpireAtMs';

const CREATES_STREAM = /^(?:XADD|XSETID|XGROUP|XCLAIM)$/;

const arePairs = (type: CollectionType): boolean => type === 'hash' || type === 'zset';

/** A line has to fit into a string of V8. */
export const LINE_BYTES_MAX = 500 * 1024 * 1024;
/** More bytes in one line are written as base64, because JSON takes six characters for a control
 *  character, and a field that expires is named twice. */
const TEXT_BYTES_MAX = 32 * 1024 * 1024;

/** Encodes one line of an export. Key, value and elements are text if they are valid UTF-8, and base64
 *  otherwise. */
export function encodeLine({ database = 0, key, content, expiresAtMs }: ExportedKey): string {
  const expiry = expiresAtMs === null ? '' : `,"expiresAtMs":${expiresAtMs}`;
  const place = database === 0 ? '' : `"database":${database},`;
  return `{${place}${encodeField('key', key)},${encodeContent(content)}${expiry}}\n`;
}

function encodeContent(content: Content): string {
  if (content.type === 'string') return encodeField('value', content.value);
  const { type, elements, expiries, hasMore, offset } = content;
  let bytes = 0;
  for (const element of elements) for (const { length } of element) bytes += length;
  const asText = bytes <= TEXT_BYTES_MAX ? encodeElements(content, textOf) : null;
  const isText = asText !== null;
  const shown = asText ?? encodeElements(content, base64)!;
  const show = (field: Uint8Array) => JSON.stringify(isText ? textOf(field) : base64(field));
  const whole = arePairs(type) ? `{${shown}}` : `[${shown}]`;
  const times = expiries.map(({ field, expiresAtMs }) => `${show(field)}:${expiresAtMs}`).join(',');
  const expiry = times === '' ? '' : `,"${FIELDS_EXPIRE}":{${times}}`;
  const place = `${offset === undefined ? '' : `,"offset":${offset}`}${hasMore ? ',"more":true' : ''}`;
  return `"${type}${isText ? '' : '64'}":${whole}${expiry}${place}`;
}

/** @returns null if `convert` does for any text */
function encodeElements(
  { type, elements }: Collection,
  convert: (bytes: Uint8Array) => string | null,
): string | null {
  const [open, between, close] = type === 'stream' ? ['[', ',', ']'] : ['', ':', ''];
  let shown = '';
  for (const element of elements) {
    let before = shown === '' ? open : `,${open}`;
    for (const bytes of element) {
      const text = convert(bytes);
      if (text === null) return null;
      shown += before + JSON.stringify(text);
      before = between;
    }
    shown += close;
  }
  return shown;
}

function encodeField(name: string, bytes: Uint8Array): string {
  const text = bytes.length <= TEXT_BYTES_MAX ? textOf(bytes) : null;
  return text === null ? `"${name}64":"${base64(bytes)}"` : `"${name}":${JSON.stringify(text)}`;
}

const base64 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');

/**
 * JavaScript sorts the names in an object that are numbers, but a hash keeps the order of its fields. So
 * these names get a prefix while they are parsed: a lone surrogate, which no valid name has. The pattern
 * can't match inside a string of valid JSON.
 */
const NUMBER_AS_NAME = /([{,]\s*")(\d+"\s*:)/g;
const KEEPS_PLACE = '\ud800';

function hasNumberAsField(line: unknown): boolean {
  const { hash, hash64 } = Object(line);
  if (hash === undefined && hash64 === undefined) return false;
  for (const name in Object(hash ?? hash64)) return /^\d+$/.test(name); // numbers come first
  return false;
}

/** The names and values of an object, in the order of its line. */
const entriesOf = (object: object): readonly (readonly [string, unknown])[] =>
  Object.keys(object).map((name) => [
    name.startsWith(KEEPS_PLACE) ? name.replace(/^\ud800(?=\d+$)/, '') : name,
    (object as Record<string, unknown>)[name],
  ]);

/** Decodes a line strictly. @returns the key, or what is wrong with the line. */
export function decodeLine(line: string): ExportedKey | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
    if (hasNumberAsField(parsed))
      parsed = JSON.parse(line.replaceAll(NUMBER_AS_NAME, `$1${KEEPS_PLACE}$2`));
  } catch (error) {
    return `not a JSON object: ${(error as Error).message}`;
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    return 'not a JSON object like {"key":…,"value":…}';
  }
  const fields = new Map<string, unknown>(entriesOf(parsed));
  const key = takeField(fields, 'key', 'key64');
  if (typeof key === 'string') return key;
  const type = COLLECTIONS.find((name, at) => fields.has(name) || fields.has(COLLECTIONS_64[at]!));
  const content = type === undefined ? takeValue(fields) : takeElements(fields, type);
  if (typeof content === 'string') return content;
  const expiresAtMs = fields.get('expiresAtMs') ?? null;
  fields.delete('expiresAtMs');
  if (expiresAtMs !== null && !isTime(expiresAtMs)) {
    return 'expiresAtMs must be a time in ms since 1970';
  }
  const database = fields.has('database') ? fields.get('database') : 0;
  fields.delete('database');
  if (!isDatabase(database)) return `database must be a number from 0 to ${DATABASES - 1}`;
  const [unknown] = fields.keys();
  if (unknown !== undefined) return `unknown field ${JSON.stringify(unknown)}`;
  if (key.length === 0) return 'the key is empty';
  return database === 0 ? { key, content, expiresAtMs } : { database, key, content, expiresAtMs };
}

/** Matches the JSON field that holds the key. It is searched for only near the start of a line. */
const KEY_FIELD = /"key(?:64)?"\s*:\s*"(?:[^"\\]|\\.)*"/;
/** Matches the field with the database. It must come before any hash, which may have that name too. */
const DATABASE_FIELD = /^[^{]*\{[^{]*?"database"\s*:\s*(\d+)/;
const KEY_FIELD_CHARS_MAX = 64 * 1024;

/** Recovers the key from a line that `decodeLine` rejects, and whether more lines of that key may follow.
 *  Returns null if even the key is unreadable. */
export function ownerOfLine(
  line: string,
): { database: number; key: Uint8Array; mayHaveMore: boolean } | null {
  const start = line.slice(0, KEY_FIELD_CHARS_MAX);
  const [field] = KEY_FIELD.exec(start) ?? [''];
  const database = Number(DATABASE_FIELD.exec(start)?.[1] ?? 0);
  const found = decodeLine(`{${field},"value":""}`);
  if (typeof found === 'string' || !isDatabase(database)) return null;
  const isCutOff = !line.trimEnd().endsWith('}');
  return { database, key: found.key, mayHaveMore: isCutOff || /"more"\s*:(?!\s*false)/.test(line) };
}

function takeValue(fields: Map<string, unknown>): Content | string {
  const value = takeField(fields, 'value', 'value64');
  return typeof value === 'string' ? value : { type: 'string', value };
}

function takeElements(fields: Map<string, unknown>, type: CollectionType): Content | string {
  const isBase64 = !fields.has(type);
  const name = isBase64 ? `${type}64` : type;
  const given = fields.get(name);
  const hasMore = fields.get('more') ?? false;
  const offset = fields.get('offset');
  for (const taken of [name, 'more', 'offset']) fields.delete(taken);
  if (offset !== undefined && !Number.isSafeInteger(offset)) return 'offset must be a number';
  if (typeof hasMore !== 'boolean') return 'more must be true or false';
  const hasPairs = arePairs(type);
  if (typeof given !== 'object' || given === null || Array.isArray(given) === hasPairs) {
    return `${name} must be an ${hasPairs ? 'object' : 'array'}`;
  }
  const elements: Uint8Array[][] = [];
  const isStream = type === 'stream';
  if (isStream && !Object.values(given).every(Array.isArray)) return `${name} must have arrays`;
  const items = hasPairs
    ? entriesOf(given)
    : (given as unknown[]).map((one) => (isStream ? (one as unknown[]) : [one]));
  for (const texts of items) {
    const element: Uint8Array[] = [];
    for (const text of texts) {
      if (typeof text !== 'string') return `each value in ${name} must be a string`;
      const decoded = decodeText(name, text, isBase64);
      if (typeof decoded === 'string') return decoded;
      element.push(decoded);
    }
    if (isStream && !CREATES_STREAM.test(byteString(element[0] ?? EMPTY_BYTES)))
      return `${name} has a command other than XADD, XSETID, XGROUP and XCLAIM`;
    elements.push(element);
  }
  if (elements.length === 0) return `${name} has no ${type === 'hash' ? 'fields' : 'elements'}`;
  const expiries = type === 'hash' ? takeExpiries(fields, isBase64) : [];
  if (typeof expiries === 'string') return expiries;
  const place = offset === undefined ? {} : { offset: Number(offset) };
  return { type, elements, expiries, hasMore, ...place };
}

function takeExpiries(fields: Map<string, unknown>, isBase64: boolean): FieldExpiry[] | string {
  const given = fields.get(FIELDS_EXPIRE) ?? {};
  fields.delete(FIELDS_EXPIRE);
  if (typeof given !== 'object' || Array.isArray(given))
    return `${FIELDS_EXPIRE} must be an object`;
  const expiries: FieldExpiry[] = [];
  for (const [name, expiresAtMs] of entriesOf(given)) {
    const field = decodeText(FIELDS_EXPIRE, name, isBase64);
    if (typeof field === 'string') return field;
    if (!isTime(expiresAtMs)) return `${FIELDS_EXPIRE} must have times in ms since 1970`;
    expiries.push({ field, expiresAtMs });
  }
  return expiries;
}

const isDatabase = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) < DATABASES;

const isTime = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) > 0;

function takeField(
  fields: Map<string, unknown>,
  name: string,
  name64: string,
): Uint8Array | string {
  const plain = fields.get(name);
  const encoded = fields.get(name64);
  fields.delete(plain === undefined ? name64 : name);
  if (plain !== undefined && encoded !== undefined) return `both ${name} and ${name}64 are present`;
  if (plain === undefined && encoded === undefined) return `${name} or ${name}64 is missing`;
  return plain === undefined ? decodeText(name64, encoded, true) : decodeText(name, plain, false);
}

/** Decodes a JSON field that holds text or base64. @returns the bytes, or what is wrong with the field */
function decodeText(name: string, text: unknown, isBase64: boolean): Uint8Array | string {
  if (typeof text !== 'string') return `${name} must be a string`;
  if (isBase64) return decodeBase64(text) ?? `${name} is not valid base64`;
  const ascii = shortLived(text.length);
  if (writeIfAscii(ascii, 0, text)) return ascii;
  // A lone surrogate is rejected: it has no UTF-8 form, so another character would be stored.
  return text.isWellFormed() ? utf8Encode(text) : `${name} has half of a surrogate pair`;
}

/** Accepts only the canonical form of RFC 4648, § 4: the text that the bytes are encoded to again. */
function decodeBase64(text: string): Uint8Array | null {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? new Uint8Array(bytes) : null;
}
