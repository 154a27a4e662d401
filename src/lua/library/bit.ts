import { library, type Native, type NativeCall } from './native-call.ts';

/** Reads an argument modulo 2^32, as a signed 32-bit integer. */
const word = (call: NativeCall, position: number): number => call.number(position) | 0;

const fold =
  (combine: (a: number, b: number) => number): Native =>
  (call) => {
    let result = word(call, 1);
    for (let i = 2; i <= call.args.length; i++) result = combine(result, word(call, i));
    return [result];
  };

const shift =
  (compute: (value: number, by: number) => number): Native =>
  (call) => [compute(word(call, 1), word(call, 2) & 31) | 0];

const HEX_DIGITS = 8;

export const bitLibrary = library({
  arshift: shift((value, by) => value >> by),
  band: fold((a, b) => a & b),
  bnot: (call) => [~word(call, 1)],
  bor: fold((a, b) => a | b),
  bswap: (call) => {
    const value = word(call, 1);
    const [low, high] = [value & 0xff00, (value >>> 8) & 0xff00];
    return [(value << 24) | (low << 8) | high | (value >>> 24)];
  },
  bxor: fold((a, b) => a ^ b),
  lshift: shift((value, by) => value << by),
  rol: shift((value, by) => (value << by) | (value >>> (32 - by))),
  ror: shift((value, by) => (value >>> by) | (value << (32 - by))),
  rshift: shift((value, by) => value >>> by),
  tobit: (call) => [word(call, 1)],
  tohex: (call) => {
    const digits = call.has(2) ? word(call, 2) : HEX_DIGITS;
    const count = Math.min(Math.abs(digits), HEX_DIGITS);
    const text = (word(call, 1) >>> 0).toString(16).padStart(HEX_DIGITS, '0');
    const part = text.slice(HEX_DIGITS - count);
    return [digits < 0 ? part.toUpperCase() : part];
  },
});
