import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { xxh3Hex } from '../../../src/kv/commands/strings/xxh3.ts';
import { bytes } from '../../protocol/chunks.ts';
import { firstSeed } from '../../seeds.ts';
import { InProcess, isError } from './differences.ts';
import { CommandGenerator, type Words } from './generated-commands.ts';
import { missingCurrentRedis } from './redis-replies.ts';
import { RedisServer } from './redis-server.ts';

/* The commands and options that Redis has got since 7.0. */

const COUNT = 10_000;
/** 2100, in seconds of Unix time. */
const FAR_AWAY = 4_102_444_800;

type Maker = (g: CommandGenerator) => Words;

const key = (g: CommandGenerator) => g.pick(['a', 'b', 'c']);
const value = (g: CommandGenerator) => g.pick(['', '1', 'hello', '\xff\0\x0f', 'long'.repeat(99)]);
const maybe = (g: CommandGenerator, ...choices: Words[]): Words => g.pick([[], ...choices]);
const seconds = (g: CommandGenerator) => g.pick([1, ...[0, 1, 2, 3].map((n) => FAR_AWAY + n)]);
const expiry = (g: CommandGenerator, ...others: Words[]): Words =>
  maybe(g, ['EXAT', `${seconds(g)}`], ['PXAT', `${seconds(g)}000`], ...others);

function condition(g: CommandGenerator): Words {
  const option = g.pick(['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE']);
  return [option, option.startsWith('IFD') ? xxh3Hex(bytes(value(g))) : value(g)];
}

/** A count, and then that many names, each with a value if `withValues`. */
function counted(g: CommandGenerator, withValues = false): Words {
  const items = g.some(3, () => (withValues ? [key(g), value(g)] : [key(g)]));
  return [`${items.length}`, ...items.flat()];
}

const fields = (g: CommandGenerator, withValues = false): Words => [
  'FIELDS',
  ...counted(g, withValues),
];
const when = (g: CommandGenerator): Words => maybe(g, ['NX'], ['XX'], ['GT'], ['LT']);

const MAKERS: Readonly<Record<string, readonly Maker[]>> = {
  strings: [
    (g) => [
      'SET',
      key(g),
      value(g),
      ...condition(g),
      ...maybe(g, ['GET']),
      ...expiry(g, ['KEEPTTL']),
    ],
    (g) => ['DELEX', key(g), ...maybe(g, condition(g), condition(g))],
    (g) => ['DIGEST', key(g)],
    (g) => ['MSETEX', ...counted(g, true), ...maybe(g, ['NX'], ['XX']), ...expiry(g, ['KEEPTTL'])],
    (g) => ['BITOP', g.pick(['DIFF', 'DIFF1', 'ANDOR', 'ONE']), key(g), ...g.some(3, () => key(g))],
    (g) => [g.pick(['GET', 'PEXPIRETIME']), key(g)],
    (g) =>
      g.pick([
        ['DEL', key(g)],
        ['HSET', 'c', 'f', 'v'],
      ]),
  ],
  'fields that expire': [
    (g) => [
      'HSETEX',
      key(g),
      ...maybe(g, ['FNX'], ['FXX']),
      ...expiry(g, ['KEEPTTL']),
      ...fields(g, true),
    ],
    (g) => ['HSET', key(g), key(g), value(g)],
    (g) => ['HGETEX', key(g), ...expiry(g, ['PERSIST']), ...fields(g)],
    (g) => ['HEXPIREAT', key(g), `${seconds(g)}`, ...when(g), ...fields(g)],
    (g) => ['HPEXPIREAT', key(g), `${seconds(g)}000`, ...when(g), ...fields(g)],
    (g) => [g.pick(['HGETDEL', 'HPERSIST', 'HEXPIRETIME', 'HPEXPIRETIME']), key(g), ...fields(g)],
    // The exact time that is left depends on the clocks, so these use a field without one.
    (g) => [g.pick(['HEXPIRE', 'HPEXPIRE']), key(g), '0', ...when(g), ...fields(g)],
    (g) => [g.pick(['HTTL', 'HPTTL']), key(g), 'FIELDS', '2', 'lasting', 'none'],
    (g) =>
      g.pick([
        ['DEL', key(g)],
        ['SET', 'c', 'v'],
        ['HSET', key(g), 'lasting', 'v'],
        ['HLEN', key(g)],
      ]),
  ],
};

describe('the replies of DKVS and a current Redis', { skip: missingCurrentRedis() }, () => {
  for (const [subject, makers] of Object.entries(MAKERS)) {
    it(`are equal for ${COUNT} newer commands on ${subject}`, async (t) => {
      const redis = await RedisServer.startNewest();
      t.after(() => redis.stop());
      const [generator, node] = [new CommandGenerator(firstSeed), new InProcess(FEATURE_LEVEL)];
      const requests = Array.from({ length: COUNT }, () => generator.pick(makers)(generator));
      const replies = await redis.ask(requests);
      assert.ok(replies.filter(isError).length < COUNT / 2);
      requests.forEach((words, i) => {
        const [ours, theirs] = [node.ask(words), replies[i]!].map((reply) =>
          reply.toString('latin1'),
        );
        if (words[0] === 'DELEX' && ours!.startsWith('-WRONGTYPE'))
          assert.match(theirs!, /^-ERR Key should be of string type/);
        else assert.equal(ours, theirs, `${i}: ${JSON.stringify({ words, ours, theirs })}`);
      });
    });
  }
});
