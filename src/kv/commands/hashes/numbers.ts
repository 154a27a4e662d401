import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { addDecimals, formatDecimal, parseDecimal } from '../../../base/numbers/decimal.ts';
import { addInt64, formatInt64, parseInt64 } from '../../../base/numbers/int64.ts';
import { bulk, error, integer } from '../../../base/replies/reply.ts';
import { READ_WRITE } from '../../access/user.ts';
import { elementsError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAFloat, notAnInteger } from '../errors.ts';
import { NOT_FINITE, OVERFLOW } from '../strings/numbers.ts';
import { TOO_LONG } from '../strings/values.ts';
import { fieldOf, openHash, store, WRITE_UNITS, writing } from './hash-command.ts';

/** Commands that add to the number in a field. */

const NOT_AN_INTEGER = error('ERR hash value is not an integer');
const NOT_A_FLOAT = error('ERR hash value is not a float');
const INFINITE = error('ERR value is NaN or Infinity');

export const hincrby = defineCommand({
  ...writing,
  name: 'hincrby',
  syntax: 'HINCRBY key field increment',
  summary: 'Adds to the integer value of a field. A missing field counts as 0.',
  examples: ['hincrby user:7 visits 1'],
  exits: [],
  access: READ_WRITE,
  opcode: 151,
  encoding: fields({ delta: 'i64', key: 'bytes', field: 'rest' }),
  events: { set: 'hincrby', del: 'del' },
  parse(args, limits) {
    const [, key, field, increment] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const delta = parseInt64(byteString(increment));
    if (delta === null) return notAnInteger;
    return elementsError(args, limits) ?? { kind: 'hincrby', delta, key, field };
  },
  apply(state, { key, field, delta }) {
    const hash = openHash(state, key);
    const { value = '0', expiresAtMs } = fieldOf(state, hash, field) ?? {};
    const before = parseInt64(value);
    if (before === null) return NOT_AN_INTEGER;
    const after = addInt64(before, delta);
    if (after === null) return OVERFLOW;
    hash.set(field, bytesOf(formatInt64(after)), expiresAtMs);
    store(state, key, hash);
    return integer(after);
  },
});

export const hincrbyfloat = defineCommand({
  ...writing,
  name: 'hincrbyfloat',
  syntax: 'HINCRBYFLOAT key field increment',
  summary: 'Adds to the decimal value of a field. A missing field counts as 0.',
  examples: ['hincrbyfloat user:7 balance 0.25'],
  exits: [],
  access: READ_WRITE,
  remark: 'As exact as INCRBYFLOAT.',
  opcode: 152,
  encoding: fields({ valueBytesMax: 'u32', key: 'bytes', field: 'bytes', increment: 'rest' }),
  events: { set: 'hincrbyfloat', del: 'del' },
  parse(args, limits) {
    const [, key, field, increment] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const decimal = parseDecimal(byteString(increment));
    if (decimal === null) return notAFloat;
    if (decimal === 'infinite') return INFINITE;
    const { valueBytesMax } = limits;
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'hincrbyfloat', valueBytesMax, key, field, increment };
  },
  apply(state, { key, field, increment, valueBytesMax }) {
    const hash = openHash(state, key);
    const { value = '0', expiresAtMs } = fieldOf(state, hash, field) ?? {};
    const before = parseDecimal(value);
    const added = parseDecimal(byteString(increment));
    if (before === null || added === null) return NOT_A_FLOAT;
    if (before === 'infinite' || added === 'infinite') return NOT_FINITE;
    const sum = addDecimals(before, added);
    if (sum === null) return NOT_FINITE;
    const text = formatDecimal(sum);
    state.spend(WRITE_UNITS + text.length / 50);
    if (text.length > valueBytesMax) return TOO_LONG;
    hash.set(field, bytesOf(text), expiresAtMs);
    store(state, key, hash);
    return bulk(text);
  },
});
