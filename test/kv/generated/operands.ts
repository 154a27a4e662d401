import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import type { CommandGroup } from '../../../src/kv/commands/command-info.ts';
import { CONSUMERS, element, FAT_BYTES, GROUP, START_MS } from './data.ts';

/* The values for the operands of commands, by the names that their syntax gives them. A name that isn't
 * here gets values of all kinds. */

export interface Values {
  readonly usual: readonly string[];
  readonly extreme: readonly string[];
}

const split = (text: string): string[] => text.split(' ');
const values = (usual: string, extreme: readonly string[]): Values => ({
  usual: split(usual),
  extreme,
});

const EDGES = [2n ** 31n, 2n ** 32n, 2n ** 53n, 2n ** 63n, 2n ** 64n];
const INTEGERS = [
  ...split('0 -1 -0 +1 01 1.5 x 5000 -5000 20000000 -800000'),
  '',
  ...EDGES.flatMap((edge) => [edge - 1n, edge, 1n - edge, -edge].map(String)),
];
/** A valid number, however long it is. */
export const LONG_NUMBER = element(1, true);
const FLOATS = [...split('inf -inf nan 1e308 -1e308 1e-320 -0 0x10 x'), '', LONG_NUMBER];
const ID_MAX = String(2n ** 64n - 1n);
const IDS = [
  ...split('0 0-0 0-1 - + $ > * 5-* (1-0 (0-0 1-x -1 18446744073709551616'),
  ...[ID_MAX, `${ID_MAX}-${ID_MAX}`, `(${ID_MAX}-${ID_MAX}`, `${ID_MAX}-*`, `1-${ID_MAX}`],
];
const FAT = [1, 2, 3, 4].map((i) => element(i, true));
const TEXTS = ['', '\0', '\xff\r\n', 'x'.repeat(1100), ...FAT, 'x'.repeat(2 * FAT_BYTES)];

const count = values('1 1 2 3 10 100 1000 100000', INTEGERS);
const index = values('0 0 1 2 -1 -2 150', INTEGERS);
const lastIndex = values('-1 -1 -1 1 -2 250', INTEGERS);
const text = values('1 2 3 4 5 6 7 8 150 299 new', TEXTS);
const score = values('0 1 2.5 -3 100', FLOATS);
const id = values('1-0 2-0 3-0 4-0 5-0 6-0 7 100-0', IDS);
const lowest = {
  id: values('- - 0 2-0', IDS),
  score: values('-inf -inf 0 (1', FLOATS),
  lex: values('- - [1 (2', ['+', '[', '1', `[${LONG_NUMBER}`]),
};
const highest = {
  id: values('+ + 5-0 200', IDS),
  score: values('+inf +inf 2 (100', FLOATS),
  lex: values('+ + [3 (8', ['-', '(', '1', `(${LONG_NUMBER}`]),
};

const KNOWN_SCRIPT = 'return #KEYS + #ARGV';
export const LOAD_SCRIPT = ['SCRIPT', 'LOAD', KNOWN_SCRIPT];
/** A small script whose result has gigabytes. */
const HUGE_RESULT =
  "local e, t = {err = ('x'):rep(1e6) .. '\\n'}, {} for i = 1, 5000 do t[i] = e end return t";
const SCRIPTS: Values = {
  usual: [KNOWN_SCRIPT, "return redis.call('TYPE', KEYS[1] or 'k')", 'return {KEYS, ARGV, 1.5}'],
  extreme: [
    ...['', 'error()', "return redis.error_reply('TRYAGAIN x')", 'local t = {} t[1] = t return t'],
    HUGE_RESULT,
  ],
};

