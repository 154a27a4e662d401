import type { Inputs, Size } from '../inputs.ts';
import { adding, differing, type Family, times } from './case.ts';

const COUNTS: readonly Size[] = [
  { name: 'small', elements: 10, bytes: 24 },
  { name: 'medium', elements: 120, bytes: 24 },
  { name: 'large', elements: 5000, bytes: 24 },
];
const LONG_VALUES: Size = { name: 'long', elements: 10, bytes: 100_000 };
const LONG_MEMBERS: Size = { name: 'long', elements: 10, bytes: 4000 };
const YEAR_2100 = 4_102_444_800;
const WHOLE = 'COUNT 100000';

/** What any key can do. */
const ofKey = (key: string): string[] => [
  `COPY ${key} c; DEL c`,
  `RENAME ${key} c; RENAME c ${key}`,
  `EXPIRE ${key} 1000; PERSIST ${key}`,
];

const FIELD = 'FIELDS 1 f{i}';

const hashes: Family = {
  sizes: [...COUNTS, LONG_VALUES],
  fill: ({ elements, value }) => adding('HSET hash', elements, (i) => [`f${i}`, value]),
  cases: [
    ...['HSET hash f{i} {value}; HSET hash f{i} {other}', 'HMSET hash f{i} {value} f{j} {other}'],
    ...['HSETNX hash f{i} x', 'HGET hash f{i}', 'HMGET hash f{i} f{j} no', 'HGETALL hash'],
    ...['HKEYS hash', 'HVALS hash', 'HLEN hash', 'HEXISTS hash f{i}', 'HSTRLEN hash f{i}'],
    ...['HINCRBY hash n 1', 'HINCRBYFLOAT hash n 0.25', 'HSET hash new x; HDEL hash new'],
    ...['HSET c {keys+values}; DEL c', 'HRANDFIELD hash', 'HRANDFIELD hash 5 WITHVALUES'],
    ...[`HSCAN hash 0 ${WHOLE}`, `HGETEX hash EX 1000 ${FIELD}`],
    ...[`HSETEX hash EX 1000 ${FIELD} {value}`, 'HSET hash new x; HGETDEL hash FIELDS 1 new'],
    ...[`HEXPIRE hash 1000 ${FIELD}; HPERSIST hash ${FIELD}`, `HPEXPIRE hash 1000000 ${FIELD}`],
    ...[`HEXPIREAT hash ${YEAR_2100} ${FIELD}`, `HPEXPIREAT hash ${YEAR_2100}000 ${FIELD}`],
    ...['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME'].map((name) => `${name} hash ${FIELD}`),
    ...ofKey('hash'),
  ],
};

const lists: Family = {
  sizes: [...COUNTS, LONG_VALUES],
  fill: (inputs) => adding('RPUSH list', inputs.elements, (i) => [inputs.member(i)]),
  cases: [
    ...['LPUSH list {value}; RPOP list', 'RPUSH list {value}; LPOP list', 'LLEN list'],
    ...['LPUSHX list {value}; LTRIM list 1 -1', 'RPUSHX list x y; LMPOP 1 list RIGHT COUNT 2'],
    ...['RPUSH c {members}; LPOP c 100', 'LMOVE list list LEFT RIGHT', 'RPOPLPUSH list list'],
    ...['LPUSH list x; BLPOP list 1', 'RPUSH list x; BRPOP list 1', 'BRPOPLPUSH list list 1'],
    ...['LPUSH list x; BLMPOP 1 1 list LEFT', 'BLMOVE list list LEFT RIGHT 1', 'LRANGE list 0 4'],
    ...['LRANGE list 0 -1', 'LINDEX list {i}', 'LPOS list {member}', 'LSET list {i} {value}'],
    ...['LINSERT list AFTER {member} x; LREM list 1 x', 'LREM list 0 missing'],
    ...['SORT list ALPHA DESC', 'SORT_RO list ALPHA LIMIT 0 5', 'SORT list BY nosort STORE c'],
    ...ofKey('list'),
  ],
};

