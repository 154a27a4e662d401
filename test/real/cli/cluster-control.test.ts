import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { TypedLine } from '../../../src/cli/demo/inline-connection.ts';
import { checkPorts, localMembers } from '../../../src/cli/local/local-ports.ts';
import { findRunning } from '../../../src/cli/local/running-cluster.ts';
import { isRunning, type ProcessIdentity } from '../../../src/nodejs/lock/process-identity.ts';
import { until } from '../../until.ts';
import { LocalUser } from './local-user.ts';

/** Sends one command, without a retry. */
async function ask(port: number, command: string): Promise<string | null> {
  const line = await TypedLine.open({ name: '', host: '127.0.0.1', port, peerPort: 0 });
  return await line.ask(command).finally(() => line.close());
}

/** Waits for the process of a cluster, which is ended after the test even if that fails. */
async function processOf(t: TestContext, user: LocalUser): Promise<ProcessIdentity> {
  const { owner } = await until(
    () => findRunning(user.path('')),
    () => 'running.json',
  );
  t.after(() => void (isRunning(owner) && process.kill(owner.pid, 'SIGKILL')));
  return owner;
}

const ends = (owner: ProcessIdentity) =>
  until(
    () => !isRunning(owner),
    () => 'the end of the cluster',
  );

test('a script starts a cluster in the background, breaks it by name, and stops it', async (t) => {
  const user = await LocalUser.create(t);
  // `run` also waits until no process has the command's output any more.
  assert.match(
    await user.run('dkvs cluster --background'),
    /runs in the background.* cluster stop\n/,
  );
  assert.equal(await ask(user.redisPort, 'INCR visits'), ':1\r\n');
  await processOf(t, user);
  assert.match(await user.run('dkvs cluster --background', 1), /already running.* cluster stop\n/s);

  assert.equal(await user.run('dkvs cluster kill leader'), 'n1 was killed.\n');
  await assert.rejects(ask(user.port, 'PING'), /ECONNREFUSED/);
  assert.match(await user.run('dkvs cluster kill n1', 1), /n1 is down already/);
  assert.match(await user.run('dkvs cluster kill n9', 2), /the nodes are n1, n2 and n3/);
  assert.equal(await user.run('dkvs incr visits'), '2\n');
  assert.equal(await user.run('dkvs cluster restart n1'), 'n1 has restarted.\n');
  const pidOfFirst = async () =>
    /process_id:\d+/.exec(await user.run(`dkvs info server --connect 127.0.0.1:${user.port}`))![0];
  const before = await pidOfFirst();
  await user.run('dkvs cluster restart n1');
  assert.notEqual(await pidOfFirst(), before);
  assert.equal(await user.run('dkvs cluster stop n2'), 'n2 has stopped.\n');
  assert.equal(await user.run('dkvs incr visits'), '3\n');

  user.delete('n2');
  assert.match(await user.run('dkvs cluster restart n2', 1), /cluster replace n2/);
  assert.match(await user.run('dkvs cluster replace n2'), /n2 was replaced/);
  assert.equal(await user.run('dkvs cluster stop'), 'The cluster has stopped.\n');
  await checkPorts(localMembers(user.port, 5), '');
  assert.match(await user.run('dkvs cluster stop', 5), /no cluster is running/);
  const log = (name: string) => readFileSync(user.path(`logs/${name}.log`), 'utf8');
  assert.match(log('cluster'), /n1 has ended: killed on request/);
  assert.match(log('n3'), /"level":"warn".*Lost the connection to n1/);
  assert.match(log('gateway'), /"node":"gateway"/);

  await user.run('dkvs cluster start --background');
  assert.equal(await ask(user.redisPort, 'INCR visits'), ':4\r\n');
  // No command could stop it any more.
  const owner = await processOf(t, user);
  renameSync(user.path(''), `${user.path('')}-moved`);
  await ends(owner);
  assert.ok(!existsSync(user.path('')));
});

test('a command for the leader names the faulty nodes if there is no leader', async (t) => {
  const user = await LocalUser.create(t);
  await user.start();
  await user.run('dkvs cluster freeze n1');
  await user.run('dkvs cluster cut-off n2');
  const output = await user.run('dkvs cluster continue leader', 5);
  assert.match(output, /\n +n1 is frozen; n2 is cut off\n/);
  await user.run('dkvs cluster continue n1');
});

