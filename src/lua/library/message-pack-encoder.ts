import { floatBytes, integerBytes } from '../numbers/number-bytes.ts';
import type { Machine } from '../runtime/machine.ts';
import { entriesOf, LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';
import { TextBuilder } from '../text/text-builder.ts';

/** A table that is nested more deeply than this is encoded as nil, as in Redis. */
const NESTING_MAX = 16;

/** The MessagePack type bytes of integers that are stored in 1, 2, 4 or 8 further bytes. */
const UNSIGNED = [0xcc, 0xcd, 0xce, 0xcf];
const SIGNED = [0xd0, 0xd1, 0xd2, 0xd3];

/** How MessagePack encodes the length of a type. A length up to `shortMax` is part of the type byte. A
 *  longer one follows one of the type bytes in `long`, as a number of 1, 2 or 4 bytes. */
interface LengthForm {
  readonly short: number;
  readonly shortMax: number;
  readonly long: readonly [number | null, number, number];
}

const STRING: LengthForm = { short: 0xa0, shortMax: 31, long: [0xd9, 0xda, 0xdb] };
const ARRAY: LengthForm = { short: 0x90, shortMax: 15, long: [null, 0xdc, 0xdd] };
const MAP: LengthForm = { short: 0x80, shortMax: 15, long: [null, 0xde, 0xdf] };

const byte = (code: number): string => String.fromCharCode(code);

function lengthBytes({ short, shortMax, long }: LengthForm, length: number): string {
  if (length <= shortMax) return byte(short | length);
  const index = long.findIndex((first, i) => first !== null && length < 2 ** (8 * 2 ** i));
  return byte(long[index]!) + integerBytes(length, 2 ** index);
}

/** Encodes Lua values as MessagePack, like Redis's `cmsgpack.pack`. The keys of a map keep the order that
 *  they have in the table. */
export class MessagePackEncoder {
  /** The output so far. */
  readonly text: TextBuilder;
  private readonly machine: Machine;

  constructor(machine: Machine) {
    this.machine = machine;
    this.text = new TextBuilder(machine.memory);
  }

  encode(value: LuaValue, nesting = 0): void {
    const { machine, text } = this;
    machine.step(1);
    if (typeof value === 'string') {
      machine.allocateString(value.length);
      text.add(lengthBytes(STRING, value.length));
      text.add(value);
    } else if (typeof value === 'number') text.add(numberBytes(value));
    else if (typeof value === 'boolean') text.add(value ? '\xc3' : '\xc2');
    else if (!(value instanceof LuaTable) || nesting === NESTING_MAX) text.add('\xc0');
    else this.table(value, nesting + 1);
  }

  /** Encodes a table: as an array if its keys are 1, 2, 3 and so on, and otherwise as a map. */
  private table(table: LuaTable, nesting: number): void {
    let count = 0;
    let isArray = true;
    for (const [key] of entriesOf(table, this.machine)) if (key !== ++count) isArray = false;
    this.text.add(lengthBytes(isArray ? ARRAY : MAP, count));
    // The first pass over the table has already counted the steps for its keys.
    table.forEach((key, value) => {
      if (!isArray) this.encode(key, nesting);
      this.encode(value, nesting);
    });
  }
}

function numberBytes(value: number): string {
  const isInteger = Number.isInteger(value) && value >= -(2 ** 63) && value < 2 ** 63;
  if (!isInteger) {
    const size = Math.fround(value) === value ? 4 : 8;
    return (size === 4 ? '\xca' : '\xcb') + floatBytes(value, size);
  }
  if (value >= -32 && value <= 127) return byte(value & 0xff);
  const form = [1, 2, 4].findIndex((size) =>
    value < 0 ? value >= -(2 ** (size * 8 - 1)) : value < 2 ** (size * 8),
  );
  const index = form < 0 ? 3 : form;
  return byte((value < 0 ? SIGNED : UNSIGNED)[index]!) + integerBytes(value, 2 ** index);
}