/** Fills two keys that have half of their members in common, and `few`. */
const overlapping = (
  [command, key]: readonly [string, string],
  { elements }: Inputs,
  words: (i: number) => readonly string[],
): (string | Uint8Array)[][] => [
  ...adding(`${command} ${key}`, elements, words),
  ...adding(`${command} b`, elements, (i) => words(i + (elements >> 1))),
  ...adding(`${command} few`, 5, words),
];

const sets: Family = {
  sizes: [...COUNTS, LONG_MEMBERS],
  fill: (inputs) => overlapping(['SADD', 'set'], inputs, (i) => [inputs.member(i)]),
  cases: [
    ...['SREM set {member}; SADD set {member}', 'SADD set {members}', 'SADD c {members}; DEL c'],
    ...['SMEMBERS set', 'SISMEMBER set {member}', 'SMISMEMBER set {members}', 'SCARD set'],
    ...['SPOP set; SADD set {new}{member}', 'SRANDMEMBER set', 'SRANDMEMBER set 5'],
    ...['SMOVE set c {member}; SMOVE c set {member}', `SSCAN set 0 ${WHOLE}`, 'SINTER set few'],
    ...['SINTER', 'SUNION', 'SDIFF'].flatMap((name) => [`${name} set b`, `${name}STORE c set b`]),
    'SINTERCARD 2 set b',
    ...ofKey('set'),
  ],
};

const numberSets: Family = {
  sizes: COUNTS,
  fill: (inputs) => overlapping(['SADD', 'numbers'], inputs, (i) => [`${i}`]),
  cases: [
    ...['SREM numbers {i}; SADD numbers {i}', 'SMEMBERS numbers', 'SINTER numbers b'],
    ...['SUNIONSTORE c numbers b', 'SORT numbers DESC', 'SORT numbers BY w:* GET # GET v:*'],
  ],
};

const PUT_BACK = 'ZADD zset {i} {member}';

const sortedSets: Family = {
  sizes: sets.sizes,
  fill: (inputs) => overlapping(['ZADD', 'zset'], inputs, (i) => [`${i}`, inputs.member(i)]),
  cases: [
    ...['ZADD zset {j} {member}', 'ZADD c {scores+members}; DEL c', 'ZINCRBY zset 0.25 {member}'],
    ...[`ZREM zset {member}; ${PUT_BACK}`, 'ZSCORE zset {member}', 'ZMSCORE zset {members}'],
    ...['ZCARD zset', 'ZRANK zset {member}', 'ZREVRANK zset {member}', 'ZCOUNT zset {i} +inf'],
    ...['ZRANGE zset 0 -1', 'ZRANGE zset 0 -1 WITHSCORES', 'ZREVRANGE zset 0 4 WITHSCORES'],
    ...['ZRANGEBYSCORE zset {i} +inf LIMIT 0 5', 'ZREVRANGEBYSCORE zset {i} -inf LIMIT 0 5'],
    ...['ZRANGESTORE c zset 0 -1', `ZREMRANGEBYRANK zset {i} {i}; ${PUT_BACK}`],
    ...[`ZREMRANGEBYSCORE zset {i} {i}; ${PUT_BACK}`, 'ZRANDMEMBER zset 5 WITHSCORES'],
    ...['ZPOPMIN zset', 'ZMPOP 1 zset MIN', 'BZPOPMIN zset 1', 'BZMPOP 1 1 zset MIN'].map(
      (pop) => `ZADD zset -1 x; ${pop}`,
    ),
    ...['ZPOPMAX zset', 'BZPOPMAX zset 1'].map((pop) => `ZADD zset {new} x; ${pop}`),
    ...['ZUNION', 'ZINTER', 'ZDIFF'].flatMap((name) => [
      `${name} 2 zset b WITHSCORES`,
      `${name}STORE c 2 zset b`,
    ]),
    ...[`ZSCAN zset 0 ${WHOLE}`, 'ZINTERCARD 2 zset b', 'ZINTER 2 zset few'],
    ...ofKey('zset'),
  ],
};

