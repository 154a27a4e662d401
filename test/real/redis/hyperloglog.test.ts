import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { pick } from '../../kv/generated/syntax.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { InProcess } from './differences.ts';
import type { Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const COUNT = 1500;
const KEYS = ['a', 'b', 'c', 'd'];

function anyCommand(random: Prng): Words {
  const key = () => pick(random, KEYS);
  const keys = () => Array.from({ length: random.below(3) }, key);
  const element = () =>
    String.fromCharCode(...Array.from({ length: random.below(20) }, () => random.below(256)));
  const way = random.below(100);
  if (way < 8) return ['DEL', key()];
  if (way < 9) return pick(random, [['SADD'], ['SET']]).concat(key(), 'HYLL');
  if (way < 19) return ['PFMERGE', key(), ...keys()];
  if (way < 39) return ['PFCOUNT', key(), ...keys()];
  const length = pick(random, [0, 1, 1, 2, 10, 100, 300, 300, 1000]);
  return ['PFADD', key(), ...Array.from({ length }, element)];
}

/** The reply as text. A value loses its cached count, which only Redis updates. */
const shown = (reply: Buffer): string =>
  reply.toString('latin1').replace(/^(\$\d+\r\nHYLL.{4}).{8}/s, '$1');

it(`HyperLogLogs have the counts and the bytes of Redis, for ${COUNT} generated commands`, {
  skip: missingTool('redis-server'),
}, async () => {
  const redis = await RedisServer.startNewest();
  after(() => redis.stop());
  const node = new InProcess(FEATURE_LEVEL);
  const random = new Prng(firstSeed);
  const forms = new Set<string | undefined>();
  for (let i = 0; i < COUNT; i++) {
    const command = anyCommand(random);
    const requests = [command, ['GET', command[1]!]];
    const theirs = (await redis.ask(requests)).map(shown);
    const ours = requests.map((words) => shown(node.ask(words)));
    assert.ok(ours.join() === theirs.join(), `${i}: ${command[0]}: ${ours[0]} ${theirs[0]}`);
    forms.add(/HYLL(.)/s.exec(ours[1]!)?.[1]);
  }
  assert.ok(forms.has('\0') && forms.has('\x01'), 'dense and sparse values were compared');
});
