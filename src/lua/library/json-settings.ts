import type { Edition } from '../edition.ts';
import type { LuaValues } from '../runtime/values.ts';
import type { Native, NativeCall } from './native-call.ts';

/** The settings of `cjson`, which functions such as `cjson.encode_max_depth` change. */
export interface JsonSettings {
  /** In edition 1, scripts can't change the settings, and numbers and error texts differ. */
  readonly edition: Edition;
  /** Whether a sparse list (one with many gaps) is encoded as an object. Otherwise it is an error. */
  convertsSparse: boolean;
  /** A list counts as sparse if its largest index exceeds both `sparseMin` and this multiple of its
   *  number of items. */
  sparseRatio: number;
  sparseMin: number;
  encodeDepthMax: number;
  decodeDepthMax: number;
  /** The significant digits of an encoded number. */
  precision: number;
  keepsBuffer: boolean;
  encodesInvalidNumbers: boolean | 'null';
  decodesInvalidNumbers: boolean;
}

export const newJsonSettings = (edition: Edition = 2): JsonSettings => ({
  edition,
  convertsSparse: false,
  sparseRatio: 2,
  sparseMin: 10,
  encodeDepthMax: 1000,
  decodeDepthMax: 1000,
  precision: PRECISION_MAX,
  keepsBuffer: true,
  encodesInvalidNumbers: false,
  decodesInvalidNumbers: true,
});

export const PRECISION_MAX = 14;
const INT_MAX = 2 ** 31 - 1;

/**
 * Creates the functions of `cjson` that read and change its settings.
 * @param settingsOf returns the settings of the run, or those of an object from `cjson.new`
 */
export function jsonSettingFunctions(
  settingsOf: (call: NativeCall) => JsonSettings,
): Readonly<Record<string, Native>> {
  /** Creates a `cjson` function that takes up to `count` arguments, changes settings, and returns their
   *  new values. */
  const setting =
    (count: number, change: (settings: JsonSettings, call: NativeCall) => LuaValues): Native =>
    (call) => {
      if (call.args.length > count) throw call.badArgument(count + 1, 'found too many arguments');
      return change(settingsOf(call), call);
    };
  return {
    encode_sparse_array: setting(3, (settings, call) => {
      settings.convertsSparse = choice(call, settings.convertsSparse);
      settings.sparseRatio = limited(call, 2, settings.sparseRatio, 0, INT_MAX);
      settings.sparseMin = limited(call, 3, settings.sparseMin, 0, INT_MAX);
      return [settings.convertsSparse, settings.sparseRatio, settings.sparseMin];
    }),
    encode_max_depth: setting(1, (settings, call) => {
      settings.encodeDepthMax = limited(call, 1, settings.encodeDepthMax, 1, INT_MAX);
      return [settings.encodeDepthMax];
    }),
    decode_max_depth: setting(1, (settings, call) => {
      settings.decodeDepthMax = limited(call, 1, settings.decodeDepthMax, 1, INT_MAX);
      return [settings.decodeDepthMax];
    }),
    encode_number_precision: setting(1, (settings, call) => {
      settings.precision = limited(call, 1, settings.precision, 1, PRECISION_MAX);
      return [settings.precision];
    }),
    // Scripts may set this option, but it has no effect, because the encoder has no reusable buffer.
    encode_keep_buffer: setting(1, (settings, call) => {
      settings.keepsBuffer = choice(call, settings.keepsBuffer);
      return [settings.keepsBuffer];
    }),
    encode_invalid_numbers: setting(1, (settings, call) => {
      const { encodesInvalidNumbers: before } = settings;
      settings.encodesInvalidNumbers = call.args[0] === 'null' ? 'null' : choice(call, before);
      return [settings.encodesInvalidNumbers];
    }),
    decode_invalid_numbers: setting(1, (settings, call) => {
      settings.decodesInvalidNumbers = choice(call, settings.decodesInvalidNumbers);
      return [settings.decodesInvalidNumbers];
    }),
  };
}

/** Reads an on/off setting from the first argument: a boolean, "on" or "off". Nil keeps the current
 *  value. */
function choice<T>(call: NativeCall, before: T): T | boolean {
  const [value] = call.args;
  if (value === undefined) return before;
  if (typeof value === 'boolean') return value;
  const text = call.string(1);
  if (text === 'on' || text === 'off') return text === 'on';
  throw call.badArgument(1, `invalid option '${text}'`);
}

/** Reads an integer from `min` to `max`; nil keeps `before`. As in lua-cjson, the range error always
 *  names the first argument. */
function limited(
  call: NativeCall,
  position: number,
  before: number,
  min: number,
  max: number,
): number {
  if (!call.has(position)) return before;
  const value = call.integer(position);
  if (value >= min && value <= max) return value;
  throw call.badArgument(1, `expected integer between ${min} and ${max}`);
}
