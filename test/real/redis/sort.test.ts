import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { missingTool } from '../../tools.ts';
import { InProcess } from './differences.ts';
import { RedisServer } from './redis-server.ts';

const words = (line: string) => line.split(' ').filter(Boolean);

/** Redis defines no order for a set of texts, nor for equal weights with ALPHA, so neither occurs. */
const DATA = [
  'RPUSH list 3 1 20 5 4 1',
  'RPUSH texts b c a',
  'SADD set 3 1 20 5 4',
  'ZADD zset 1 3 2 1 2 20 4 5 5 4',
  'MSET string x w_1 9 w_20 10 w_3 7 w_4 80 w_a 2 w_b 3',
  ...['1', '20', '4', '5', 'a', 'c'].map((id, i) => `HSET h_${id} f ${12 - i}`),
].map(words);

const OPTIONS = [
  [
    '',
    'BY nosort',
    'BY #',
    'BY w_*',
    'BY h_*->f',
    'BY nosort BY w_*',
    'BY w_* BY nosort',
    'BY w_* BY h_*->f',
  ],
  ['', 'ASC', 'DESC', 'DESC ASC'],
  ['', 'ALPHA'],
  ['', ...['0 2', '1 -1', '-1 3', '2 0', '4 9', '9 1'].map((range) => `LIMIT ${range}`)],
  ['', 'GET w_*', 'GET # GET h_*->f GET none'],
];

const SCRIPT = "return redis.pcall('SORT', KEYS[1], unpack(ARGV))";

it('SORT replies as Redis does with every combination of its options', {
  skip: missingTool('redis-server'),
}, async (t) => {
  const redis = await RedisServer.startNewest();
  t.after(() => redis.stop());
  const node = new InProcess(FEATURE_LEVEL);
  const compare = async (batch: readonly string[][]) => {
    const theirs = await redis.ask(batch);
    for (const [i, command] of batch.entries())
      assert.equal(
        String(node.ask(command)),
        String(theirs[i]),
        `${command.join(' ')}, after ${batch[i - 1]?.join(' ')}`,
      );
  };
  await compare(DATA);
  const random = new Prng(1);
  const combinations = OPTIONS.reduce<string[][]>(
    (all, choices) =>
      all.flatMap((chosen) =>
        choices.map((one) => chosen.toSpliced(random.below(chosen.length + 1), 0, one)),
      ),
    [[]],
  );
  for (const options of combinations.map((chosen) => words(chosen.join(' ')))) {
    await compare(
      ['list', 'texts', 'set', 'zset', 'string', 'missing'].flatMap((key) => [
        [random.chance(0.5) ? 'SORT' : 'SORT_RO', key, ...options],
        ['EVAL', SCRIPT, '1', key, ...options],
        ['SORT', key, ...options, 'STORE', 'stored'],
        ['LRANGE', 'stored', '0', '-1'],
      ]),
    );
  }
});
