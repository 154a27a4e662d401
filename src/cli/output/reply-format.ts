import { unreachable } from '../../base/assert.ts';
import { byteString, concatBytes } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { usageError } from '../../nodejs/exit.ts';
import { harmless, quote, textOf } from '../../nodejs/quoting.ts';
import { flag, type OptionSpec } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Output } from './io.ts';

const NEWLINE = new Uint8Array([10]);

/**
 * Formats of replies. `human` looks like redis-cli. The others are stable contracts for programs.
 */
export const outputFormats = ['human', 'raw', 'json', 'csv'] as const;
export type OutputFormat = (typeof outputFormats)[number];

export const jsonOption: OptionSpec = flag('json', 'print JSON, with stable fields');

export const outputOptions: readonly OptionSpec[] = [
  jsonOption,
  flag('csv', 'print CSV, one row per reply'),
  flag('raw', 'print plain bytes, as on a pipe'),
];

/**
 * The format that the flags select. The default is `human` on a terminal and `raw` elsewhere.
 * @throws CliError if the flags select two.
 */
export function formatOf(settings: Settings, output: Output): OutputFormat {
  const asked = (['json', 'csv', 'raw'] as const).filter((name) => settings.flag(name));
  if (asked.length > 1) throw usageError(`--${asked[0]} and --${asked[1]} can't be combined`);
  return asked[0] ?? (output.isTty ? 'human' : 'raw');
}

/** Formats a reply, including its line end. */
export function formatReply(value: RespValue, format: OutputFormat): Uint8Array {
  switch (format) {
    case 'human':
      return utf8Encode(`${humanReply(value)}\n`);
    case 'raw':
      return rawReply(value);
    case 'json':
      return utf8Encode(`${jsonReply(value)}\n`);
    case 'csv':
      return csvReply(value);
    default:
      return unreachable(format);
  }
}

/** The line that stands for a failed command, so that later replies keep their places. */
export function formatFailure(message: string, format: OutputFormat): Uint8Array {
  if (format === 'json') return utf8Encode(`${JSON.stringify({ error: message })}\n`);
  if (format === 'csv')
    return concatBytes([utf8Encode('ERROR,'), csvText(utf8Encode(message)), NEWLINE]);
  return format === 'raw' ? NEWLINE : new Uint8Array(0);
}

/** Commands whose reply is a page of text, which `human` prints unquoted, as redis-cli does. */
const PAGES: ReadonlySet<string> = new Set([
  ...['info', 'lolwut', 'status'],
  ...['client info', 'client list', 'cluster info', 'cluster nodes'],
]);

/** Formats the reply to a request, which may be a page of text. */
export function formatAnswer(
  request: readonly (string | Uint8Array)[],
  value: RespValue,
  format: OutputFormat,
): Uint8Array {
  if (format !== 'human' || value.kind !== 'bulk') return formatReply(value, format);
  const [first = '', second = ''] = request
    .slice(0, 2)
    .map((word) => (typeof word === 'string' ? word : byteString(word)).toLowerCase());
  const isPage = PAGES.has(first) || PAGES.has(`${first} ${second}`);
  const text = isPage ? textOf(value.bytes) : null;
  if (text === null) return formatReply(value, format);
  return utf8Encode(`${harmless(text.replaceAll('\r\n', '\n').trimEnd())}\n`);
}

/** The items of a list, set or map; null for a single value. */
function itemsOf(value: RespValue): readonly RespValue[] | null {
  if ('items' in value) return value.items;
  return 'entries' in value ? value.entries.flat() : null;
}

/**
 * A reply for a program: the bytes of a value and one newline. Numbers are digits, arrays have one
 * item per line, and a missing value prints nothing.
 */
export function rawReply(value: RespValue): Uint8Array {
  const items = itemsOf(value);
  if (items !== null) return concatBytes(items.map(rawReply));
  if ('bytes' in value) return concatBytes([value.bytes, NEWLINE]);
  if ('text' in value) return utf8Encode(`${value.text}\n`);
  return 'value' in value ? utf8Encode(`${value.value}\n`) : new Uint8Array(0);
}