const BY_NAME: readonly (readonly [names: string, Values])[] = [
  ['count limit length matches rank entries-read entries-added', count],
  ['index offset start', index],
  ['stop end', lastIndex],
  ['increment decrement', values('1 -1 5 1000', [...INTEGERS, ...FLOATS])],
  ['score weight', score],
  // Small scores stand for places in the south-western corner of the map.
  ['longitude', values('-180 -179.999 0 13.4 180', FLOATS)],
  ['latitude', values('-85.05112 -85.05 0 52.5 85.05112878', FLOATS)],
  ['radius width height', values('0 1 10 500 1e5', FLOATS)],
  ['timeout', values('0 1 0.01', [...INTEGERS, ...FLOATS])],
  ['field member member1 member2 element pivot value message argument arg', text],
  ['id last-id max-deleted-id', id],
  ['seconds', values(`1 100 ${START_MS / 1000 + 1} ${START_MS / 1000 + 100}`, INTEGERS)],
  ['ms milliseconds unix-ms', values(`1 50 9000 ${START_MS + 500} ${START_MS + 9000}`, INTEGERS)],
  ['min-idle-ms', values('0 0 0 100', INTEGERS)],
  ['cursor revision', values('0 0 0 1 17', INTEGERS)],
  ['database', values('0 1 1 15', ['16', ...INTEGERS])],
  ['bit', values('0 1', INTEGERS)],
  ['encoding', values('u8 i5 u1 i64 u63', split('u64 i0 i65 x'))],
  ['group', values(`${GROUP} ${GROUP} ${GROUP} ${GROUP} others`, TEXTS)],
  ['consumer', values(`${CONSUMERS.join(' ')} carl`, TEXTS)],
  ['type', values('string hash set zset list stream', TEXTS)],
  ['digest', values('0123456789abcdef', TEXTS)],
  [
    'pattern',
    values('* * 1* *:small # nosort string:* hash:small->* [1-3]?', [
      ...['', '[', '\\', `${'*0'.repeat(30)}x`, `*${'0'.repeat(200)}x`, '*'.repeat(FAT_BYTES)],
      ...['string:fat*', `[${'a'.repeat(FAT_BYTES)}]*`],
    ]),
  ],
  ['read', values('HGET HMGET HEXISTS SISMEMBER ZSCORE', ['HDEL', 'TRANSACTION', ...TEXTS])],
  ['reply', values('0 1', TEXTS)],
  ['script', SCRIPTS],
  ['sha1', values(sha1Hex(bytesOf(KNOWN_SCRIPT)), ['0'.repeat(40), ...TEXTS])],
  ['parameter', values('maxmemory maxmemory hz notify-keyspace-events', TEXTS)],
  ['username', values('alice bob', TEXTS)],
  ['rule', values('on off nopass ~* +@all -get &* reset', TEXTS)],
  ['channel shardchannel', values('news', TEXTS)],
];
const byName = new Map(
  BY_NAME.flatMap(([names, each]) => split(names).map((name) => [name, each] as const)),
);

const ANYTHING: Values = {
  usual: [count, text, score, id].flatMap(({ usual }) => usual),
  extreme: [...INTEGERS, ...FLOATS, ...IDS, ...TEXTS],
};

export const isKey = (name: string): boolean =>
  /^(key\d?|newkey|destkey|source|destination)$/.test(name);

/** @param words the whole sentence, whose keywords decide what some operands mean */
export function valuesOf(name: string, group: CommandGroup, words: readonly string[]): Values {
  const has = (pattern: RegExp) => words.some((word) => pattern.test(word));
  const isEnd = /^(stop|end|max)$/.test(name);
  if (isEnd || /^(start|min)$/.test(name)) {
    const isReversed = has(/^REV$/);
    const ends = isEnd === isReversed ? lowest : highest;
    if (group === 'stream') return ends.id;
    if (has(/^[A-Z]*LEX/)) return ends.lex;
    if (has(/^BYSCORE$/) || /^m/.test(name)) return ends.score;
  }
  if (name === 'threshold') return has(/^MINID$/) ? id : count;
  if (name === 'value' && group === 'bitmap') return values('0 1 1', INTEGERS);
  if (name === 'id' && has(/^STREAMS$/)) return values(has(/^GROUP$/) ? '> > 0 3' : '0 0 3 $', IDS);
  if (/^(id|last-id)$/.test(name) && !has(/^(group|numids)$/)) {
    return { usual: [...id.usual, '9000-0', '9001-0', '9002-0', '9003-5'], extreme: IDS };
  }
  return byName.get(name) ?? ANYTHING;
}
