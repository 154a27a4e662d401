import { byteString } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../../src/base/limits.ts';
import { Prng } from '../../../src/base/prng.ts';
import { ELEMENTS_MAX } from '../../../src/kv/commands/checks.ts';
import type { ReplicatedCommand } from '../../../src/kv/commands/definitions.ts';
import { commandsMaxOf } from '../../../src/kv/commands/transaction.ts';
import { CONSUMERS, GROUP, TYPE_OF_GROUP, TYPES, type Type } from './data.ts';
import { isKey } from './operands.ts';
import { inTransaction, usualRequest } from './requests.ts';
import { type Scenario, SMALL_SETUP, subjectsOf } from './scenario.ts';
import { drawWords, parseSyntax, pick } from './syntax.ts';

/* Scenarios with a real node's limits on sizes. A key `type:mixed` has the longest element beside short
 * ones, and requests have the longest operands, or the most. */

const { commandKeysMax, entryBytesMax, keyBytesMax, replyBytesMax, valueBytesMax } = defaultLimits;
/** The real limit on work would allow a minute for one request. */
const limits = { entryBytesMax, keyBytesMax, valueBytesMax, entryWorkMax: 500_000 };

const LONGEST = byteString(new Prng(1).bytes(4096)).repeat(valueBytesMax / 4096);
const LONGEST_KEY = 'k'.repeat(keyBytesMax);
const isText = (name: string) =>
  /^(field|member\d?|element|pivot|value|message|arg|consumer)$/.test(name);

/** Creates a mixed key. Short elements come and go on both sides of the long one. */
function mixed(type: Type): string[][] {
  const lines = {
    string: ['SET K L'],
    hll: ['PFADD K L 1'],
    hash: ['HSET K 2 L', 'HSET K 1 1', 'HDEL K 1', 'HSET K 3 3'],
    set: ['SADD K L', 'SADD K 1', 'SREM K 1', 'SADD K 2 3'],
    zset: ['ZADD K 2 L', 'ZADD K 1 1', 'ZREM K 1', 'ZADD K 3 3'],
    list: ['RPUSH K L', 'LPUSH K 1', 'LPOP K', 'RPUSH K 2 3'],
    stream: [
      ...['XADD K 1 f 1', 'XADD K 2 f L', 'XADD K 3 f 3', `XGROUP CREATE K ${GROUP} 0`],
      `XREADGROUP GROUP ${GROUP} ${CONSUMERS[0]} COUNT 2 STREAMS K >`,
    ],
  }[type];
  const fill = (word: string) => (word === 'K' ? `${type}:mixed` : word === 'L' ? LONGEST : word);
  return ['DEL K', ...lines].map((line) => line.split(' ').map(fill));
}

/** @param wordsMax about how many words its longest list has */
function requestsOf(
  spec: ReplicatedCommand,
  type: Type,
  wordsMax: number,
  random: Prng,
): string[][] {
  const syntax = parseSyntax(spec.syntax);
  const usual = (words: readonly string[]) => {
    // Only the first source is long, and the others are short or missing.
    let sources = 0;
    const keyFor = (name: string, at: number) => {
      if (/^(new|dest)/.test(name)) return 'result';
      return [`${type}:mixed`, `${type}:small`][sources++] ?? `missing:${at}`;
    };
    return usualRequest(spec, words, keyFor, random);
  };
  const short = () => usual(drawWords(syntax, random, random.below(2)));

  const words = drawWords(syntax, random, 0);
  const withLongest = (isChosen: (name: string) => boolean, longest: string): string[][] => {
    const places = words.flatMap((word, at) => (isChosen(word) ? [at] : []));
    return places.length === 0 ? [] : [usual(words).with(pick(random, places), longest)];
  };

  const wide: string[][] = [];
  if (spec.syntax.includes('...')) {
    const seed = random.below(2 ** 30);
    const repeated = (repeats: number) => drawWords(syntax, new Prng(seed), repeats);
    const { length } = repeated(0);
    const each = Math.max(1, (repeated(8).length - length) / 8);
    wide.push(usual(repeated(Math.floor((wordsMax - length) / each))));
  }
  return [
    ...wide,
    short(),
    short(),
    ...withLongest(isKey, LONGEST_KEY),
    ...withLongest(isText, LONGEST),
  ];
}

/** Tries a few commands. In six rounds, each command has had the most arguments once. */
export function maximalScenario(seed: number): Scenario {
  const random = new Prng(seed);
  const anyType = pick(random, TYPES);
  let intact: Type | null = null;
  const requests = subjectsOf(seed).flatMap((spec, i) => {
    const type = TYPE_OF_GROUP[spec.group] ?? anyType;
    const setup = type === intact ? [] : mixed(type);
    intact = spec.isRead ? type : null;
    // The lists of TRANSACTION are nested, so their lengths multiply. LARGEST_ENTRIES has its maximum.
    const isWidest = i === 0 && spec.name !== 'transaction';
    const wordsMax = spec.keys.last < 0 ? commandKeysMax : ELEMENTS_MAX;
    return [...setup, ...requestsOf(spec, type, isWidest ? wordsMax : 400, random)];
  });
  return { limits, steps: [...SMALL_SETUP, ...requests].map((request) => ({ request })) };
}

const times = (count: number, line: string): string[][] => Array(count).fill(line.split(' '));
const between = (requests: readonly string[][]) =>
  inTransaction([['DECR', 'a'], ...requests, ['LRANGE', 'list:small', '0', '-1'], ['INCR', 'b']]);
const forMany = (words: string, end: string) => [
  'EVAL',
  `for i = 1, 30000 do redis.call(${words}) end ${end}`,
  '0',
];
const scenarioOf = (own: Scenario['limits'], ...requests: string[][]): Scenario => ({
  limits: own,
  steps: [...SMALL_SETUP, ...requests].map((request) => ({ request })),
});

/** Transactions and scripts at their own limits, and just beyond. */
export const LARGEST_ENTRIES: readonly Scenario[] = [
  scenarioOf(
    limits,
    ...mixed('string'),
    between(times(replyBytesMax / valueBytesMax - 1, 'GET string:mixed')),
    between(times(replyBytesMax / valueBytesMax, 'GET string:mixed')),
    between(times(1, 'APPEND string:mixed x')),
    between([LONGEST, LONGEST, LONGEST.slice(500)].map((value) => ['RPUSH', 'list', value])),
  ),
  scenarioOf(limits, between(times(commandsMaxOf(defaultLimits) - 3, 'INCR c'))),
  scenarioOf(
    { ...limits, entryWorkMax: 30_000 },
    ...mixed('string'),
    between(times(50, 'BITFIELD string:mixed INCRBY u8 0 1')),
  ),
  scenarioOf(
    {},
    forMany("'SET', i, i", 'error()'),
    forMany("'SET', i, i", ''),
    forMany("'DEL', i", 'error()'),
  ),
];
