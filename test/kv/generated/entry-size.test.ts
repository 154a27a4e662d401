import assert from 'node:assert/strict';
import { it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import { amount, slow } from '../../amount.ts';
import { smallLimits, World } from '../../replica/world.ts';
import { firstSeed } from '../../seeds.ts';
import { loadBuild, THIS_BUILD } from './build.ts';
import { LogWriter } from './log-writer.ts';
import { drawRequest, requestText } from './requests.ts';
import { pick } from './syntax.ts';

const DRAWS_PER_COMMAND = amount(45, 180);

/** Makes the operands that equal one of them as long as a value. Zeros keep a number valid. */
function stretched(request: readonly string[], random: Prng): string[] {
  const chosen = [pick(random, request), pick(random, request)].filter(
    (word) => !/^[A-Z]/.test(word),
  );
  return request.map((word) =>
    chosen.includes(word) ? word.padStart(smallLimits.valueBytesMax, '0') : word,
  );
}

it('a node refuses generated commands that are longer than an entry, and goes on', {
  skip: slow,
}, async () => {
  const world = new World(1, 1);
  world.startAll();
  world.elect();
  world.upgraded();
  const log = new LogWriter(await loadBuild(THIS_BUILD), smallLimits, FEATURE_LEVEL);
  const random = new Prng(firstSeed);
  let sent = 0;
  for (const spec of replicatedCommands) {
    for (let i = 0; i < DRAWS_PER_COMMAND; i++) {
      const usual = drawRequest(spec, { type: 'list', shapes: ['small'] }, random);
      const request = stretched(usual, random);
      const record = log.recordOf({ request });
      if (typeof record === 'string' || record.length <= smallLimits.entryBytesMax) continue;
      const reply = world.client(world.leader!).ask(...request);
      assert.equal(world.nodes[0]!.failure, null, requestText(request));
      // The connection refuses a request that is much too long, so the search goes on.
      assert.match(reply, /^-ERR/, requestText(request));
      if (reply.endsWith(`the limit is ${smallLimits.entryBytesMax}`)) sent++;
    }
  }
  assert.ok(sent > 10, `only ${sent} commands were too long`);
});
