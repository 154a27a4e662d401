import { Prng } from '../../../src/base/prng.ts';
import { bytes } from '../../protocol/chunks.ts';

/** A request as byte strings, the name first. */
export type Words = readonly string[];

const KEYS = ['a', 'b', 'ab', 'abc', 'k1', 'k2', 'K1', '\0', '\xff\xfe', 'a\r\nb', '{t}x', '[a]'];
const VALUES = [
  '',
  'hello',
  'Hello World',
  'x',
  '0',
  '1',
  '-1',
  '10',
  '007',
  ' 1',
  '1 ',
  '+1',
  '-0',
  '3.5',
  '-0.25',
  '1e3',
  '10.50',
  'inf',
  'nan',
  '9223372036854775807',
  '-9223372036854775808',
  '9223372036854775806',
  '9223372036854775808',
  '9007199254740993',
  '\0\x01\xff',
  'a'.repeat(100),
];
const INTEGERS = [
  '0',
  '1',
  '-1',
  '2',
  '5',
  '-5',
  '100',
  '-100',
  '9223372036854775807',
  '-9223372036854775808',
  '9223372036854775808',
  '-9223372036854775809',
  '99999999999999999999',
  '',
  'x',
  '1.0',
  '+1',
  '-0',
  '01',
  ' 1',
  '1\0',
  '0x10',
];
const FLOATS = [
  '0.5',
  '-0.5',
  '1e2',
  '+.25',
  '5.',
  '1.5e-2',
  '0.1',
  '3.14159265358979',
  '1e-17',
  '4e-18',
  '1e400',
  '-1e4000',
  '1e5000',
  '1e-5000',
  'inf',
  '-infinity',
  'nan',
  '.',
  'e1',
  '--1',
  '1,5',
];
const PATTERNS = [
  '*',
  'a*',
  '?',
  '??',
  '[ab]',
  '[^a]*',
  '[a-c]*',
  '[c-a]*',
  'k[0-9]',
  '\\[a]',
  '*b',
  '*\\',
  '[',
  '[]',
  '[^]',
  '[^',
  '[a',
  '[a-',
  '[a-]*',
  '[\\]a]*',
  'a**b*',
  '',
  '***',
  'abc',
];
/** Names of fields in hashes. */
const FIELDS = ['f', 'g', 'name', '', '7', '\0\xff', 'a'.repeat(70)];
/** Only numbers that Redis can store exactly are added to this field. */
const SUM = 'sum';
const BITS = ['0', '1', '1', '2', '-1', 'x', '', '01'];
const BIT_UNITS = ['BIT', 'BYTE', 'bit', 'bits', ''];
/** Those of Redis 7. */
const OPERATORS = ['AND', 'OR', 'XOR', 'NOT', 'xor', 'NAND', ''];
const WIDTHS = [
  'u1',
  'u8',
  'i8',
  'u16',
  'i5',
  'u7',
  'i64',
  'u63',
  'u64',
  'i65',
  'i0',
  'U8',
  'x8',
  'i',
  '',
];
const LCS_OPTIONS = [
  ['LEN'],
  ['IDX'],
  ['idx'],
  ['WITHMATCHLEN'],
  ['MINMATCHLEN', '2'],
  ['MINMATCHLEN', '-1'],
  ['MINMATCHLEN'],
];
const CURSORS = ['0', '0', '0', '', '+0', '00', '18446744073709551616', 'x', '1x', ' 0', '0x0'];
const OPTIONS = ['NX', 'XX', 'GET', 'nx', 'xX', 'EX', 'KEEPTTL', 'x', '', 'REPLACE', 'DB'];
/** Times that are invalid, or at once in the past. */
const ODD_TIMES = [
  '0',
  '-1',
  '-100000',
  '9223372036854775808',
  '-9223372036854775808',
  '99999999999999999999',
  '',
  'x',
  '1.5',
  '+1',
];
/** 2100, in seconds of Unix time. No relative time comes near it. */
const FAR_AWAY = 4_102_444_800;
const STEPS = 100_003;

type Maker = (g: CommandGenerator) => Words;
const key = (g: CommandGenerator) => g.key();
const value = (g: CommandGenerator) => g.value();
const integer = (g: CommandGenerator) => g.integer();
const field = (g: CommandGenerator) => g.pick(FIELDS);
const making =
  (name: string, ...args: ((g: CommandGenerator) => string)[]): Maker =>
  (g) => [name, ...args.map((arg) => arg(g))];

