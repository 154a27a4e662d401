/*
 * What the benchmark `complexity` measures. A command is a line with single spaces between its words.
 * In a case, `;` separates commands, `#` stands for the number of a random element, `=` for the last such
 * number, `%` for one that was never used, and `^` for the number of the middle element. A case leaves
 * the size of its data as it was, so most writes come with the command that takes them back.
 */

/** Commands that work on the same data. */
export interface Family {
  readonly name: string;
  /** The commands that create the data with this many elements. */
  fill(size: number): readonly string[];
  readonly cases: readonly string[];
  /** Cases whose requests grow with the size, by title. */
  readonly growing?: Readonly<Record<string, (size: number) => readonly string[]>>;
}

const VALUE = 'sixteen-byte-val';
const ELEMENTS_PER_COMMAND = 500;
/** With a lower COUNT, DKVS would still return 1,000 keys, and Redis fewer. */
const SCAN = 'SCAN 0 COUNT 1000';
const GEOSEARCH = 'GEOSEARCH a FROMLONLAT 1 0 BYRADIUS 15 km';
/** Its text differs between calls. */
const VARYING_SCRIPT = "EVAL return(redis.call('HSET','a','field:#','v')) 0";
const PUSH_SCRIPT = "return(redis.call('RPUSH',KEYS[1],'a'))";

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

/** Commands that add `size` elements, many at once. */
const adding = (command: string, size: number, element: (i: number) => string): string[] =>
  times(Math.ceil(size / ELEMENTS_PER_COMMAND), (batch) => {
    const from = batch * ELEMENTS_PER_COMMAND;
    const count = Math.min(ELEMENTS_PER_COMMAND, size - from);
    return `${command} ${times(count, (i) => element(from + i)).join(' ')}`;
  });

/** Fills `a` and `b`, which have half of their members in common, and `few`. */
const overlapping = (command: string, size: number, member: (i: number) => string): string[] => [
  ...adding(`${command} a`, size, member),
  ...adding(`${command} b`, size, (i) => member(i + Math.floor(size / 2))),
  ...adding(`${command} few`, 10, member),
];

/** Numbers below a million, in no order. */
const scattered = (i: number): number => (i * 387_433) % 1_000_003;

const keys: Family = {
  name: 'keys',
  fill: (size) => adding('MSET', size, (i) => `key:${i} ${VALUE}`),
  cases: [
    ...['GET key:#', `SET key:# ${VALUE}`, 'MGET key:# key:# key:#', 'INCR counter'],
    ...['SET new v; DEL new', 'EXPIRE key:# 1000', 'RENAME key:0 new; RENAME new key:0'],
    ...[SCAN, 'KEYS key:12?', 'RANDOMKEY', 'DBSIZE', 'PUBLISH channel hello'],
  ],
};

const strings: Family = {
  name: 'strings',
  fill: (size) => [`SET a ${'0123456789'.repeat(size)}`],
  cases: [
    ...['GET a', 'STRLEN a', 'GETRANGE a ^ ^', 'GETBIT a #', 'BITCOUNT a', 'BITCOUNT a 0 9'],
    ...['BITPOS a 1', 'BITOP NOT c a', 'BITFIELD a GET u8 #', 'BITFIELD a INCRBY u8 # 1'],
    ...['SETBIT a 0 1; SETBIT a 0 0', 'SETRANGE a # x', 'APPEND a x', 'EXPIRE a 1000'],
    'RENAME a c; RENAME c a',
  ],
};

const hashes: Family = {
  name: 'hashes',
  fill: (size) => adding('HSET a', size, (i) => `field:${i} ${VALUE}`),
  cases: [
    ...['HGET a field:#', `HSET a field:# ${VALUE}`, 'HSET a new v; HDEL a new', 'HINCRBY a n 1'],
    ...['HLEN a', 'HRANDFIELD a 5', 'HSCAN a 0', 'HGETALL a', 'HEXPIRE a 1000 FIELDS 1 field:#'],
    ...['COPY a c REPLACE', 'EXPIRE a 1000', VARYING_SCRIPT],
  ],
};

