import { VALUES_MAX } from '../limits.ts';
import type { LuaValue, LuaValues } from '../runtime/values.ts';
import { MessagePackDecoder } from './message-pack-decoder.ts';
import { MessagePackEncoder } from './message-pack-encoder.ts';
import { library, type NativeCall } from './native-call.ts';

/** Reads up to `limit` values. */
function unpack(call: NativeCall, limit: number, offset: number): [MessagePackDecoder, LuaValue[]] {
  const { machine } = call;
  const text = call.string(1);
  if (offset < 0 || limit < 0) {
    const what = `offset of ${offset} and limit of ${text.length}`;
    throw machine.error(`Invalid request to unpack with ${what}.`);
  }
  if (offset > text.length) {
    throw machine.error(`Start offset ${offset} greater than input length ${text.length}.`);
  }
  const decoder = new MessagePackDecoder(machine, text, offset);
  const values: LuaValue[] = [];
  while (!decoder.isAtEnd && values.length < limit) {
    if (values.length === VALUES_MAX) {
      const advice = 'use unpack_one or unpack_limit instead.';
      throw machine.error(`stack overflow (too many return values at once; ${advice})`);
    }
    values.push(decoder.decode());
  }
  return [decoder, values];
}

const unpackAll = (call: NativeCall): LuaValues => unpack(call, Number.POSITIVE_INFINITY, 0)[1];

/** Returns the offset of the next value, or -1 at the end of the input, and then the values. */
function unpackSome(call: NativeCall, limit: number, offset: number): LuaValues {
  if (limit === 0 && offset === 0) return unpackAll(call);
  const [decoder, values] = unpack(call, limit, offset);
  return [decoder.isAtEnd ? -1 : decoder.at, ...values];
}

/** Redis's `cmsgpack` library, which encodes and decodes MessagePack. */
export const messagePackLibrary = library(
  {
    pack: (call) => {
      const { args, machine } = call;
      if (args.length === 0) throw call.badArgument(0, 'MessagePack pack needs input.');
      const encoder = new MessagePackEncoder(machine);
      for (const value of args) encoder.encode(value);
      machine.allocateString(encoder.text.length);
      return [encoder.text.finish()];
    },
    unpack: unpackAll,
    unpack_limit: (call) => unpackSome(call, call.int32(2), call.has(3) ? call.int32(3) : 0),
    unpack_one: (call) => unpackSome(call, 1, call.has(2) ? call.int32(2) : 0),
  },
  { _NAME: 'cmsgpack', _VERSION: 'lua-cmsgpack 0.4.0' },
);
