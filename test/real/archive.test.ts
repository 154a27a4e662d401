import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../until.ts';
import { Operator } from './operator.ts';

test('an archive goes on after kill -9, and after the only node that it was given has left', async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const [first, second] = [operator.address(0), operator.address(1)];
  const n1 = await operator.serve(`dkvs serve --name n1 --cluster n1=${first} --data n1`);
  const follow = (more: string) => `dkvs backup --connect ${first} --follow ${more}`;
  await operator.run(`dkvs set a 1 --connect ${first}`);
  const killed = operator.type(follow('archive'));
  await killed.prints(/is up to date/);
  assert.match(await operator.run(follow('archive')), /another "dkvs backup --follow" is running/);
  assert.match(await operator.run(follow('n1')), /n1 is not an archive/);
  assert.match(await operator.run(follow('other --keep 7')), /with a unit/);
  await killed.end('SIGKILL');

  const follower = operator.type(follow('archive --keep 7d --metrics-file archive.prom'));
  await follower.prints(/is up to date/);
  await operator.serve(`dkvs serve --name n2 --address ${second} --join ${first} --data n2`);
  const isVoter = async () =>
    /n2 .*voter/.test(await operator.run(`dkvs member list --connect ${first}`));
  await until(isVoter, () => 'the vote of n2');
  await operator.run(`dkvs transfer n2 --connect ${first}`);
  await follower.prints(/following n2/);
  assert.equal(await operator.type(`dkvs member remove n1 --connect ${second}`).ended(), 0);
  await n1.end('SIGKILL');
  await operator.run(`dkvs set b 2 --connect ${second}`);
  const writtenMs = Date.now();
  const metrics = () => readFileSync(join(operator.directory, 'archive.prom'), 'utf8');
  const caughtUpMs = () =>
    1000 * Number(/^dkvs_archive_caught_up\w+\{.*\} (.*)$/m.exec(metrics())![1]);
  await until(() => caughtUpMs() > writtenMs, metrics);
  assert.equal(await follower.end('SIGTERM'), 0);
  assert.match(await operator.run('dkvs snapshot verify archive'), /^ok: /);
});