const lists: Family = {
  name: 'lists',
  fill: (size) => adding('RPUSH a', size, (i) => `${scattered(i)}`),
  cases: [
    ...['RPUSH a x; RPOP a', 'LPUSH a x; LTRIM a 1 -1', 'LMOVE a a LEFT RIGHT', 'LINDEX a #'],
    ...['LSET a # 7', 'LPUSH a x x; LREM a 2 x', 'RPUSH a x x; LREM a -2 x', 'LPOS a missing'],
    ...['LPUSH a x; LINSERT a AFTER x y; LPOP a 2', 'RPUSH a x; BRPOP a 1', 'LRANGE a 0 9'],
    ...['LRANGE a 0 -1', 'SORT a', 'SORT a LIMIT 0 10'],
  ],
};

const sets: Family = {
  name: 'sets',
  fill: (size) => overlapping('SADD', size, (i) => `member:${i}`),
  cases: [
    ...['SISMEMBER a member:#', 'SADD a new; SREM a new', 'SRANDMEMBER a 5', 'SSCAN a 0'],
    ...['SMOVE a b member:0; SMOVE b a member:0', 'SMEMBERS a', 'SINTER a few', 'SDIFF few a'],
    ...['SINTERCARD 2 a b LIMIT 1', 'SINTERSTORE c a b', 'SUNIONSTORE c a b', 'SDIFFSTORE c a b'],
    'SPOP a; SADD a new:%',
  ],
};

const sortedSets: Family = {
  name: 'sorted sets',
  fill: (size) => overlapping('ZADD', size, (i) => `${scattered(i)} member:${i}`),
  cases: [
    ...['ZSCORE a member:#', 'ZINCRBY a 7 member:#', 'ZRANK a member:#', 'ZCOUNT a # +inf'],
    ...['ZADD a -1 new; ZPOPMIN a', 'ZADD a -1 new; ZREMRANGEBYSCORE a -1 -1', 'ZRANDMEMBER a 5'],
    ...['ZRANGE a # +inf BYSCORE LIMIT 0 10', 'ZSCAN a 0', 'ZRANGE a 0 -1 WITHSCORES'],
    ...['ZRANGESTORE c a 0 -1', 'ZINTERCARD 2 a a LIMIT 1', 'ZINTER 2 a few', 'ZDIFF 2 few a'],
    ...['ZUNION 2 a b', 'ZUNIONSTORE c 2 a b', 'ZINTERSTORE c 2 a b'],
  ],
};

const streams: Family = {
  name: 'streams',
  fill: (size) => [
    ...times(size, (i) => `XADD a ${i + 1}-0 field ${VALUE}`),
    'XGROUP CREATE a group 0',
    'XREADGROUP GROUP group ann STREAMS a >',
  ],
  cases: [
    ...['XLEN a', 'XRANGE a # + COUNT 10', 'XREAD COUNT 10 STREAMS a #', 'XRANGE a - +'],
    ...['XINFO STREAM a', 'XINFO GROUPS a', 'XPENDING a group', 'XPENDING a group # + 10'],
    ...['XREADGROUP GROUP group ann COUNT 10 STREAMS a #', 'XCLAIM a group bob 0 #-0'],
    ...['XAUTOCLAIM a group bob 0 # COUNT 10', 'XADD a % f v; XDEL a %'],
    'XADD a % f v; XREADGROUP GROUP group ann STREAMS a >; XACK a group %; XDEL a %',
  ],
};

const hyperLogLogs: Family = {
  name: 'HyperLogLog',
  fill: (size) => overlapping('PFADD', size, (i) => `member:${i}`),
  cases: ['PFADD a member:#', 'PFCOUNT a', 'PFCOUNT a b', 'PFMERGE c a b'],
};

/** A grid with 300 places in each row, about 11 km apart. */
const place = (i: number): string => `${(i % 300) / 10} ${Math.floor(i / 300) / 10} place:${i}`;

const places: Family = {
  name: 'places',
  fill: (size) => adding('GEOADD a', size, place),
  cases: ['GEODIST a place:# place:#', GEOSEARCH],
};

const transaction = (count: number, command: (i: number) => string): string[] => [
  ...['MULTI', ...times(count, command), 'EXEC'],
  ...adding('DEL', count, (i) => `key:${i}`),
];

