import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { findRunning } from '../../../src/cli/local/running-cluster.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { LocalUser } from './local-user.ts';

test('a local cluster serves without a deleted node, and replaces it only when asked', async (t) => {
  const user = await LocalUser.create(t);
  await user.start();
  await user.run('dkvs set greeting hello');
  assert.match(await user.run('dkvs cluster replace n3', 1), /hasn't lost/);
  assert.match(await user.run('dkvs cluster replace n9', 2), /no node is named/);
  await user.stop();
  user.delete('n1');
  assert.match(await user.run('dkvs cluster replace n1', 5), /no cluster is running/);
  await user.start();
  await user.printed(/n1 IS DOWN/);
  assert.doesNotMatch(user.cluster.output, /kill the leader|To restart/);
  await user.run('dkvs append greeting !');
  assert.ok(!existsSync(user.path('n1')));
  await user.run(await user.printed(/\S.* cluster replace n1.*\n/));
  // In the end, no directory of the first start is left.
  for (const name of ['n2', 'n3', 'n1']) {
    user.delete(name);
    await user.run(`dkvs cluster replace ${name}`);
  }
  await user.stop();
  await user.start();
  assert.match(await user.run('dkvs get greeting'), /hello!/);
  assert.match(await user.run('dkvs member list'), /5 +n2.*voter\n.*6 +n3.*voter\n.*7 +n1.*voter/);
  await user.stop();

  user.delete('n2/state.0');
  user.delete('n2/state.1');
  assert.match(
    await user.run('dkvs cluster', 1),
    /n2 didn't start.*move dkvs-data\/n2 .* cluster replace n2\n/s,
  );
  user.delete('n2');
  user.delete('n3');
  const refusal = await user.run('dkvs cluster', 1);
  await user.run(/not a majority.*(dkvs restore .*\.\/restored)/s.exec(refusal)![1]!);
  await user.start('--data ./restored');
  assert.match(await user.run('dkvs get greeting'), /hello!/);
});

test('a node whose directory was moved away is restarted only when the directory is back', async (t) => {
  const user = await LocalUser.create(t);
  await user.start();
  await user.run('dkvs cluster kill n1');
  await user.printed(/To restart it/);
  const restart = `kill -USR2 ${user.cluster.process.pid}`;
  renameSync(user.path('n1'), user.path('moved'));
  await user.printed(/n1 IS DOWN/);
  await user.run(restart);
  await user.printed(/n1 IS DOWN.*n1 IS DOWN/s);
  assert.ok(!existsSync(user.path('n1')));
  renameSync(user.path('moved'), user.path('n1'));
  await user.printed(/n1 has a data directory again/);
  await user.run(restart);
  await user.printed(/directory again.*n1 +\S+ +(follower|leader)/s);
});

test('with TLS and users, a replacement needs an administrator', async (t) => {
  const user = await LocalUser.create(t);
  await user.start('--tls');
  const tls = await user.printed(/export DKVS_TLS_CA=.*\n/);
  await user.run(`${tls}dkvs acl setuser boss on '>secret' '~*' '&*' +@all`);
  const login = '--user boss --password-file dkvs-data/password';
  writeFileSync(user.path('password'), 'secret\n');
  await user.run(`${tls}dkvs acl setuser default off ${login}`);
  user.delete('n3');
  assert.match(await user.run('dkvs cluster replace n3', 7), /--user/);
  await user.run(`dkvs cluster replace n3 ${login}`);
  assert.doesNotMatch(user.cluster.output, /TLS is off/);
  await user.stop();
  await user.start();
  await user.printed(/has certificates, but TLS is off without --tls/);
});

test('a second start says where the cluster runs', async (t) => {
  const user = await LocalUser.create(t);
  await user.start('--nodes 1');
  const places = [await user.printed(/http:\S+/), await user.printed(/redis:\S+/)];
  for (const flags of ['', `--port ${user.port + 1}`]) {
    const output = await user.run(`dkvs cluster ${flags}`, 1);
    for (const part of ['already running', user.operator.address(0), ...places])
      assert.ok(output.includes(part), output);
  }
  const { port } = findRunning(user.path(''))!;
  assert.equal((await fetchWhole(`http://127.0.0.1:${port}`, { method: 'POST' })).status, 403);

  // Neither a copy of the file nor the file of a killed cluster prevents a start.
  const file = user.path('running.json');
  cpSync(file, user.path('copy/running.json'));
  assert.equal(findRunning(user.path('copy')), null);
  const left = readFileSync(file);
  await user.stop();
  assert.ok(!existsSync(file));
  writeFileSync(file, left);
  await user.start();
});
