import { MalformedInput, type Reading } from './byte-input.ts';
import type { RdbReader } from './rdb-reader.ts';

/** Reads past values that DKVS has no type for. */

const MODULE_NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const MODULE_NAME_LENGTH = 9;
const MODULE_VERSION_BITS = 10;

/** The opcodes that give the type of the next part in the value of a Redis module. */
const ModulePart = { End: 0, Signed: 1, Unsigned: 2, Float: 3, Double: 4, Text: 5 } as const;

/** The name of a module's type, such as `ReJSON-RL`. */
export function* moduleName(reader: RdbReader): Reading<string> {
  let rest = BigInt(yield* reader.wideLength()) >> BigInt(MODULE_VERSION_BITS);
  let name = '';
  for (let i = 0; i < MODULE_NAME_LENGTH; i++) {
    name = MODULE_NAME_LETTERS[Number(rest % 64n)]! + name;
    rest /= 64n;
  }
  return name;
}

export function* skipModuleParts(reader: RdbReader): Reading<void> {
  for (;;) {
    const part = yield* reader.length();
    if (part === ModulePart.End) return;
    if (part === ModulePart.Signed || part === ModulePart.Unsigned) yield* reader.wideLength();
    else if (part === ModulePart.Float) yield* reader.input.skip(4);
    else if (part === ModulePart.Double) yield* reader.input.skip(8);
    else if (part === ModulePart.Text) yield* reader.skipText();
    else throw new MalformedInput('the value of a module is corrupt');
  }
}

/** The opcode of the metadata that Redis modules have attached to a key. It precedes the key's value. */
export const KEY_METADATA = 243;

export function* skipKeyMetadata(reader: RdbReader): Reading<void> {
  for (let left = yield* reader.length(); left > 0; left--) {
    yield* reader.input.skip(4);
    yield* skipModuleParts(reader);
  }
}

/** The types of the elements of an array. */
const ArrayElement = { Text: 0, Integer: 1, Double: 2, ShortText: 3 } as const;

export function* skipArray(reader: RdbReader): Reading<void> {
  const count = yield* reader.length();
  const hasNextIndex = (yield* reader.length()) === 1;
  if (hasNextIndex) yield* reader.wideLength();
  for (let left = count; left > 0; left--) {
    yield* reader.wideLength();
    const type = yield* reader.length();
    if (type === ArrayElement.Text || type === ArrayElement.ShortText) yield* reader.skipText();
    else if (type === ArrayElement.Integer || type === ArrayElement.Double)
      yield* reader.input.skip(8);
    else throw new MalformedInput('an array is corrupt');
  }
}