const words: Family = {
  sizes: sets.sizes,
  fill: (inputs) => adding('ZADD words', inputs.elements, (i) => ['0', inputs.member(i)]),
  cases: [
    ...['ZRANGEBYLEX words [{member} + LIMIT 0 5', 'ZREVRANGEBYLEX words [{member} - LIMIT 0 5'],
    'ZLEXCOUNT words [{member} +',
    'ZREMRANGEBYLEX words [{member} [{member}; ZADD words 0 {member}',
  ],
};

/** A grid with 70 places in each row, about 1 km apart. */
const places: Family = {
  sizes: COUNTS,
  fill: ({ elements }) =>
    adding('GEOADD places', elements, (i) => [
      `${13 + (i % 70) / 70}`,
      `${52 + Math.floor(i / 70) / 100}`,
      `p${i}`,
    ]),
  cases: [
    ...['GEOADD places 13.{j} 52.{i} p{i}', 'GEOPOS places p{i}', 'GEOHASH places p{i}'],
    ...['GEODIST places p{i} p{j}', 'GEOSEARCH places FROMMEMBER p{i} BYRADIUS 5 km'],
    'GEOSEARCH places FROMLONLAT 13 52 BYBOX 30 30 km ASC WITHDIST WITHCOORD',
    'GEOSEARCH places FROMLONLAT 13 52 BYRADIUS 200 km ASC COUNT 5',
    'GEOSEARCHSTORE c places FROMMEMBER p{i} BYRADIUS 5 km',
    ...['GEORADIUS', 'GEORADIUS_RO'].map((name) => `${name} places 13 52 5 km`),
    ...['GEORADIUSBYMEMBER', 'GEORADIUSBYMEMBER_RO'].map((name) => `${name} places p{i} 5 km`),
  ],
};

const ADD = 'XADD stream {new}-1 f {value}';
const TAKE = `${ADD}; XREADGROUP GROUP group ann STREAMS stream >`;

/** All entries are pending. */
const streams: Family = {
  sizes: hashes.sizes,
  fill: ({ elements, value }) => [
    ...times(elements, (i) => ['XADD', 'stream', `${i}-1`, 'f', value]),
    'XGROUP CREATE stream group 0'.split(' '),
    'XREADGROUP GROUP group ann STREAMS stream >'.split(' '),
  ],
  cases: [
    ...['XADD stream MAXLEN {elements} * f {value}', 'XADD stream MAXLEN ~ {elements} * f {value}'],
    ...['XLEN stream', 'XRANGE stream - +', 'XRANGE stream {i} + COUNT 5'],
    ...['XREVRANGE stream + - COUNT 5', 'XREAD COUNT 5 STREAMS stream {i}'],
    ...[`${ADD}; XDEL stream {new}-1`, `${ADD}; XDELEX stream IDS 1 {new}-1`],
    ...[`${ADD}; XTRIM stream MAXLEN {elements}`, 'XSETID stream {new}-1'],
    ...['XGROUP CREATE stream new $; XGROUP DESTROY stream new', 'XGROUP SETID stream group $'],
    'XGROUP CREATECONSUMER stream group bob; XGROUP DELCONSUMER stream group bob',
    `${TAKE}; XACK stream group {new}-1; XDEL stream {new}-1`,
    `${TAKE}; XACKDEL stream group IDS 1 {new}-1`,
    ...['XREADGROUP GROUP group ann COUNT 5 STREAMS stream {i}', 'XPENDING stream group'],
    ...['XPENDING stream group {i} + 5', 'XCLAIM stream group bob 0 {i}-1'],
    'XAUTOCLAIM stream group bob 0 {i} COUNT 5',
    ...differing('XINFO STREAM stream', 'XINFO GROUPS stream', 'XINFO CONSUMERS stream group'),
    ...differing('XINFO STREAM stream FULL'),
    ...ofKey('stream'),
  ],
};

export const collectionFamilies: readonly Family[] = [
  ...[hashes, lists, sets, numberSets, sortedSets, words, places, streams],
];
