import { USER } from '../fixture.ts';
import { type Request, transaction, type Writer, wordsOf } from './writer.ts';

const CENTURY_SECONDS = 100 * 365 * 86_400;
/** The first day of the year 2200. */
const FAR_MS = 7_258_118_400_000;

const count = <T>(length: number, item: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => item(at));
/** More than a collection keeps in one block. */
const many = (item: (at: number) => (string | number)[]) => count(600, item).flat();

/**
 * Everything that a cluster can store, by the feature level that brought it. Each `@` in a word stands
 * for a prefix.
 */
const DATA: Readonly<Record<number, readonly Request[]>> = {
  1: [
    'SET @text hello',
    ['SET', '@empty', ''],
    ['SET', '@bytes\x00\xff\r\n', '\x00\xfe\xff\r\n'],
    ['SET', '@caf\xc3\xa9', 'na\xc3\xafve "text"'],
    'MSET @a 1 @b 2 @c 3 @d 4 @e 5',
    'MSETNX @f 6 @g 7',
    'SETNX @a 9',
    'SET @a 10 IFEQ 1',
    'GETSET @b 20',
    'GETDEL @c',
    'DELEX @d IFEQ 4',
    'DEL @e @missing',
    'RENAME @f @renamed',
    'COPY @g @copied',
    'INCRBY @integer 9223372036854775807',
    'DECR @negative',
    'INCRBYFLOAT @float 0.1',
    'APPEND @text ,world',
    'SETRANGE @long 20000 end',
  ],
  2: [
    `SET @ttl:relative value EX ${CENTURY_SECONDS}`,
    `SET @ttl:absolute value PXAT ${FAR_MS}`,
    'SET @ttl:absolute kept KEEPTTL',
    `SETEX @ttl:removed ${CENTURY_SECONDS} value`,
    'PERSIST @ttl:removed',
    `EXPIRE @copied ${CENTURY_SECONDS}`,
    'SET @ttl:expired value PX 1',
    'SET ~@hour value EX 3600',
    transaction('INCR @sold', 'DECR @stock'),
  ],
  3: [
    ['SCRIPT', 'LOAD', "return 'loaded as @'"],
    ['EVAL', "return redis.call('SET', KEYS[1], 'by @' .. math.random(1000))", 1, '@scripted'],
    'PUBLISH @news hello',
  ],
  5: [
    ['ACL', 'SETUSER', USER.name, 'on', `>${USER.password}`, '~*', '&*', '+get'],
    'ACL SETUSER @reader on nopass %R~@* &@news +get +mget',
    'ACL SETUSER @disabled off >first >second ~@* +set',
    'ACL SETUSER @deleted on',
    'ACL DELUSER @deleted',
  ],
  7: [
    'SETBIT @bits 42 1',
    'BITFIELD @bits INCRBY u8 0 200',
    'HSET @hash name Ann city Rome token abc gone 1',
    'HINCRBYFLOAT @hash balance 0.25',
    'HDEL @hash gone',
    `HPEXPIREAT @hash ${FAR_MS} FIELDS 1 token`,
    ['HSET', '@hash:large', ...many((at) => [`field${at}`, at])],
    `HEXPIRE @hash:large ${CENTURY_SECONDS} FIELDS 2 field1 field599`,
    'SADD @set red green blue',
    'SADD @set:integers 3 1 2 -7',
    ['SADD', '@set:large', ...many((at) => [`member${at}`])],
    'SPOP @set:large 3',
    'SUNIONSTORE @set:union @set @set:integers',
    'ZADD @zset 1.5 ann -inf bob inf eve 1e-7 joe',
    ['ZADD', '@zset:large', ...many((at) => [at % 7, `member${at}`])],
    'ZPOPMIN @zset:large 2',
    ['RPUSH', '@list', 'a', '', '\xff', 'x'.repeat(1030), 'y'.repeat(9000)],
    ['RPUSH', '@list:large', ...many((at) => [`job${at}`])],
    'LMOVE @list:large @list LEFT RIGHT',
    `EXPIRE @list ${CENTURY_SECONDS}`,
    transaction(...count(150, (at) => `XADD @stream ${at + 1}-0 round ${at}`)),
    'XADD @stream * type login user ann',
    'XDEL @stream 7-0',
    'XGROUP CREATE @stream workers 0',
    'XGROUP CREATECONSUMER @stream workers idle',
    'XREADGROUP GROUP workers w1 COUNT 5 STREAMS @stream >',
    'XACK @stream workers 1-0',
    'XCLAIM @stream workers w2 0 2-0',
    'XGROUP CREATE @stream:empty workers $ MKSTREAM',
  ],
  8: [
    'PFADD @visitors ann bob',
    ['PFADD', '@visitors:dense', ...count(2000, (at) => at)],
    'GEOADD @cities 13.4 52.52 berlin 2.35 48.86 paris',
    `MSETEX 2 @ttl:one 1 @ttl:other 2 EX ${CENTURY_SECONDS}`,
  ],
  9: [
    'SET @moved value',
    'MOVE @moved 1',
    'COPY @hash @hash DB 15',
    'COPY @ttl:absolute @ttl DB 15',
  ],
  10: ['ACL SETUSER @tenant on nopass ~* +get +select|1'],
  12: [`SET @lease holder NX EX ${CENTURY_SECONDS} LEASE`],
  16: [
    'SETRANGE @edited 20000 end',
    'APPEND @edited more',
    'COPY @edited @recalled',
    'DEL @recalled',
  ],
};

/** The settings of a cluster: the feature level that brought each, and two values. */
export const SETTINGS = [
  { name: 'maxmemory', level: 2, values: ['3gb', '2gb'] },
  { name: 'notify-keyspace-events', level: 3, values: ['Ex', 'KEA'] },
  { name: 'script-steps-max', level: 8, values: ['50000000', '60000000'] },
  { name: 'timeout', level: 15, values: ['3000', '4000'] },
] as const;

export const ROUNDS = ['snapshot', 'log'] as const;
/** The data is written twice: before the snapshot, and into the log after it. */
export type Round = (typeof ROUNDS)[number];

/** Writes all that the release can store. */
export async function writeData(writer: Writer, round: Round): Promise<void> {
  const withPrefix = (word: string) => word.replaceAll('@', `${round}:`);
  for (const [level, requests] of Object.entries(DATA)) {
    if (Number(level) > writer.level) continue;
    await writer.run(...requests.map((request) => wordsOf(request).map(withPrefix)));
  }
  for (const { name, level, values } of SETTINGS)
    if (level <= writer.level)
      await writer.run(`CONFIG SET ${name} ${values[ROUNDS.indexOf(round)]}`);
  if (writer.level >= 2)
    await writer.run(`ONCE ${await writer.run('ONCE OPEN')} 1 INCR ${round}:once`);
}
