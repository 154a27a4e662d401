import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect, TooOldError } from '../../../src/api/index.ts';
import { packageRoot } from '../../../src/nodejs/package-root.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { GuidePage } from '../guide-page.ts';
import { Operator } from '../operator.ts';
import { shellWord } from '../program.ts';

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
  assert.match(await operator.run('dkvs export --from archive'), /"a".*\n.*"b"/);
});

test("a running cluster's past begins at a snapshot, if its log does", async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const node = `--name n1 --cluster n1=${operator.address(0)} --data n1`;
  const fixture = fileURLToPath(new URL('test/backup/archive/version-1', packageRoot));
  await operator.run(`dkvs restore ${shellWord(fixture)} --until 8 ${node}`);
  await operator.serve(`dkvs serve ${node}`);
  await operator.run(`dkvs del count --connect ${operator.address(0)}`);
  const exported = await operator.run(`dkvs export --until 9 --connect ${operator.address(0)}`);
  assert.match(exported, /"key":"count","value":"2"/);
});

test("the manual's copy outlives the archive's folder and its cluster", async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const page = new GuidePage('docs/operating/backup.md');
  const steps = [
    ...page.stepsOf('Copy the archive to another site', 2),
    ...page.stepsOf('Compress a backup', 1),
  ];
  const [copy, prune, compress] = steps.map(({ script }) => {
    const local = script.replaceAll('/mnt/', '').replaceAll('dkvs ', '"$PROGRAM" "$MAIN" ');
    return (address = '') =>
      operator.type(`set -e\nexport DKVS_CONNECT=${address}\n${local}`).ended();
  });
  assert.deepEqual(page.left, []);
  const pathOf = (name: string) => join(operator.directory, name);
  mkdirSync(pathOf('offsite'));
  const ids: string[] = [];
  for (const number of [0, 1, 2]) {
    const address = operator.address(number);
    await operator.serve(`dkvs serve --name n1 --cluster n1=${address} --data d${number}`);
    await operator.run(`dkvs set cluster ${number} --connect ${address}`);
    const follower = operator.type(`dkvs backup --follow archive --connect ${address}`);
    await follower.prints(/is up to date/);
    await follower.end('SIGTERM');
    assert.equal(await copy!(), 0);
    ids.unshift(readdirSync(pathOf('offsite')).find((id) => !ids.includes(id))!);
    rmSync(pathOf('archive'), { recursive: true });
    mkdirSync(pathOf('archive'));
    assert.notEqual(await copy!(), 0);
  }
  assert.equal(await compress!(operator.address(0)), 0);
  assert.equal(await prune!(), 0);
  const exports = readdirSync(pathOf('offsite')).map((id) =>
    operator.run(`dkvs export --from offsite/${id}`),
  );
  const values = (await Promise.all(exports)).map((text) => /"value":"(.)"/.exec(text)?.[1]);
  assert.deepEqual(values.sort(), ['0', '1', '2']);
  for (const sources of ['offsite', 'offsite/*']) {
    const refusal = await operator.run(`dkvs recover ${sources} --to rescued.backup`);
    const listed = [...refusal.matchAll(/: cluster (\w+), ends at 20/g)].map(([, id]) => id);
    assert.deepEqual(listed, ids, refusal);
  }
});

test('a mirror and an idle feed notice a second restore that reuses their revisions', async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const address = operator.address(0);
  const member = `--name n1 --cluster n1=${address}`;
  let node = await operator.serve(`dkvs serve ${member} --data old`);
  const db = connect(address, { timeout: PATIENCE_MS });
  t.after(() => db.close());
  const flags = db.map<string>('flag:');
  await flags.set('a', 'old');
  await operator.run(`dkvs backup old.backup --connect ${address}`);
  // Two spellings of one time give the same revisions, and different cluster ids.
  const time = new Date().toISOString();
  const restore = async (token: string) => {
    await node.end('SIGTERM');
    await operator.run(
      `dkvs restore old.backup ${member} --data ${token} --token ${token === 'first' ? time : time.replace('Z', '0Z')}`,
    );
    // The write comes first, at an address that the mirror doesn't know.
    const [serve, hidden] = [`dkvs serve ${member} --data ${token}`, operator.address(1)];
    node = await operator.serve(`${serve} --listen ${hidden}`);
    assert.match(await operator.run(`dkvs set flag:a '"${token}"' --connect ${hidden}`), /OK/);
    await node.end('SIGTERM');
    node = await operator.serve(serve);
    return await db.call('GETREV', 'flag:a');
  };
  const first = await restore('first');
  const told: unknown[] = [];
  const mirror = await flags.mirror({ onChange: ({ value }) => told.push(value), onProblem() {} });
  const feed = await flags.changes();
  assert.equal(`${await restore('second')}`, `${first}`.replace('first', 'second'));
  await until(
    () => mirror.get('a') === 'second',
    () => 'the value of the second cluster',
  );
  assert.deepEqual(told, ['second']);
  await assert.rejects(feed[Symbol.asyncIterator]().next(), TooOldError);
});