/** Valid arguments of each command, and how often it is generated. */
const MAKERS: readonly [weight: number, maker: Maker][] = [
  [12, making('SET', key, value)],
  [6, (g) => ['SET', g.key(), g.value(), ...g.some(3, () => g.pick(OPTIONS))]],
  [8, making('GET', key)],
  [3, making('SETNX', key, value)],
  [3, making('GETSET', key, value)],
  [3, making('GETDEL', key)],
  [3, (g) => ['MGET', ...g.some(4, () => g.key())]],
  [3, (g) => ['MSET', ...g.some(4, () => g.key()).flatMap((name) => [name, g.value()])]],
  [3, (g) => ['MSETNX', ...g.some(3, () => g.key()).flatMap((name) => [name, g.value()])]],
  [3, (g) => ['DEL', ...g.some(3, () => g.key())]],
  [2, (g) => ['UNLINK', ...g.some(3, () => g.key())]],
  [2, (g) => ['EXISTS', ...g.some(4, () => g.key())]],
  [1, (g) => ['TOUCH', ...g.some(4, () => g.key())]],
  [3, making('INCR', key)],
  [3, making('DECR', key)],
  [3, making('INCRBY', key, integer)],
  [3, making('DECRBY', key, integer)],
  [4, making('INCRBYFLOAT', key, (g) => g.pick(FLOATS))],
  [3, making('APPEND', key, value)],
  [3, making('STRLEN', key)],
  [4, making('GETRANGE', key, integer, integer)],
  [1, making('SUBSTR', key, integer, integer)],
  [4, making('SETRANGE', key, (g) => g.offset(), value)],
  [
    4,
    making(
      'SETBIT',
      key,
      (g) => g.bit(),
      (g) => g.pick(BITS),
    ),
  ],
  [3, making('GETBIT', key, (g) => g.bit())],
  [3, (g) => ['BITCOUNT', g.key(), ...g.some(3, () => g.integer())]],
  [3, (g) => ['BITCOUNT', g.key(), g.small(), g.small(), g.pick(BIT_UNITS)]],
  [3, (g) => ['BITPOS', g.key(), g.pick(BITS), ...g.some(3, () => g.small())]],
  [3, (g) => ['BITPOS', g.key(), g.pick(BITS), g.small(), g.small(), g.pick(BIT_UNITS)]],
  [4, (g) => ['BITOP', g.pick(OPERATORS), g.key(), ...g.some(3, () => g.key())]],
  [8, (g) => ['BITFIELD', g.key(), ...g.some(5, () => g.fieldStep()).flat()]],
  [3, (g) => ['BITFIELD_RO', g.key(), ...g.some(2, () => ['GET', g.width(), g.bit()]).flat()]],
  [1, (g) => ['BITFIELD_RO', g.key(), ...g.fieldStep()]],
  [4, (g) => ['LCS', g.key(), g.key(), ...g.some(3, () => g.pick(LCS_OPTIONS)).flat()]],
  [2, making('LCS', key, key)],
  [2, making('TYPE', key)],
  [3, making('RENAME', key, key)],
  [3, making('RENAMENX', key, key)],
  [3, making('COPY', key, key)],
  [
    2,
    (g) => ['COPY', g.key(), g.key(), ...g.some(3, () => g.pick(['REPLACE', 'DB', '0', '1', 'x']))],
  ],
  [2, making('KEYS', (g) => g.pick(PATTERNS))],
  [2, making('SCAN', (g) => g.pick(CURSORS))],
  [2, (g) => ['SCAN', '0', 'COUNT', '1000', 'MATCH', g.pick(PATTERNS)]],
  [2, (g) => ['SCAN', g.pick(CURSORS), ...g.some(4, () => g.scanWord())]],
  [1, making('RANDOMKEY')],
  [2, making('DBSIZE')],
  [8, (g) => ['SET', g.key(), g.value(), ...g.expiryOption(), ...g.some(2, () => g.setOption())]],
  [2, (g) => ['SET', g.key(), g.value(), 'KEEPTTL']],
  [4, (g) => ['GETEX', g.key(), ...(g.random.chance(0.3) ? ['PERSIST'] : g.expiryOption())]],
  [1, making('GETEX', key)],
  [2, (g) => ['SETEX', g.key(), g.relative(1), g.value()]],
  [2, (g) => ['PSETEX', g.key(), g.relative(1000), g.value()]],
  [4, (g) => ['EXPIRE', g.key(), g.relative(1), ...g.expireConditions()]],
  [4, (g) => ['PEXPIRE', g.key(), g.relative(1000), ...g.expireConditions()]],
  [4, (g) => ['EXPIREAT', g.key(), g.absolute(1), ...g.expireConditions()]],
  [4, (g) => ['PEXPIREAT', g.key(), g.absolute(1000), ...g.expireConditions()]],
  [3, making('PERSIST', key)],
  [4, making('TTL', key)],
  [4, making('PTTL', key)],
  [4, making('EXPIRETIME', key)],
  [4, making('PEXPIRETIME', key)],
  [8, (g) => ['HSET', g.key(), ...g.some(4, () => [g.pick(FIELDS), g.value()]).flat()]],
  [2, (g) => ['HMSET', g.key(), ...g.some(3, () => [g.pick(FIELDS), g.value()]).flat()]],
  [2, making('HSETNX', key, field, value)],
  [5, making('HGET', key, field)],
  [2, (g) => ['HMGET', g.key(), ...g.some(4, () => g.pick(FIELDS))]],
  [5, making('HGETALL', key)],
  [1, making('HKEYS', key)],
  [1, making('HVALS', key)],
  [2, making('HLEN', key)],
  [1, making('HEXISTS', key, field)],
  [1, making('HSTRLEN', key, field)],
  [4, making('HINCRBY', key, field, integer)],
  [2, (g) => ['HINCRBYFLOAT', g.key(), SUM, g.pick(['0.5', '-2.25', '7', 'inf', 'x', ''])]],
  [4, (g) => ['HDEL', g.key(), ...g.some(3, () => g.pick([...FIELDS, SUM]))]],
  [1, (g) => ['HRANDFIELD', g.key(), ...g.some(2, () => g.pick(['1', '-3', '0', 'WITHVALUES']))]],
  [2, (g) => ['HSCAN', g.key(), g.pick(CURSORS), ...g.some(2, () => g.scanWord())]],
  [2, (g) => ['HSCAN', g.key(), '0', 'COUNT', '1000']],
  [0.2, (g) => ['FLUSHALL', ...g.some(2, () => g.pick(['SYNC', 'async', 'x'])).slice(1)]],
  [0.2, (g) => ['FLUSHDB', ...g.some(2, () => g.pick(['SYNC', 'ASYNC', 'x'])).slice(1)]],
  // No known name comes before the NUL: about one Redis in 200 would run that command, by its hash seed.
  [1, (g) => [g.pick(['NONSENSE', 'ge\0t', '', 'GETT']), ...g.some(3, () => g.value())]],
];
const TOTAL = MAKERS.reduce((sum, [weight]) => sum + weight, 0);

