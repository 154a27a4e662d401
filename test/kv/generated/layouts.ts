import { Prng } from '../../../src/base/prng.ts';
import { inScript, inTransaction } from './requests.ts';
import type { Scenario, Step } from './scenario.ts';
import { pick } from './syntax.ts';

/* Commands that take a few collections across the bounds of their layouts, in both directions: small,
 * off the heap, and trees of short and long blocks. Some run in transactions and scripts that fail. */

export const HASHES = ['a', 'b', 'c'];
/** One or two fields of these lengths take a hash across 512, 1,024 or 2,048 bytes. */
const FIELD_LENGTHS = [1, 1, 8, 90, 400, 500, 1000, 1030, 2040];
/** Lengths near those at which 32, two or one element fill a short or a long block. */
const ELEMENT_LENGTHS = [1, 60, 70, 510, 1030, 1030, 1030, 2100, 8200, 16_400];
const STEPS = 120;

const textOf = (random: Prng, length: number) => `${random.below(3)}`.repeat(length);

function drawHashCommand(random: Prng): string {
  const [key, other] = [0, 1].map(() => pick(random, HASHES));
  const field = () => `f${random.below(4)}`;
  const pair = () => `${field()} ${textOf(random, pick(random, FIELD_LENGTHS))}`;
  const changes = [
    `HSET ${key} ${pair()}`,
    `HSET ${key} ${pair()} ${pair()}`,
    `HDEL ${key} ${field()}`,
    `HINCRBY ${key} count 999`,
  ];
  const others = [
    `HGETALL ${key}`,
    `HSCAN ${key} 0 COUNT 2`,
    `HRANDFIELD ${key} 2 WITHVALUES`,
    `HGETDEL ${key} FIELDS 2 ${field()} ${field()}`,
    `HPEXPIRE ${key} ${pick(random, [30, 100_000])} FIELDS 1 ${field()}`,
    `HPERSIST ${key} FIELDS 4 f0 f1 f2 f3`,
    `PEXPIRE ${key} ${pick(random, [30, 100_000])}`,
    `RENAME ${key} ${other}`,
    `COPY ${key} ${other} REPLACE`,
    `DEL ${key}`,
    random.chance(0.1) ? 'FLUSHALL' : `HLEN ${key}`,
    random.chance(0.2) ? `SUNIONSTORE ${key} set` : `SADD set ${textOf(random, 700)}${field()}`,
  ];
  return pick(random, random.chance(0.6) ? changes : others);
}

function drawListCommand(random: Prng): string {
  const length = pick(random, ELEMENT_LENGTHS);
  const element = () => textOf(random, length);
  const count = Math.min(pick(random, [1, 5, 40]), Math.ceil(20_000 / length));
  const elements = Array.from({ length: count }, element).join(' ');
  const rank = random.below(60) - 30;
  return pick(random, [
    `RPUSH list ${elements}`,
    `RPUSH list ${elements}`,
    `LPUSH list ${elements}`,
    `${pick(random, ['LPOP', 'RPOP'])} list ${pick(random, [1, 3, 20])}`,
    `LSET list ${rank} ${element()}`,
    `LINSERT list ${pick(random, ['BEFORE', 'AFTER'])} ${element()} ${textOf(random, 1030)}`,
    `LREM list ${pick(random, [0, 2, -2])} ${element()}`,
    `LTRIM list ${random.below(5)} ${-1 - random.below(5)}`,
    `LRANGE list ${rank} ${rank + 1}`,
    random.chance(0.5) ? 'COPY list spare REPLACE' : 'LMOVE spare list LEFT RIGHT',
    `XADD stream MAXLEN ${pick(random, [20, 99, 99])} * job ${element()}`,
    `XADD stream * job ${element()}`,
    'XGROUP CREATE stream group 0',
    `XREADGROUP GROUP group ${pick(random, ['anna', 'ben'])} COUNT 2 STREAMS stream >`,
    'XAUTOCLAIM stream group anna 0 0 JUSTID',
  ]);
}

const drawCommand = (random: Prng): string[] =>
  (random.chance(0.6) ? drawHashCommand(random) : drawListCommand(random)).split(' ');

function drawRequest(random: Prng): string[] {
  const way = random.below(6);
  if (way < 3) return drawCommand(random);
  const transaction = inTransaction(
    Array.from({ length: 1 + random.below(4) }, () =>
      random.chance(0.3) ? inScript(drawCommand(random), random) : drawCommand(random),
    ),
  );
  return way === 3 ? transaction : inScript(transaction, random);
}

export function drawLayouts(seed: number): Scenario {
  const random = new Prng(seed);
  const actions = ['begin', 'continue', 'continue', 'restart'] as const;
  const steps: Step[] = Array.from({ length: STEPS }, () => ({
    request: drawRequest(random),
    afterMs: pick(random, [0, 0, 1, 40]),
    ...(random.chance(0.15) ? { snapshot: pick(random, actions) } : {}),
  }));
  // With a low limit on the work per entry, commands are stopped halfway.
  const limits = { replyBytesMax: 1_000_000, entryWorkMax: seed % 4 === 3 ? 60 : 50_000 };
  return { limits, steps };
}
