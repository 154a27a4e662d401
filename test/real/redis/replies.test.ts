import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { DATABASES } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { parseDecimal } from '../../../src/base/numbers/decimal.ts';
import { commands } from '../../../src/protocol/commands/command-table.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { Cluster } from '../cluster.ts';
import { RawLink } from '../raw-link.ts';
import {
  bulkText,
  differences,
  InProcess,
  isError,
  isSameTime,
  noteApart,
  REFUSED_HERE,
} from './differences.ts';
import { CommandGenerator, type Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const COUNT = 25_000;
const LIVE_COUNT = 3000;
const BATCH = 500;

/** Other tests have these. */
const NOT_GENERATED = [
  // Redis 7 lacks most of these: newer-commands.test.ts and test/kv/commands/string-commands.test.ts.
  ...['delex', 'delifeq', 'digest', 'msetex', 'config|set'],
  // access.test.ts
  ...['acl|setuser', 'acl|deluser', 'acl|getuser', 'acl|list', 'acl|users'],
  // Not in any Redis.
  ...['getrev', 'keyrev', 'transaction'],
  // script-commands.test.ts
  ...['eval', 'evalsha', 'eval_ro', 'evalsha_ro', 'script|load', 'script|exists', 'script|flush'],
  ...['publish', 'spublish'],
  // key-events.test.ts
  'move',
  // collections.test.ts
  ...['sort', 'sort_ro'],
];
/** collections.test.ts, geo.test.ts and hyperloglog.test.ts generate these. */
const OTHER_GENERATOR: ReadonlySet<string> = new Set([
  'set',
  'sorted-set',
  'list',
  'stream',
  'geo',
  'hyperloglog',
]);
/** How a value is stored differs: test/kv/commands/hashes.test.ts. */
const INSPECTION = ['object|encoding', 'object|refcount', 'memory|usage'];
/** Redis 7 lacks them: newer-commands.test.ts. */
const NEWER = [
  ...['hgetex', 'hsetex', 'hgetdel', 'hexpire', 'hpexpire', 'hexpireat', 'hpexpireat', 'hpersist'],
  ...['httl', 'hpttl', 'hexpiretime', 'hpexpiretime'],
];

/** Whether Redis can store the number exactly: a multiple of 1/1024 with at most 60 bits. */
function isExactInRedis(text: string): boolean {
  const decimal = parseDecimal(text);
  if (decimal === null || decimal === 'infinite') return text === '';
  const units = decimal.units * 1024n;
  const divisor = 10n ** BigInt(decimal.scale);
  return units % divisor === 0n && BigInt.asIntN(60, units / divisor) === units / divisor;
}

interface Comparison {
  readonly words: Words;
  readonly ours: Buffer;
}

/** An example of each permitted difference, so that none is obsolete, and a reply of several parts. */
const EXAMPLES: readonly Words[] = [
  ['SET', 'gone', 'v', 'PXAT', '1'],
  ['DBSIZE'],
  ['SET', 'bits', 'v'],
  ['BITPOS', 'bits', '1', '0', 'x', 'x'],
  ['BITPOS', 'bits', '1', 'x', '0', 'BIT', 'x'],
  ['BITCOUNT', 'bits', 'x', '0', 'BIT', 'x'],
  ['COPY', 'bits', 'copy', 'DB', '1', 'x'],
  ['SETRANGE', 'bits', '999', 'v'],
  ['LCS', 'bits', 'bits', 'LEN'],
  ['SETRANGE', 'bits', '1000000', 'v'],
  ['MGET', 'bits', 'bits'],
  ['LCS', 'bits', 'bits', 'LEN'],
  ['DEL', 'bits'],
  ['GETEX', 'none', 'EX', '0'],
  ['EXPIRE', 'none', '0', '\0'],
  ['MSET', 'a', '1', 'b', '2', 'c', '3', 'd', '4'],
  ['KEYS', '*'],
  ['SCAN', '0'],
  ['SCAN', '0', 'COUNT', '1'],
  ['SCAN', '-5'],
  ['SCAN', '0\0'],
  ['RANDOMKEY'],
  ['RANDOMKEY'],
  ['RANDOMKEY'],
  ['HSET', 'fields', 'a', '1', 'b', '2', 'c', '3', 'd', '4'],
  ['HRANDFIELD', 'fields', '-30'],
  ['HSCAN', 'fields', '-5'],
  ['HSET', 'fields', ...Array.from({ length: 400 }, (_, i) => `${i}`.padEnd(70, 'x'))],
  ['HSCAN', 'fields', '0'],
  ['HKEYS', 'fields'],
  ['DEL', 'fields'],
  ['SET', 'f', '1000.1'],
  ['INCRBYFLOAT', 'f', '0.2'],
  ['SET', 'f', '1', 'PX', '1000000000'],
  ['PTTL', 'f'],
  ['SET', 'f', '1', 'PXAT', '9223372036854775807'],
  ['PEXPIRETIME', 'f'],
  ['DEL', 'f'],
];

/** No number here, but one in Redis. */
const HEXADECIMAL = /^[+-]?0x/i;

/** Requests for Redis, with the replies of DKVS. */
class Script {
  skipped = 0;
  readonly generator: CommandGenerator;
  readonly node = new InProcess(FEATURE_LEVEL);
  private batch: Comparison[] = [];

  constructor(seed: number) {
    this.generator = new CommandGenerator(seed);
  }

  examples(): Comparison[] {
    for (const words of EXAMPLES) this.add(words);
    return this.take();
  }

  next(): Comparison[] {
    while (this.batch.length < BATCH) {
      const words = this.generator.next();
      const name = words[0]!.toUpperCase();
      if (name === 'INCRBYFLOAT') this.addFloat(words);
      else if (name === 'HINCRBYFLOAT' && HEXADECIMAL.test(words[3] ?? '')) this.skipped++;
      else this.add(words);
    }
    return this.take();
  }

  private take(): Comparison[] {
    const batch = this.batch;
    this.batch = [];
    return batch;
  }

  private add(words: Words): Buffer {
    const ours = this.node.ask(words);
    const text = ours.toString('latin1');
    if (REFUSED_HERE.some((form) => form.test(text))) this.skipped++;
    else this.batch.push({ words, ours });
    return ours;
  }

  /** After a number that Redis can't store exactly, a SET makes both equal again. */
  private addFloat(words: Words): void {
    const [, key = '', increment = ''] = words;
    const before = bulkText(this.node.ask(['GET', key]));
    if (HEXADECIMAL.test(increment) || HEXADECIMAL.test(before)) {
      this.skipped++;
      return;
    }
    const ours = this.add(words);
    if (isError(ours)) return;
    if (![before, increment, bulkText(ours)].every(isExactInRedis)) this.add(['SET', key, '1.5']);
  }
}

const shown = (words: Words) => words.map((word) => JSON.stringify(word.slice(0, 60))).join(' ');

describe('the replies of DKVS and Redis', () => {
  const skip = missingTool('redis-server');

  it(`are equal for ${COUNT} generated commands`, { skip }, async (t) => {
    const redis = await RedisServer.start({ databases: `${DATABASES}` });
    after(() => redis.stop());
    const script = new Script(firstSeed);
    const explained = new Map<string, number>();
    const asked = new Set<string>();
    let compared = 0;
    while (compared < COUNT) {
      const startedMs = Date.now();
      const batch = compared === 0 ? script.examples() : script.next();
      const replies = await redis.ask(batch.map(({ words }) => words));
      noteApart(Date.now() - startedMs);
      batch.forEach(({ words, ours }, i) => {
        const theirs = replies[i]!;
        asked.add(words[0]!.toLowerCase());
        if (Buffer.compare(ours, theirs) === 0) return;
        const difference = differences.find(({ explains }) => explains(words, ours, theirs));
        const [us, them] = [ours, theirs].map((reply) =>
          JSON.stringify(reply.toString('latin1', 0, 300)),
        );
        assert.ok(
          difference !== undefined,
          `seed ${firstSeed}, command ${compared + i}: ${shown(words)}\n here  ${us}\n redis ${them}`,
        );
        explained.set(difference.why, (explained.get(difference.why) ?? 0) + 1);
      });
      compared += batch.length;
    }
    t.diagnostic(`${compared} compared, ${script.skipped} refused here and not sent`);
    for (const [why, count] of explained) t.diagnostic(`${count}: ${why}`);
    const unseen = differences.map(({ why }) => why).filter((why) => !explained.has(why));
    assert.deepEqual(unseen, [], 'a difference that is none any more');
    const left = commands
      .filter(({ name, where }) => where === 'replicated' && !asked.has(name))
      .filter(({ group }) => !OTHER_GENERATOR.has(group))
      .map(({ name }) => name);
    const expected = [...NOT_GENERATED, ...INSPECTION, ...NEWER];
    assert.deepEqual(left.sort(), expected.sort(), 'every command is compared');
  });

  it(`are the same from a running node, for ${LIVE_COUNT} commands`, async () => {
    const cluster = await Cluster.create({ size: 1, flags: () => ['--allow-flushall'] });
    after(() => cluster.close());
    await cluster.start('n1');
    await cluster.levelRaised();
    const link = new RawLink(await cluster.atNode('n1', 'admin').dial());
    const generator = new CommandGenerator(firstSeed);
    const node = new InProcess(FEATURE_LEVEL);
    for (let asked = 0; asked < LIVE_COUNT; asked += BATCH) {
      const batch = Array.from({ length: BATCH }, () => generator.next()).filter(
        // The reply depends on the log index, which elections change, too.
        ([name = '']) => !/^(RANDOMKEY|HRANDFIELD)$/i.test(name),
      );
      const startedMs = Date.now();
      const replies = await link.ask(batch);
      const expected = batch.map((words) => node.ask(words));
      noteApart(Date.now() - startedMs);
      batch.forEach((words, i) => {
        if (isSameTime(words, replies[i]!, expected[i]!)) return;
        assert.equal(replies[i]!.toString('latin1'), expected[i]!.toString('latin1'), shown(words));
      });
    }
    link.close();
  });
});