const transactions: Family = {
  name: 'transactions',
  fill: () => [],
  cases: [],
  growing: {
    'MULTI with size / 25 times HSET': (size) =>
      transaction(Math.ceil(size / 25), (i) => `HSET key:${i} field ${VALUE}`),
    'MULTI with size / 25 scripts': (size) =>
      transaction(Math.ceil(size / 25), (i) => `EVAL ${PUSH_SCRIPT} 1 key:${i}`),
  },
};

export const families: readonly Family[] = [
  ...[keys, strings, hashes, lists, sets, sortedSets, streams],
  ...[hyperLogLogs, places, transactions],
];

/** The commands that delete the data of a family. */
export const removal = (family: Family, size: number): readonly string[] => [
  'DEL a b c few counter',
  ...(family === keys ? adding('DEL', size, (i) => `key:${i} small:${i}`) : []),
];

/** Hashes of more than 1 KiB with a TTL, which no case touches. */
export const unrelated = (count: number): readonly string[] =>
  times(count, (i) => [
    `HSET other:${i} a ${'x'.repeat(550)} b ${'x'.repeat(550)}`,
    `EXPIRE other:${i} 10000`,
  ]).flat();

/** A command whose CPU time is compared with that of Redis. */
export interface Ratio {
  readonly family: Family;
  readonly size: number;
  readonly commands: string;
  /** Stands for commands that are too long to show. */
  readonly title?: string;
  /** The case is this many requests on new data, instead of as many as fit into a round. */
  readonly series?: number;
  /** So many connections share the requests, and each waits for every reply, instead of one pipeline. */
  readonly workers?: number;
}

/** A string of as many zeros as the size says. */
const bitmaps: Family = {
  name: 'bitmaps',
  fill: (size) => (size === 0 ? [] : [`SETBIT a ${8 * size - 1} 0`]),
  cases: [],
};

export const ratios: readonly Ratio[] = [
  { family: keys, size: 10_000, commands: 'GET key:#' },
  { family: streams, size: 10_000, commands: 'XLEN a' },
  { family: places, size: 10_000, commands: GEOSEARCH },
  { family: keys, size: 10_000, commands: `SET key:# ${VALUE}` },
  { family: keys, size: 1000, commands: `HSET small:# field ${VALUE}` },
  { family: hashes, size: 10_000, commands: `HSET a field:# ${VALUE}` },
  { family: sortedSets, size: 10_000, commands: 'ZADD a # member:#' },
  { family: lists, size: 10_000, commands: `LPUSH a ${VALUE}` },
  { family: streams, size: 10_000, commands: `XADD a * field ${VALUE}` },
  {
    family: hashes,
    size: 10_000,
    commands: "EVAL return(redis.call('HSET',KEYS[1],ARGV[1],'v')) 1 a field:#",
    title: 'EVAL of one HSET',
  },
  { family: hashes, size: 10_000, commands: VARYING_SCRIPT, title: 'the same with varying text' },
  // A blocking pop holds back the rest of its pipeline. Workers don't pipeline it.
  { family: lists, size: 10_000, commands: 'RPUSH a x; BRPOP a 1' },
  ...['RPUSH a x; BRPOP a 1', 'RPUSH a x; RPOP a'].map((commands) => ({
    family: lists,
    size: 10_000,
    commands,
    title: `${commands}, 20 workers`,
    workers: 20,
  })),
  ...[SCAN, 'SCAN 0 COUNT 10'].map((commands) => ({ family: keys, size: 10_000, commands })),
  ...[10, 1000].flatMap((size) => [
    { family: hashes, size, commands: 'HGETALL a' },
    { family: lists, size, commands: 'LRANGE a 0 -1' },
    { family: streams, size, commands: 'XRANGE a - +' },
  ]),
  { family: sortedSets, size: 1000, commands: 'ZUNION 2 a b' },
  { family: sortedSets, size: 1000, commands: 'ZUNIONSTORE c 2 a b' },
  { family: sortedSets, size: 1000, commands: 'ZINTERSTORE c 2 a b' },
  { family: sets, size: 1000, commands: 'SUNIONSTORE c a b' },
  { family: lists, size: 1000, commands: 'SORT a' },
  ...[10_000, 1_000_000, 4_000_000].map((size) => ({
    family: bitmaps,
    size,
    commands: 'SETBIT a # 1; SETBIT a = 0',
  })),
  {
    family: bitmaps,
    size: 0,
    commands: `APPEND a ${'0123456789'.repeat(10)}`,
    title: '20,000 APPEND of 100 bytes',
    series: 20_000,
  },
  ...['SETRANGE a # x', 'BITFIELD a INCRBY u8 # 1', 'RENAME a c; RENAME c a'].map((commands) => ({
    family: bitmaps,
    size: 1_000_000,
    commands,
  })),
  ...[500_000, 4_000_000].map((size) => ({ family: bitmaps, size, commands: 'EXPIRE a 1000' })),
  { family: bitmaps, size: 500_000, commands: 'MULTI; EXPIRE a 1000; EXEC' },
  ...[1000, 100_000].map((size) => ({ family: hyperLogLogs, size, commands: 'PFCOUNT a' })),
];