/** A reply in the style of redis-cli: OK, (integer) 3, "quoted", (nil), 1) … */
export function humanReply(value: RespValue, indent = ''): string {
  const items = itemsOf(value);
  if (items !== null) return numbered(items, indent);
  if ('bytes' in value) return quote(value.bytes);
  if ('text' in value) return (value.kind === 'error' ? '(error) ' : '') + harmless(value.text);
  if (!('value' in value)) return '(nil)';
  const kind = value.kind === 'bigNumber' ? 'integer' : value.kind;
  return `(${kind}) ${value.value}`;
}

function numbered(items: readonly RespValue[], indent: string): string {
  if (items.length === 0) return '(empty array)';
  const lines = items.map((item, i) => {
    const label = `${i + 1}) `;
    return label + humanReply(item, indent + ' '.repeat(label.length));
  });
  return lines.join(`\n${indent}`);
}

/**
 * A reply as JSON. Text is a string, an integer has all its digits (up to 64 bits, more than a
 * double has), and a missing value is null. Bytes that aren't valid UTF-8 are {"base64": "…"}.
 */
export function jsonReply(value: RespValue): string {
  if ('entries' in value)
    return jsonList(value.entries.map((pair) => jsonList(pair.map(jsonReply))));
  if ('items' in value) return jsonList(value.items.map(jsonReply));
  if ('bytes' in value) return jsonBytes(value.bytes);
  if ('text' in value) return JSON.stringify(value.text);
  if (value.kind === 'integer' || value.kind === 'bigNumber') return String(value.value);
  return 'value' in value ? JSON.stringify(value.value) : 'null';
}

const jsonList = (items: readonly string[]): string => `[${items.join(',')}]`;

function jsonBytes(bytes: Uint8Array): string {
  const text = textOf(bytes);
  return JSON.stringify(text ?? { base64: Buffer.from(bytes).toString('base64') });
}

/** JSON of a value that may contain bytes and integers of 64 bits, which look as in a reply. */
export function jsonText(value: unknown): string {
  if (value instanceof Uint8Array) return jsonBytes(value);
  if (typeof value === 'bigint') return String(value);
  if (Array.isArray(value)) return jsonList(value.map(jsonText));
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field)}`).join(',')}}`;
}

/** Like `jsonText`, but in ASCII, which is safe on a terminal too. */
export const asciiJsonText = (value: unknown): string =>
  jsonText(value).replace(
    /[^ -~]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

/**
 * A reply as one row of CSV (RFC 4180). Text is in double quotes with its bytes unchanged, numbers
 * are unquoted, missing values are empty, and arrays are flattened.
 */
export function csvReply(value: RespValue): Uint8Array {
  const parts = csvFields(value).flatMap((field, i) => (i === 0 ? [field] : [COMMA, field]));
  return concatBytes([...parts, NEWLINE]);
}

const COMMA = utf8Encode(',');

function csvFields(value: RespValue): readonly Uint8Array[] {
  const items = itemsOf(value);
  if (items !== null) return items.flatMap(csvFields);
  if ('bytes' in value) return [csvText(value.bytes)];
  if ('text' in value) return [csvText(utf8Encode(value.text))];
  return ['value' in value ? utf8Encode(String(value.value)) : new Uint8Array(0)];
}

function csvText(bytes: Uint8Array): Uint8Array {
  // The bytes are read as Latin-1, which preserves those that aren't valid UTF-8.
  const text = Buffer.from(bytes).toString('latin1').replaceAll('"', '""');
  return Buffer.from(`"${text}"`, 'latin1');
}

/** Aligns cells in columns. @param right the columns that are aligned to the right. */
export function table(
  rows: readonly (readonly string[])[],
  right: ReadonlySet<number> = new Set(),
): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, i) => {
      widths[i] = Math.max(widths[i] ?? 0, cell.length);
    });
  }
  return rows.map((row) =>
    row
      .map((cell, i) => (right.has(i) ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!)))
      .join('  ')
      .trimEnd(),
  );
}
