import type { Size } from '../inputs.ts';
import { adding, differing, type Family, times } from './case.ts';

const SMALL: Size = { name: 'small', elements: 10, bytes: 24 };
const YEAR_2100 = 4_102_444_800;

const strings: Family = {
  sizes: [
    SMALL,
    { name: 'medium', elements: 10, bytes: 10_000 },
    { name: 'large', elements: 10, bytes: 1_000_000 },
    { name: 'largest', elements: 10, bytes: 4_000_000 },
  ],
  fill: ({ value, other }) => [
    ['SET', 'a', value],
    ['SET', 'b', other],
  ],
  cases: [
    ...['GET a', 'SET a {value}', 'SET a {value} EX 1000', 'SET a {value} GET', 'SET a x NX'],
    ...['SET a x IFEQ no', 'SET a {value} IFEQ {value}', 'SET a x IFDEQ 0123456789abcdef'],
    ...['SETNX a x', 'GETSET a {value}', 'SET c {value}; GETDEL c', 'GETEX a EX 1000'],
    ...['SETEX a 1000 {value}', 'PSETEX a 1000000 {value}', 'MGET a b', 'DELEX a IFEQ no'],
    ...['SET c {value}; DELEX c IFEQ {value}', 'DIGEST a', 'STRLEN a', 'APPEND a x'],
    { commands: 'DELIFEQ a {other}', redis: 'DELEX a IFEQ {other}' },
    { commands: 'GETREV a', redis: 'GET a', repliesDiffer: true },
    ...['GETRANGE a 2 9', 'GETRANGE a 1 -2', 'SUBSTR a 2 9', 'SETRANGE a {byte} {new}'],
    ...[
      'SETBIT a {bit} 1; SETBIT a {bit} 0',
      'GETBIT a {bit}',
      'BITCOUNT a',
      'BITCOUNT a 3 70 BIT',
    ],
    ...['BITPOS a 1', 'BITOP AND c a b', 'BITOP XOR c a b', 'BITOP NOT c a', 'BITOP ONE c a b'],
    ...['BITFIELD a INCRBY u8 {bit} 1', 'BITFIELD_RO a GET u8 {bit}', 'COPY a c REPLACE'],
    ...['RENAME a c; RENAME c a', 'RENAMENX a b', 'EXPIRE a 1000; PERSIST a', 'EXISTS a', 'TYPE a'],
    'SET c {value}; MOVE c 1; SELECT 1; DEL c; SELECT 0',
    'PUBLISH channel {value}',
    'ECHO {value}',
  ],
};

const bitmaps: Family = {
  sizes: strings.sizes,
  fill: ({ value }) => [['SETBIT', 'bits', `${8 * value.length - 1}`, '1']],
  cases: [
    'BITPOS bits 1',
    {
      title: '7 SETBIT of a Bloom filter',
      commands: times(7, (i) => `SETBIT bits {bit} ${i % 2}`).join('; '),
    },
  ],
};

const texts: Family = {
  sizes: [SMALL, { name: 'medium', elements: 10, bytes: 1000 }],
  fill: strings.fill,
  cases: ['LCS a b', 'LCS a b IDX'],
};

const keys: Family = {
  sizes: [SMALL, { name: 'large', elements: 10_000, bytes: 24 }],
  fill: ({ elements, value }) => adding('MSET', elements, (i) => [`key:${i}`, value]),
  cases: [
    ...['GET key:{i}', 'GET missing', 'SET key:{i} {value}', 'MGET {keys}', 'MSET {keys+values}'],
    ...['MSETNX c 1 d 2; DEL c d', 'MSETEX 2 key:{i} x key:{j} y EX 1000', 'EXISTS {keys}'],
    ...['SET new:{new} x; DEL new:{new}', 'SET c x PX 100000; UNLINK c', 'TOUCH key:{i}'],
    ...['DEL {keys}; MSET {keys+values}', 'INCR n:{i}', 'DECR n', 'INCRBY n 7', 'DECRBY n 7'],
    ...['INCRBYFLOAT n 0.25', 'PEXPIRE key:{i} 1000000'],
    ...[`EXPIREAT key:{i} ${YEAR_2100}`, `PEXPIREAT key:{i} ${YEAR_2100}000`, 'TTL key:{i}'],
    ...['PTTL key:{i}', 'EXPIRETIME key:{i}', 'PEXPIRETIME key:{i}', 'KEYS key:1?', 'KEYS *'],
    ...['SCAN 0 COUNT 1000', 'SCAN 0 COUNT 1000 MATCH k* TYPE string', 'RANDOMKEY', 'DBSIZE'],
    ...differing('OBJECT ENCODING key:{i}', 'OBJECT REFCOUNT key:{i}', 'MEMORY USAGE key:{i}'),
    { commands: 'KEYREV key:{i}', redis: 'EXISTS key:{i}', repliesDiffer: true },
    ...['MSET {keys+values}; FLUSHDB', 'MSET {keys+values}; FLUSHALL'],
    'WATCH key:{i}; GET key:{i}; MULTI; SET key:{i} {value}; EXEC',
    'MULTI; INCR n:{i}; EXPIRE n:{i} 1000; EXEC',
    'WATCH {keys}; UNWATCH',
    'MULTI; SET key:{i} x; DISCARD',
    {
      title: 'MULTI with 100 SET',
      commands: `MULTI; ${times(100, (i) => `SET key:{i}${i} {value}`).join('; ')}; EXEC`,
    },
  ],
};

const hyperLogLogs: Family = {
  sizes: [SMALL, { name: 'medium', elements: 500, bytes: 24 }, keys.sizes[1]!],
  fill: (inputs) =>
    times(7, (day) =>
      adding(`PFADD day:${day}`, inputs.elements, (i) => [inputs.member(i * (day + 1))]),
    ).flat(),
  cases: [
    ...['PFADD day:0 {member}', 'PFADD day:0 {members}', 'PFCOUNT day:0', 'PFMERGE c day:0 day:1'],
    'PFADD day:0 {new}; PFCOUNT day:0',
    `PFCOUNT ${times(7, (day) => `day:${day}`).join(' ')}`,
  ],
};

export const stringFamilies: readonly Family[] = [strings, bitmaps, texts, keys, hyperLogLogs];
