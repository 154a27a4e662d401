import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';
import { invalidScriptReply } from '../../../src/lua/redis/redis-script.ts';
import { compile } from '../../../src/lua/script.ts';
import { cases } from '../../lua/cases.ts';
import { ScriptGenerator } from '../../lua/generated-scripts.ts';
import { ScriptMutator } from '../../lua/mutated-scripts.ts';
import { ARGV, evaluate, KEYS } from '../../lua/scripts.ts';
import { respOf } from '../../protocol/written.ts';
import { missingTool } from '../../tools.ts';
import { RedisServer } from './redis-server.ts';

const skip = missingTool('redis-server');

const GENERATED = 3000;

/** Parts of replies to generated scripts that may differ. */
const differences: readonly [pattern: RegExp, what: string][] = [
  // The sign of NaN. Redis shows that of the processor.
  [/-?\bnan\b/gi, 'NaN'],
  // What `tostring` returns for a table or function.
  [/0x[0-9a-f]{12}/g, 'address'],
  // The name of an operand. Redis also has one for the results of `and` and `or`.
  [/(?:local|upvalue|global|field|method) '[^']*' \((a \w+ value)\)/g, '$1'],
  // The lengths of strings that contain one of these.
  [/\$\d+\r\n/g, ''],
];

const comparable = (reply: string): string =>
  differences.reduce((text, [pattern, what]) => text.replace(pattern, what), reply);

const encoded = (reply: Reply): string => byteString(respOf(reply));

const ours = (source: string): string => encoded(evaluate(source));

describe('redis-server and DKVS reply the same', { skip }, () => {
  let redis: RedisServer;
  before(async () => {
    redis = await RedisServer.start();
  });
  after(() => redis.stop());

  async function theirs(sources: readonly string[]): Promise<string[]> {
    const requests = sources.map((source) => ['EVAL', source, '1', ...KEYS, ...ARGV]);
    return (await redis.ask(requests)).map((reply) => byteString(reply));
  }

  for (const [topic, list] of Object.entries(cases)) {
    it(`to scripts about ${topic}`, async () => {
      const replies = await theirs(list.map(({ source }) => source));
      for (const [i, { source }] of list.entries()) assert.equal(ours(source), replies[i], source);
    });
  }

  it('to generated scripts', async () => {
    const generator = new ScriptGenerator(1);
    const sources = Array.from({ length: GENERATED }, () => generator.script());
    const replies = await theirs(sources);
    for (const [i, source] of sources.entries()) {
      assert.equal(comparable(ours(source)), comparable(replies[i]!), source);
    }
  });

  it('to sources that may be invalid', async () => {
    const mutator = new ScriptMutator(1);
    const sources = Array.from({ length: GENERATED }, (_, i) =>
      i % 4 === 0 ? mutator.tokens() : mutator.mutated(),
    );
    // This compiles a script, but doesn't run it.
    const replies = await redis.ask(sources.map((source) => ['SCRIPT', 'LOAD', source]));
    for (const [i, source] of sources.entries()) {
      const script = compile(source);
      const hash: Reply = { kind: 'bulk', bytes: sha1Hex(bytesOf(source)) };
      const reply = script.kind === 'invalid' ? invalidScriptReply(script) : hash;
      assert.equal(encoded(reply), byteString(replies[i]!), source);
    }
  });
});