/** Commands that work on many elements of the key `a` at once, and may destroy it. */
export interface Stall {
  readonly fill: Family['fill'];
  readonly commands: string;
  /** Stands for commands that are too long to show. */
  readonly title?: string;
}

const stallsOn = (fill: Family['fill'], ...all: string[]): Stall[] =>
  all.map((commands) => ({ fill, commands }));

/** A stream whose entries are all pending in `group`, and new to `new`. */
const pendingStream = (size: number): string[] => [
  ...times(size, (i) => `XADD a ${1_700_000_000_000 + i}-0 field ${VALUE}`),
  ...['XGROUP CREATE a group 0', 'XGROUP CREATE a new 0'],
  ...times(Math.ceil(size / 1000), () => 'XREADGROUP GROUP group ann COUNT 1000 STREAMS a >'),
];

export const stalls: readonly Stall[] = [
  ...stallsOn(
    pendingStream,
    ...['XREADGROUP GROUP group bob COUNT 1 CLAIM 0 STREAMS a >', 'XGROUP DELCONSUMER a group ann'],
    ...['XGROUP DESTROY a group', 'XTRIM a MAXLEN ^', 'XTRIM a MAXLEN ^ DELREF'],
    ...['XGROUP DESTROY a new; XTRIM a MAXLEN ^ ACKED', 'XPENDING a group IDLE 9999999 - + 1 ann'],
    ...[
      'XREADGROUP GROUP new bob COUNT ^ STREAMS a >',
      'XREADGROUP GROUP group ann COUNT ^ STREAMS a 0',
    ],
    'XAUTOCLAIM a group bob 0 0 COUNT ^ JUSTID',
  ),
  ...stallsOn(
    (size) => adding('ZADD a', size, (i) => `${scattered(i)} member:${i}`),
    ...[
      'ZREMRANGEBYSCORE a 0 +inf',
      'ZREMRANGEBYRANK a 0 ^',
      'ZPOPMIN a ^',
      'ZRANGESTORE c a 0 -1',
    ],
  ),
  ...stallsOn(
    (size) => adding('RPUSH a', size, (i) => (i % 2 === 0 ? 'same' : `element:${i}`)),
    ...['LTRIM a ^ -1', 'LREM a 0 same', 'LPOP a ^'],
  ),
  ...stallsOn(
    (size) => adding('HSET a', Math.ceil(size / 2), (i) => `field:${i} ${VALUE}`),
    'HGETALL a',
  ),
  ...stallsOn((size) => adding('SADD a', size, (i) => `member:${i}`), 'SPOP a ^'),
  {
    title: 'BITOP OR of 1 MB and 364 missing keys',
    fill: () => ['SETBIT a 8000000 1'],
    commands: `BITOP OR c a${' missing'.repeat(364)}`,
  },
  {
    title: '100 times HSET and HDEL beside a field of 1 MB',
    fill: () => [`HSET a doc ${'x'.repeat(1_000_000)}`],
    commands: times(100, () => 'HSET a lock 1; HDEL a lock').join('; '),
  },
];
