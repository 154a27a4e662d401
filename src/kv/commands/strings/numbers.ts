import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import {
  addDecimals,
  formatDecimal,
  NUMBER_TEXT_MAX,
  parseDecimal,
} from '../../../base/numbers/decimal.ts';
import { addInt64, formatInt64, negateInt64, parseInt64 } from '../../../base/numbers/int64.ts';
import { bulk, error, integer } from '../../../base/replies/reply.ts';
import { READ_WRITE } from '../../access/user.ts';
import { keyError } from '../checks.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { decrementOverflow, notAFloat, notAnInteger } from '../errors.ts';
import { TOO_LONG } from './values.ts';

/** Commands that add to a number. */

export const OVERFLOW = error('ERR increment or decrement would overflow');

// The cost of adding decimals (kv/work.ts).
const DECIMAL_UNITS = 1;
const DIGITS_PER_UNIT = 50;

export const NOT_FINITE = error('ERR increment would produce NaN or Infinity');

export const incrby = defineCommand({
  name: 'incrby',
  syntax: 'INCRBY key increment',
  summary: 'Adds to the integer value of a key. A missing key counts as 0.',
  examples: ['incrby stock 12', 'incrby stock -5'],
  exits: [],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  featureLevel: 1,
  opcode: 5,
  encoding: fields({ delta: 'i64', key: 'rest' }),
  events: { set: 'incrby', del: 'del' },
  parse(args, limits) {
    const key = args[1]!;
    const delta = parseInt64(byteString(args[2]!));
    if (delta === null) return notAnInteger;
    return keyError(key, limits) ?? { kind: 'incrby', key, delta };
  },
  apply(state, { key, delta }) {
    const value = state.keyspace.value(key, NUMBER_TEXT_MAX);
    const before = value === undefined ? 0 : parseInt64(value);
    if (before === null) return notAnInteger;
    const after = addInt64(before, delta);
    if (after === null) return OVERFLOW;
    state.setKeepingTtl(key, bytesOf(formatInt64(after)));
    return integer(after);
  },
});

export const incr = defineAlias(incrby, {
  name: 'incr',
  syntax: 'INCR key',
  summary: 'Adds 1 to the integer value of a key. A missing key counts as 0.',
  examples: ['incr visits'],
  parse(args, limits) {
    const key = args[1]!;
    return keyError(key, limits) ?? { kind: 'incrby', key, delta: 1 };
  },
});

export const decr = defineAlias(incrby, {
  name: 'decr',
  syntax: 'DECR key',
  summary: 'Subtracts 1 from the integer value of a key. A missing key counts as 0.',
  examples: ['decr stock'],
  parse(args, limits) {
    const key = args[1]!;
    return keyError(key, limits) ?? { kind: 'incrby', key, delta: -1 };
  },
});

export const decrby = defineAlias(incrby, {
  name: 'decrby',
  syntax: 'DECRBY key decrement',
  summary: 'Subtracts from the integer value of a key. A missing key counts as 0.',
  examples: ['decrby stock 5'],
  parse(args, limits) {
    const key = args[1]!;
    const decrement = parseInt64(byteString(args[2]!));
    if (decrement === null) return notAnInteger;
    const delta = negateInt64(decrement);
    if (delta === null) return decrementOverflow;
    return keyError(key, limits) ?? { kind: 'incrby', key, delta };
  },
});

export const incrbyfloat = defineCommand({
  name: 'incrbyfloat',
  syntax: 'INCRBYFLOAT key increment',
  summary: 'Adds to the decimal value of a key. A missing key counts as 0.',
  examples: ['incrbyfloat balance 0.25', 'incrbyfloat balance -10.5'],
  exits: [],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  remark:
    'The sum is exact: 1000.1 plus 0.2 is 1000.3, where Redis returns 1000.29999999999999999. As ' +
    'in Redis, results are rounded to 17 decimal places. Hexadecimal floats and numbers of 1e4932 ' +
    'or more are errors.',
  featureLevel: 1,
  opcode: 22,
  encoding: fields({ valueBytesMax: 'u32', key: 'bytes', increment: 'rest' }),
  events: { set: 'incrbyfloat', del: 'del' },
  parse(args, limits) {
    const [, key, increment] = args as [Uint8Array, Uint8Array, Uint8Array];
    if (parseDecimal(byteString(increment)) === null) return notAFloat;
    const { valueBytesMax } = limits;
    return keyError(key, limits) ?? { kind: 'incrbyfloat', valueBytesMax, key, increment };
  },
  apply(state, command) {
    const before = parseDecimal(state.keyspace.value(command.key, NUMBER_TEXT_MAX) ?? '0');
    const increment = parseDecimal(byteString(command.increment));
    if (before === null || increment === null) return notAFloat;
    if (before === 'infinite' || increment === 'infinite') return NOT_FINITE;
    const sum = addDecimals(before, increment);
    if (sum === null) return NOT_FINITE;
    const text = formatDecimal(sum);
    state.spend(DECIMAL_UNITS + text.length / DIGITS_PER_UNIT);
    if (text.length > command.valueBytesMax) return TOO_LONG;
    state.setKeepingTtl(command.key, bytesOf(text));
    return bulk(text);
  },
});