/** A key must not expire during the test. */
const SOON_MS = 5_000_000;

/** Whether a key would expire soon, after an invalid word has changed the request. */
function expiresSoon(words: Words): boolean {
  const name = words[0]!.toUpperCase();
  const isSoon = (time: string | undefined, unitMs: number) => {
    const ms = Number(time) * unitMs;
    return ms > 0 && ms < SOON_MS;
  };
  if (name === 'EXPIRE' || name === 'SETEX') return isSoon(words[2], 1000);
  if (name === 'PEXPIRE' || name === 'PSETEX') return isSoon(words[2], 1);
  if (name !== 'SET' && name !== 'GETEX') return false;
  return words.some((word, i) => {
    const option = word.toUpperCase();
    if (option === 'EX') return isSoon(words[i + 1], 1000);
    return option === 'PX' && isSoon(words[i + 1], 1);
  });
}

/** Random requests, most of them valid. The same seed gives the same requests. */
export class CommandGenerator {
  readonly random: Prng;
  private steps = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
  }

  next(): Words {
    for (;;) {
      const words = this.any();
      if (!expiresSoon(words)) return words;
    }
  }

  private any(): Words {
    let at = this.random.float() * TOTAL;
    const [, maker] = MAKERS.find(([weight]) => (at -= weight) < 0) ?? MAKERS[0]!;
    const words = [...maker(this)];
    // One in twelve has an additional, missing or misplaced word.
    const slip = this.random.below(36);
    if (slip === 0) words.push(this.word());
    else if (slip === 1 && words.length > 1) words.pop();
    else if (slip === 2 && words.length > 1) {
      words[1 + this.random.below(words.length - 1)] = this.word();
    } else if (slip === 3) words[0] = words[0]!.toLowerCase();
    return words;
  }

  pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)]!;
  }

  /** 1 to `max` words. */
  some<T>(max: number, make: () => T): T[] {
    return Array.from({ length: 1 + this.random.below(max) }, make);
  }

  key(): string {
    return this.pick(KEYS);
  }

  value(): string {
    const kind = this.random.below(20);
    if (kind > 1) return this.pick(VALUES);
    const length = kind === 0 ? this.random.below(40) : this.random.below(1000);
    return String.fromCharCode(...this.random.bytes(length));
  }

  integer(): string {
    return this.random.chance(0.5) ? String(this.random.below(30) - 12) : this.pick(INTEGERS);
  }

  /** Usually small, sometimes near the limit of 1 MiB. */
  /** The offset of a bit. */
  bit(): string {
    const odd = ['-1', '4294967296', '9223372036854775807', '', 'x', '#', '#-1', '1.0'];
    return this.random.chance(0.1) ? this.pick(odd) : `${this.random.below(200)}`;
  }

  small(): string {
    return `${this.random.below(60) - 30}`;
  }

  /** The type of an integer in BITFIELD. */
  width(): string {
    return this.pick(WIDTHS);
  }

  /** One step of BITFIELD. */
  fieldStep(): Words {
    const at = this.random.chance(0.3) ? `#${this.random.below(9)}` : this.bit();
    const amount = this.random.chance(0.5) ? this.integer() : this.small();
    switch (this.random.below(8)) {
      case 0:
        return ['OVERFLOW', this.pick(['WRAP', 'SAT', 'FAIL', 'sat', 'fail', 'none'])];
      case 1:
      case 2:
        return ['GET', this.width(), at];
      case 3:
      case 4:
        return ['set', this.width(), at, amount];
      default:
        return ['INCRBY', this.width(), at, amount];
    }
  }

  offset(): string {
    const kind = this.random.below(100);
    if (kind === 0) return String(2 ** 20 - this.random.below(12));
    if (kind < 15) return this.pick(INTEGERS);
    return String(this.random.below(40));
  }

  /** A different number each time, in steps of hours: it doesn't matter when it is sent. */
  private hours(): number {
    this.steps = (this.steps + 7919) % STEPS;
    return 10_000 * (1 + this.steps);
  }

  /** A time to live. @param unit how many of them make a second */
  relative(unit: number): string {
    return this.random.chance(0.2) ? this.pick(ODD_TIMES) : String(unit * this.hours());
  }

  /** A time far in the future, or long past. */
  absolute(unit: number): string {
    const kind = this.random.below(10);
    if (kind === 0) return this.pick(ODD_TIMES);
    return String(unit * (kind < 3 ? this.random.below(1_000_000) : FAR_AWAY + this.hours()));
  }

  expiryOption(): string[] {
    const option = this.pick(['EX', 'PX', 'EXAT', 'PXAT', 'ex', 'pxAt']);
    const unit = option.toUpperCase().startsWith('P') ? 1000 : 1;
    const isAbsolute = option.toUpperCase().endsWith('AT');
    return [option, isAbsolute ? this.absolute(unit) : this.relative(unit)];
  }

  setOption(): string {
    return this.pick(['NX', 'XX', 'GET', 'get', 'KEEPTTL']);
  }

  expireConditions(): string[] {
    const conditions = ['NX', 'XX', 'GT', 'LT', 'gt', 'x'];
    return this.random.chance(0.4) ? [] : this.some(2, () => this.pick(conditions));
  }

  scanWord(): string {
    const word = this.random.below(4);
    if (word === 0) return this.pick(['COUNT', 'MATCH', 'TYPE', 'count']);
    if (word === 1) return this.pick(['string', 'list', 'STRING', 'nonsense']);
    return word === 2 ? this.integer() : this.pick(PATTERNS);
  }

  private word(): string {
    return this.random.chance(0.5) ? this.value() : this.integer();
  }
}

export const wordBytes = (words: Words): Uint8Array[] => words.map(bytes);
