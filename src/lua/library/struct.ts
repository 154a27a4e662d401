import { STRUCT_INTEGER_BYTES_MAX, VALUES_MAX } from '../limits.ts';
import { floatBytes, floatFrom, integerBytes, integerOf } from '../numbers/number-bytes.ts';
import { toNumber } from '../runtime/operations.ts';
import type { LuaValue, LuaValues } from '../runtime/values.ts';
import { TextBuilder } from '../text/text-builder.ts';
import { library, type NativeCall } from './native-call.ts';

const INT32_MAX = 2 ** 31 - 1;
/** The alignment that `!` sets if no number follows it. */
const DEFAULT_ALIGNMENT = 8;
const INTEGERS = 'bBhHlLTiI';
/** The size in bytes of each format letter whose size is fixed. */
const SIZES: Readonly<Record<string, number>> = {
  ...{ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8 },
  ...{ f: 4, d: 8, x: 1, s: 0 },
};

/** One letter of a format, with the number after it. */
interface Field {
  readonly letter: string;
  /** The size of the field in bytes; 0 if it depends on the value. */
  readonly size: number;
  /** How many zero bytes come before the field to align it. */
  readonly padding: number;
  readonly isBigEndian: boolean;
}

/** Reads a format of `struct`, such as ">I2c0". */
class Format {
  private readonly call: NativeCall;
  private readonly text: string;
  private at = 0;
  private isBigEndian = false;
  private alignment = 1;

  constructor(call: NativeCall) {
    this.call = call;
    const text = call.string(1);
    call.machine.read(text);
    // As in C, a zero byte ends the format.
    this.text = text.split('\0', 1)[0]!;
  }

  /**
   * Reads the next field of the format, after any letters that only change settings.
   * @param offset where the field starts, without its padding
   */
  next(offset: number): Field | undefined {
    while (this.at < this.text.length) {
      this.call.machine.step(1);
      const letter = this.text[this.at++]!;
      const size = this.sizeOf(letter);
      if (size === undefined) this.set(letter);
      else {
        const padding = this.paddingOf(letter, size, offset);
        return { letter, size, padding, isBigEndian: this.isBigEndian };
      }
    }
    return undefined;
  }

  private sizeOf(letter: string): number | undefined {
    if (letter === 'c') return this.number(1);
    if (letter !== 'i' && letter !== 'I') return SIZES[letter];
    const size = this.number(4);
    if (size <= STRUCT_INTEGER_BYTES_MAX) return size;
    const limit = `larger than limit of ${STRUCT_INTEGER_BYTES_MAX}`;
    throw this.call.machine.error(`integral size ${size} is ${limit}`);
  }

  private set(letter: string): void {
    if (letter === ' ') return;
    if (letter === '>' || letter === '<') this.isBigEndian = letter === '>';
    else if (letter === '!') {
      const alignment = this.number(DEFAULT_ALIGNMENT);
      if (alignment === 0 || (alignment & (alignment - 1)) !== 0) {
        throw this.call.machine.error(`alignment ${alignment} is not a power of 2`);
      }
      this.alignment = alignment;
    } else throw this.call.badArgument(1, `invalid format option '${letter}'`);
  }

  private number(missing: number): number {
    const digits = /^\d*/.exec(this.text.slice(this.at, this.at + 11))![0];
    if (digits === '') return missing;
    if (Number(digits) > INT32_MAX) throw this.call.machine.error('integral size overflow');
    this.at += digits.length;
    return Number(digits);
  }

  private paddingOf(letter: string, size: number, offset: number): number {
    if (size === 0 || letter === 'c') return 0;
    const unit = Math.min(size, this.alignment);
    return (unit - (offset & (unit - 1))) & (unit - 1);
  }
}

/** Puts the bytes of an integer or float in the field's byte order: little-endian unless the format says
 *  otherwise. */
const ordered = (text: string, { isBigEndian }: Field): string =>
  isBigEndian ? text : [...text].reverse().join('');

/** Converts a number to a 64-bit integer as C does on x86, also if it is out of range. */
function word(value: number): number {
  if (value >= 2 ** 64) return 0;
  return value >= -(2 ** 63) ? Math.trunc(value) : -(2 ** 63);
}

function packed(call: NativeCall, field: Field, position: number): string {
  const { letter, size } = field;
  if (letter === 'f') return ordered(floatBytes(call.number(position), 4), field);
  if (letter === 'd') return ordered(floatBytes(call.number(position), 8), field);
  if (INTEGERS.includes(letter)) {
    return ordered(integerBytes(word(call.number(position)), size), field);
  }
  const text = call.string(position);
  if (text.length < size) throw call.badArgument(position + 1, 'string too short');
  call.machine.allocateString(text.length);
  if (letter === 's') return `${text}\0`;
  return size === 0 ? text : text.slice(0, size);
}

function pack(call: NativeCall): LuaValues {
  const format = new Format(call);
  const text = new TextBuilder(call.machine.memory);
  let position = 2;
  for (let field = format.next(0); field !== undefined; field = format.next(text.length)) {
    text.add('\0'.repeat(field.padding));
    text.add(field.letter === 'x' ? '\0' : packed(call, field, position++));
  }
  call.machine.allocateString(text.length);
  return [text.finish()];
}

/** `struct.unpack` returns the values, and then the position after the last one. */
function unpack(call: NativeCall): LuaValues {
  const format = new Format(call);
  const data = call.string(2);
  const { memory } = call.machine;
  let at = call.optionalInteger(3, 1) - 1;
  if (at < 0) throw call.badArgument(3, 'offset must be 1 or greater');
  const values: LuaValue[] = [];
  const take = (size: number): string => {
    if (!(at + size <= data.length)) throw call.badArgument(2, 'data string too short');
    at += size;
    call.machine.allocateString(size);
    return data.slice(at - size, at);
  };
  for (let field = format.next(at); field !== undefined; field = format.next(at)) {
    const { letter, size } = field;
    if (values.length === VALUES_MAX) {
      throw call.machine.error('stack overflow (too many results)');
    }
    take(field.padding);
    if (letter === 'c')
      values.push(memory.own(take(size === 0 ? previousSize(call, values) : size)));
    else if (letter === 's') {
      const end = data.indexOf('\0', at);
      if (end < 0) {
        call.machine.read(data);
        throw call.machine.error('unfinished string in data');
      }
      values.push(memory.own(take(end - at)));
      at++;
    } else {
      const text = ordered(take(size), field);
      if (letter === 'f' || letter === 'd') values.push(floatFrom(text));
      else if (letter !== 'x') values.push(integerOf(text, letter === letter.toLowerCase()));
    }
  }
  return [...values, at + 1];
}

/** The length of a `c0` field, which is given by the number that was unpacked just before it. */
function previousSize(call: NativeCall, values: LuaValue[]): number {
  const size = toNumber(call.machine, values.pop());
  if (size === undefined) throw call.machine.error("format 'c0' needs a previous size");
  if (size < 0) throw call.badArgument(2, 'data string too short');
  return Math.trunc(size);
}

function sizeOf(call: NativeCall): LuaValues {
  const format = new Format(call);
  let at = 0;
  for (let field = format.next(0); field !== undefined; field = format.next(at)) {
    const { letter, size, padding } = field;
    if (letter === 's') throw call.badArgument(1, "option 's' has no fixed size");
    if (letter === 'c' && size === 0) throw call.badArgument(1, "option 'c0' has no fixed size");
    at += padding + size;
  }
  return [at];
}

/** Redis's `struct` library, which packs values into the bytes of C structures. */
export const structLibrary = library({ pack, unpack, size: sizeOf });
