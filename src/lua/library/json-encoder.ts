import { FRACTION_STEPS, JSON_NESTING_MAX } from '../limits.ts';
import { general, numberToString } from '../numbers/number-format.ts';
import type { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { entriesOf, LuaTable } from '../runtime/table.ts';
import { type LuaValue, typeOf } from '../runtime/values.ts';
import { TextBuilder } from '../text/text-builder.ts';
import { type JsonSettings, PRECISION_MAX } from './json-settings.ts';

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '/': '\\/',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
};

/** The escape sequence of each ASCII character, by its code. */
const SEQUENCES = Array.from(
  { length: 128 },
  (_, code) => ESCAPES[String.fromCharCode(code)] ?? `\\u${code.toString(16).padStart(4, '0')}`,
);

// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON escapes them.
const ESCAPED = /["\\/\x00-\x1f\x7f]/g;

const escaped = (text: string): string =>
  text.search(ESCAPED) < 0 ? text : text.replace(ESCAPED, (char) => SEQUENCES[char.charCodeAt(0)]!);

/** Encodes Lua values as JSON, like Redis's `cjson.encode`. The keys of an object keep the order that
 *  they have in the table. */
export class JsonEncoder {
  private readonly machine: Machine;
  private readonly jsonNull: LuaValue;
  private readonly settings: JsonSettings;
  private readonly text: TextBuilder;
  private nesting = 0;

  constructor(machine: Machine, jsonNull: LuaValue, settings: JsonSettings) {
    this.machine = machine;
    this.jsonNull = jsonNull;
    this.settings = settings;
    this.text = new TextBuilder(machine.memory);
  }

  encode(value: LuaValue): string {
    this.value(value);
    return this.text.finish();
  }

  private value(value: LuaValue): void {
    const { text } = this;
    const start = text.length;
    if (value === undefined || value === this.jsonNull) text.add('null');
    else if (typeof value === 'boolean') text.add(String(value));
    else if (typeof value === 'number') text.add(this.number(value));
    else if (typeof value === 'string') this.string(value);
    else if (value instanceof LuaTable) this.table(value);
    else throw this.error(typeOf(value), 'type not supported');
    this.machine.allocateString(text.length - start);
  }

  private number(value: number): string {
    const { encodesInvalidNumbers, precision } = this.settings;
    if (!Number.isFinite(value)) {
      if (encodesInvalidNumbers === 'null') return 'null';
      if (!encodesInvalidNumbers) throw this.error('number', 'must not be NaN or Inf');
      return Number.isNaN(value) ? 'nan' : numberToString(value);
    }
    if (!Number.isSafeInteger(value)) this.machine.step(FRACTION_STEPS);
    return precision === PRECISION_MAX ? numberToString(value) : general(value, precision);
  }

  private string(value: string): void {
    const { machine, text } = this;
    machine.allocateString(value.length);
    machine.step(value.length);
    text.add('"');
    text.addConverted(value, escaped);
    text.add('"');
  }

  private table(table: LuaTable): void {
    if (++this.nesting > Math.min(this.settings.encodeDepthMax, JSON_NESTING_MAX)) {
      if (this.nesting <= this.settings.encodeDepthMax)
        this.machine.reachedNesting('the JSON', JSON_NESTING_MAX);
      const what = this.settings.edition === 1 ? 'depth' : 'nesting';
      throw this.machine.error(`Cannot serialise, excessive ${what} (${this.nesting})`);
    }
    const length = this.listLength(table);
    const { text } = this;
    text.add(length > 0 ? '[' : '{');
    if (length > 0) {
      this.machine.step(length);
      for (let i = 1; i <= length; i++) {
        if (i > 1) text.add(',');
        this.value(table.get(i));
      }
    } else {
      const start = text.length;
      for (const [key, value] of entriesOf(table, this.machine)) {
        if (text.length > start) text.add(',');
        this.key(key);
        text.add(':');
        this.value(value);
      }
    }
    text.add(length > 0 ? ']' : '}');
    this.nesting--;
  }

  /** The length of a table as a JSON array: its largest key if all keys are positive whole numbers, else
   *  0. */
  private listLength(table: LuaTable): number {
    let [largest, count] = [0, 0];
    for (const [key] of entriesOf(table, this.machine)) {
      if (typeof key !== 'number' || key < 1 || !Number.isInteger(key)) return 0;
      largest = Math.max(largest, key);
      count++;
    }
    const { convertsSparse, sparseMin, sparseRatio } = this.settings;
    const isSparse = sparseRatio > 0 && largest > count * sparseRatio && largest > sparseMin;
    if (!isSparse) return largest;
    if (convertsSparse) return 0;
    throw this.error('table', 'excessively sparse array');
  }

  private key(key: LuaValue): void {
    if (typeof key === 'number') this.text.add(`"${this.number(key)}"`);
    else if (typeof key === 'string') this.string(key);
    else throw this.error(typeOf(key), 'table key must be a number or string');
  }

  private error(type: string, reason: string): LuaError {
    return this.machine.error(`Cannot serialise ${type}: ${reason}`);
  }
}
