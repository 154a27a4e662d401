import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { wordsOf } from '../../../src/cli/prompt/quoting.ts';
import { runDkvs } from '../run-dkvs.ts';

const errorOf = async (...argv: readonly string[]) =>
  (await runDkvs(argv, { expectedCode: 2 })).err;

describe('a mistaken command for a local cluster', () => {
  for (const [line, hint] of [
    ['stop', /run `dkvs cluster stop`/],
    ['restart n1', /run `dkvs cluster restart n1`/],
    ['start n2', /run `dkvs cluster restart n2`/],
    ['kill leader', /run `dkvs cluster kill leader`/],
    ['freeze n1', /run `dkvs cluster freeze n1`/],
    ['cluster cutoff n1', /did you mean `cut-off`/],
    ['cluster unfreeze n1', /did you mean `continue`/],
    ['cluster disconnect n1', /did you mean `cut-off`/],
    ['replace', /run `dkvs cluster replace NAME`/],
    ['start', /did you mean `cluster`/],
    ['cluster restrat n1', /did you mean `restart`/],
    ['cluster status', /`dkvs status`/],
    ['cluster start n1', /dkvs cluster restart n1/],
    ['cluster --http 7200', /--http=7200/],
    ['cluster kill', /needs the name of a node/],
    ['cluster kill n1 n2', /takes one node/],
    ['cluster --replace n1', /run: dkvs cluster replace NAME/],
    ['cluster --standalone-port off', /its name is --gateway-port/],
    ['serve --relayed', /leave it out/],
    ['cluster stop --port 8001', /only --data selects the cluster/],
  ] as const) {
    it(`gets a hint: dkvs ${line}`, async () => {
      assert.match(await errorOf(...line.split(' ')), hint);
    });
  }

  it('prints a pipe that sends exactly the arguments of CLUSTER KEYSLOT', async () => {
    for (const key of ["it's", 'two words', 'a\\n"b"\n$HOME', '']) {
      const [, command] = /to a node: (.*) \| dkvs\n/.exec(
        await errorOf('cluster', 'keyslot', key),
      )!;
      const line = execFileSync('sh', ['-c', command!], { encoding: 'utf8' });
      const words = wordsOf(line.slice(0, -1))!.map((word) => Buffer.from(word).toString());
      assert.deepEqual(words, ['CLUSTER', 'KEYSLOT', key]);
    }
  });
});