for (const [fault, remedy, state] of [
  ['freeze', 'continue', 'frozen'],
  ['cut-off', 'reconnect', 'cut off'],
] as const) {
  test(`${fault} takes the leader out of service until ${remedy}, and the gateway serves`, async (t) => {
    const user = await LocalUser.create(t);
    await user.start();
    assert.match(await user.run(`dkvs cluster ${fault} leader`), new RegExp(`^n1 is ${state}`));
    await user.shows(state, ['n1']);
    await user.shows('leader', ['n2', 'n3']);
    assert.equal(await ask(user.redisPort, 'INCR visits'), ':1\r\n');
    assert.match(
      await user.run(`dkvs cluster ${remedy} leader`, 1),
      new RegExp(`n[23] isn't ${state}\n +n1 is ${state}\n`),
    );
    await user.run(`dkvs cluster ${remedy} n1`);
    await until(
      async () => /follower(?!.*cut off)/.test(user.rowOf('n1')!),
      () => 'n1 to follow',
    );
    // Without this follower, a write needs n1.
    const follower = await user.shows('follower', ['n2', 'n3']);
    await user.run(`dkvs cluster kill ${follower}`);
    await until(
      async () => (await ask(user.redisPort, 'SET again 1')) === '+OK\r\n',
      () => 'a majority with n1',
    );
    assert.match(await user.run(`dkvs cluster ${fault} ${follower}`, 1), /is down\n.*restart/);
    await user.run(`dkvs cluster ${fault} n1`);
    await user.stop();
  });
}

test('a start in the background reports its failure, and leaves nothing running', async (t) => {
  const user = await LocalUser.create(t);
  const blocker = createServer().listen(user.port + 1, '127.0.0.1');
  const refusal = await user.run('dkvs cluster --background', 1).finally(() => blocker.close());
  assert.match(refusal, /^dkvs: port \d+ is already in use\n.*--port 8001\n$/);
  mkdirSync(user.path('n2'));
  writeFileSync(user.path('n2/precious'), '');
  assert.match(
    await user.run('dkvs cluster --background', 1),
    /n2 didn't start.*not empty.*\n.*log is in/,
  );
  await checkPorts(localMembers(user.port, 5), '');
});

test('a start names a hung node that has outlived its cluster', async (t) => {
  const user = await LocalUser.create(t);
  await user.run('dkvs cluster --background --nodes 1');
  const owner = await processOf(t, user);
  const pid = Number(/process_id:(\d+)/.exec(await user.run('dkvs info server'))![1]);
  process.kill(pid, 'SIGSTOP');
  try {
    process.kill(owner.pid, 'SIGKILL');
    await ends(owner);
    const refusal = await user.run('dkvs cluster --background', 1);
    assert.match(refusal, new RegExp(`n1 still runs.*kill -9 ${pid} `, 's'));
  } finally {
    process.kill(pid, 'SIGKILL');
  }
});

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test(`a cluster that doesn't serve yet ends when its starter gets ${signal}`, async (t) => {
    const user = await LocalUser.create(t);
    const starter = user.type('DKVS_ELECTION_TIMEOUT=60s dkvs cluster --background');
    const owner = await processOf(t, user);
    assert.notEqual(await starter.end(signal), 0);
    await ends(owner);
    await checkPorts(localMembers(user.port, 5), '');
  });
}

test('with TLS and users, a cluster in the background uses the login of its start', async (t) => {
  const user = await LocalUser.create(t);
  const [tls] = /export DKVS_TLS_CA=.*\n/.exec(
    await user.run('dkvs cluster --background --tls --nodes 1'),
  )!;
  await processOf(t, user);
  await user.run(`${tls}dkvs acl setuser default resetpass '>secret'`);
  assert.match(await user.run('dkvs cluster kill leader', 7), /name the node/);
  await user.run('dkvs cluster stop');
  writeFileSync(user.path('password'), 'secret\n');
  await user.run(
    'dkvs cluster --background --tls --user default --password-file dkvs-data/password',
  );
  await processOf(t, user);
  assert.equal(await user.run('dkvs cluster restart leader'), 'n1 has restarted.\n');
  await user.run('dkvs cluster stop');
});

test("a cluster in a terminal shows the nodes' warnings, and stops at a command", async (t) => {
  const user = await LocalUser.create(t);
  await user.start();
  await user.run('dkvs cluster kill n3');
  await user.printed(/^n1: Lost the connection to n3/m);
  await user.run('dkvs cluster stop');
  assert.equal(await user.cluster.ended(), 0);
  assert.match(user.cluster.stdout, /Stopped. The data is kept in \S+\n$/);
  assert.doesNotMatch(user.cluster.stdout, /Lost the connection to n[12]/);

  user.delete('n3');
  mkdirSync(user.path('n3'));
  writeFileSync(user.path('n3/.DS_Store'), '');
  await user.start();
  await user.printed(/n3 IS DOWN/);
  await user.run('dkvs cluster replace n3');
  rmSync(user.path(''), { recursive: true });
  await user.stop();
  assert.match(user.cluster.stdout, /Stopped. \S+ holds no data/);
});

test("a suspended cluster is reported, and doesn't carry out the request later", async (t) => {
  const user = await LocalUser.create(t);
  await user.start('--nodes 1');
  user.cluster.process.kill('SIGSTOP');
  assert.match(await user.run('dkvs cluster stop', 5), /doesn't answer.*Ctrl-Z/s);
  user.cluster.process.kill('SIGCONT');
  await user.run('dkvs cluster restart n1');
  await user.stop();
});
