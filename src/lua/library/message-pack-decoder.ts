import { MESSAGE_PACK_NESTING_MAX, TABLE_BYTES } from '../limits.ts';
import { floatFrom, integerOf } from '../numbers/number-bytes.ts';
import type { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';

/** Decodes MessagePack values one after another, like Redis's `cmsgpack.unpack`. */
export class MessagePackDecoder {
  /** The offset in the input at which the next value starts. */
  at: number;
  private readonly machine: Machine;
  private readonly text: string;
  private nesting = 0;

  constructor(machine: Machine, text: string, at: number) {
    this.machine = machine;
    this.text = text;
    this.at = at;
  }

  get isAtEnd(): boolean {
    return this.at === this.text.length;
  }

  decode(): LuaValue {
    this.machine.step(1);
    const form = this.text.charCodeAt(this.skip(1));
    if (form < 0x80) return form;
    if (form < 0x90) return this.table(form & 0xf, true);
    if (form < 0xa0) return this.table(form & 0xf, false);
    if (form < 0xc0) return this.string(form & 0x1f);
    if (form >= 0xe0) return form - 0x100;
    return this.longForm(form);
  }

  private longForm(form: number): LuaValue {
    switch (form) {
      case 0xc0:
        return undefined;
      case 0xc2:
      case 0xc3:
        return form === 0xc3;
      case 0xca:
      case 0xcb:
        return floatFrom(this.take(form === 0xca ? 4 : 8));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.integer(2 ** (form - 0xcc), false);
      case 0xcf: // Lua 5.1 has no unsigned numbers of 64 bits.
        return this.integer(8, true);
      case 0xd0:
      case 0xd1:
      case 0xd2:
      case 0xd3:
        return this.integer(2 ** (form - 0xd0), true);
      case 0xd9:
        return this.string(this.integer(1, false));
      case 0xda:
      case 0xdb:
        return this.string(this.length(form));
      case 0xdc:
      case 0xdd:
        return this.table(this.length(form), false);
      case 0xde:
      case 0xdf:
        return this.table(this.length(form), true);
      default:
        throw this.machine.error('Bad data format in input.');
    }
  }

  /** Reads the length after a type byte (`form`): 2 bytes if the type is even, 4 if it is odd. */
  private length(form: number): number {
    return this.integer(form % 2 === 0 ? 2 : 4, false);
  }

  private integer(size: number, isSigned: boolean): number {
    if (isSigned) return integerOf(this.take(size), true);
    let value = 0;
    for (let at = this.skip(size); at < this.at; at++)
      value = 256 * value + this.text.charCodeAt(at);
    return value;
  }

  private string(length: number): string {
    const text = this.take(length);
    this.machine.allocateString(length);
    return this.machine.memory.own(text);
  }

  private table(length: number, isMap: boolean): LuaTable {
    if (++this.nesting > MESSAGE_PACK_NESTING_MAX) {
      this.machine.reachedNesting('the MessagePack', MESSAGE_PACK_NESTING_MAX);
      throw this.machine.error(`Found more than ${MESSAGE_PACK_NESTING_MAX} nested tables.`);
    }
    this.machine.allocate(TABLE_BYTES);
    const table = this.machine.newTable();
    for (let i = 1; i <= length; i++) {
      const key = isMap ? this.decode() : i;
      const value = this.decode();
      if (key === undefined || Number.isNaN(key)) throw this.invalidKey(key);
      this.machine.set(table, key, value);
    }
    this.nesting--;
    return table;
  }

  private invalidKey(key: LuaValue): LuaError {
    return this.machine.error(`table index is ${key === undefined ? 'nil' : 'NaN'}`, 0);
  }

  private take(length: number): string {
    return this.text.slice(this.skip(length), this.at);
  }

  /** Passes over some bytes. @returns where they start */
  private skip(length: number): number {
    const { at } = this;
    if (at + length > this.text.length) throw this.machine.error('Missing bytes in input.');
    this.at += length;
    return at;
  }
}
