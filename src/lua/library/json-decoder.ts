import { JSON_NESTING_MAX, TABLE_BYTES } from '../limits.ts';
import type { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { TextBuilder } from '../text/text-builder.ts';
import type { JsonSettings } from './json-settings.ts';

const SPACES = /[ \t\r\n]*/y;
const NUMBER = /-?(?:0x[\da-f]+|\d+(?:\.\d+)?(?:e[+-]?\d+)?)/iy;
/** The start of a number that JSON doesn't allow. */
const INVALID_START = /\+|-?(?:0[\dx]|inf|nan)/iy;
/** Matches every form of number that C's `strtod` accepts. */
const ANY_NUMBER = new RegExp(
  [
    '[+-]?(?:inf(?:inity)?|nan',
    '0x(?:[\\da-f]+(?:\\.[\\da-f]*)?|\\.[\\da-f]+)(?:p[+-]?\\d+)?',
    '(?:\\d+\\.?\\d*|\\.\\d+)(?:e[+-]?\\d+)?)',
  ].join('|'),
  'iy',
);
const NOTHING = /(?:)/y;
/** Matches the part of a JSON string that needs no decoding: no quotes, backslashes or zero bytes. */
const PLAIN = /[^"\\\0]*/y;
const ESCAPES: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};

/** Maps the start of each JSON token to its name in error messages. */
const TOKENS: readonly (readonly [start: RegExp, name: string])[] = [
  [/^$/, 'T_END'],
  [/^\{/, 'T_OBJ_BEGIN'],
  [/^\}/, 'T_OBJ_END'],
  [/^\[/, 'T_ARR_BEGIN'],
  [/^\]/, 'T_ARR_END'],
  [/^"/, 'T_STRING'],
  [/^-?\d/, 'T_NUMBER'],
  [/^:/, 'T_COLON'],
  [/^,/, 'T_COMMA'],
  [/^(?:true|false)/, 'T_BOOLEAN'],
  [/^null/, 'T_NULL'],
];

/** Parses JSON into Lua values, like Redis's `cjson.decode`. */
export class JsonDecoder {
  private readonly machine: Machine;
  private readonly text: string;
  private readonly settings: JsonSettings;
  private readonly words: readonly (readonly [string, LuaValue])[];
  private at = 0;
  private nesting = 0;

  constructor(machine: Machine, text: string, jsonNull: LuaValue, settings: JsonSettings) {
    this.machine = machine;
    this.text = text;
    this.settings = settings;
    this.words = [
      ['true', true],
      ['false', false],
      ['null', jsonNull],
    ];
  }

  decode(): LuaValue {
    this.machine.step(this.text.length);
    const value = this.value();
    if (this.peek() !== '') throw this.expected('the end');
    return value;
  }

  private value(): LuaValue {
    const char = this.peek();
    if (char === '{' || char === '[') return this.nested(char);
    if (char === '"') return this.string();
    for (const [word, value] of this.words) {
      if (this.text.startsWith(word, this.at)) {
        this.at += word.length;
        return value;
      }
    }
    const number = this.take(this.numberForm(char));
    if (number === '') throw this.expected('value');
    return this.machine.numberOf(number);
  }

  /** The pattern for the next number, which depends on the edition and the settings. */
  private numberForm(char: string): RegExp {
    const { decodesInvalidNumbers, edition } = this.settings;
    if (edition === 1) return NUMBER;
    const isValid = /[-\d]/.test(char) && !this.startsInvalidNumber();
    return isValid || (decodesInvalidNumbers && this.startsInvalidNumber()) ? ANY_NUMBER : NOTHING;
  }

  private startsInvalidNumber(): boolean {
    INVALID_START.lastIndex = this.at;
    return INVALID_START.test(this.text);
  }

  private nested(opening: string): LuaTable {
    if (++this.nesting > Math.min(this.settings.decodeDepthMax, JSON_NESTING_MAX)) {
      if (this.nesting <= this.settings.decodeDepthMax)
        this.machine.reachedNesting('the JSON', JSON_NESTING_MAX);
      const found = `Found too many nested data structures (${this.nesting})`;
      const place = this.settings.edition === 1 ? '' : ` at character ${this.at + 1}`;
      throw this.machine.error(found + place);
    }
    this.machine.allocate(TABLE_BYTES);
    const table = this.machine.newTable();
    const isObject = opening === '{';
    const closing = isObject ? '}' : ']';
    this.at++;
    if (this.peek() === closing) this.at++;
    else {
      for (let i = 1; ; i++) {
        const key = isObject ? this.key() : i;
        this.machine.set(table, key, this.value());
        if (this.peek() === closing) break;
        this.expect(',', `comma or ${isObject ? 'object' : 'array'} end`);
      }
      this.at++;
    }
    this.nesting--;
    return table;
  }

  private key(): string {
    if (this.peek() !== '"') throw this.expected('object key string');
    const key = this.string();
    this.expect(':', 'colon');
    return key;
  }

  private string(): string {
    this.at++;
    const value = new TextBuilder(this.machine.memory);
    for (;;) {
      value.add(this.take(PLAIN));
      const char = this.text[this.at];
      if (char !== '"' && char !== '\\') throw this.expected('string end');
      this.at++;
      if (char === '"') break;
      value.add(this.escape());
    }
    this.machine.allocateString(value.length);
    return value.finish();
  }

  private escape(): string {
    const char = this.text[this.at++] ?? '';
    if (char !== 'u') {
      const plain = ESCAPES[char];
      if (plain === undefined) throw this.expected('escape code');
      return plain;
    }
    const high = this.codeUnit();
    const isPair = high >= 0xd800 && high < 0xdc00 && this.text.startsWith('\\u', this.at);
    if (!isPair) return utf8(high);
    this.at += 2;
    return utf8(0x10000 + (high - 0xd800) * 0x400 + this.codeUnit() - 0xdc00);
  }

  private codeUnit(): number {
    const digits = this.text.slice(this.at, this.at + 4);
    if (!/^[\da-f]{4}$/i.test(digits)) throw this.expected('four hexadecimal digits');
    this.at += 4;
    return Number.parseInt(digits, 16);
  }

  /** The next character that isn't a space; empty at the end. */
  private peek(): string {
    this.take(SPACES);
    return this.text[this.at] ?? '';
  }

  private expect(char: string, name: string): void {
    if (this.peek() !== char) throw this.expected(name);
    this.at++;
  }

  private take(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0] ?? '';
    this.at += found.length;
    this.machine.heartbeat.count(1 + found.length);
    return found;
  }

  private expected(what: string): LuaError {
    const place = `at character ${this.at + 1}`;
    return this.machine.error(`Expected ${what} but found ${this.nextToken()} ${place}`);
  }

  private nextToken(): string {
    const next = this.text.slice(this.at, this.at + 5);
    const { decodesInvalidNumbers, edition } = this.settings;
    if (edition > 1) {
      const isInvalid = this.startsInvalidNumber();
      if (isInvalid && !decodesInvalidNumbers && /^[-\d]/.test(next)) return 'invalid number';
      if (isInvalid ? decodesInvalidNumbers : /^-/.test(next)) {
        ANY_NUMBER.lastIndex = this.at;
        return ANY_NUMBER.test(this.text) ? 'T_NUMBER' : 'invalid number';
      }
    }
    return TOKENS.find(([start]) => start.test(next))?.[1] ?? 'invalid token';
  }
}

/** Encodes a code point in UTF-8, as a byte string. */
function utf8(code: number): string {
  if (code < 0x80) return String.fromCharCode(code);
  const tail = (shift: number) => 0x80 | ((code >> shift) & 0x3f);
  if (code < 0x800) return String.fromCharCode(0xc0 | (code >> 6), tail(0));
  if (code < 0x10000) return String.fromCharCode(0xe0 | (code >> 12), tail(6), tail(0));
  return String.fromCharCode(0xf0 | (code >> 18), tail(12), tail(6), tail(0));
}
