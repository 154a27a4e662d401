import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { FEATURE_LEVEL, LEVEL_WITH } from '../../../src/base/log/feature-level.ts';
import { outputOfDkvs } from '../../cli/run-dkvs.ts';
import { RELEASE_TABLE } from '../../releases.ts';
import { ARCHIVE, type Fixture, isLasting, USER, unpack } from '../../stored/fixture.ts';
import { ROUNDS } from '../../stored/making/data.ts';
import { LIBRARY_LEVEL } from '../../stored/making/library-data.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { PLAIN } from '../profile.ts';
import { DKVS, Program } from '../program.ts';
import { RawLink } from '../raw-link.ts';

async function assertData(link: RawLink, { answers, settings }: Fixture): Promise<void> {
  const lasting = answers.filter(isLasting);
  const replies = await link.ask(
    lasting.flatMap(({ database, request }) => [['SELECT', `${database}`], request]),
  );
  for (const [at, answer] of lasting.entries())
    assert.deepEqual({ ...answer, reply: replies[2 * at + 1]!.toString('latin1') }, answer);
  assert.equal(await link.askText(['SELECT', '0']), '+OK\r\n');
  for (const [name, value] of Object.entries(settings))
    assert.equal((await link.askText(['CONFIG', 'GET', name])).split('\r\n')[4], value, name);
}

/** This build's library finds a job in each state, and finishes those that are due. */
async function assertQueues({ addresses }: Cluster): Promise<void> {
  await using db = connect(addresses, { timeout: PATIENCE_MS });
  for (const round of ROUNDS) {
    assert.deepEqual(await db.map(`${round}:map:`).get('ann'), { city: 'Rome', visits: [1, 2] });
    const queue = db.queue<string>(`${round}:mails`);
    assert.equal((await queue.get('failed'))?.error, 'no luck');
    assert.equal(await queue.retry('failed'), true);
    // The lease of the running job ends now, whatever the date is.
    assert.equal(
      await db.call('ZADD', `${round}:mails:queue:running`, 'XX', 'CH', 1, 'running'),
      1,
    );
    const done: string[] = [];
    const worker = queue.work((payload) => void done.push(payload), { onProblem: () => {} });
    await until(
      () => done.length === 3,
      () => `three jobs after ${done}`,
    );
    await worker.close();
    assert.deepEqual(done.sort(), ['fails', 'runs', 'waits']);
    assert.equal((await queue.get('delayed'))?.payload, 'is delayed');
  }
}

async function continueArchive(t: TestContext, cluster: Cluster): Promise<void> {
  const archive = join(cluster.directory, ARCHIVE);
  const archiver = new Program([...DKVS, 'backup', '--follow', archive, ...cluster.cliFlags]);
  t.after(() => archiver.end('SIGKILL'));
  await archiver.prints(/is up to date/);
  assert.equal(await archiver.end('SIGTERM'), 0);
  assert.match(await outputOfDkvs(['snapshot', 'verify', archive]), /^ok: /);
  assert.match(await outputOfDkvs(['export', '--from', archive, '--prefix=upgraded']), /"yes"/);
}

for (const { version, level, archive } of RELEASE_TABLE) {
  test(`a stopped cluster of ${version} starts with this build, and serves its data`, async (t) => {
    const cluster = await Cluster.create({ profile: PLAIN, program: () => DKVS });
    t.after(() => cluster.close());
    const fixture = unpack(version, cluster.directory);
    await cluster.startAll();
    for (const name of cluster.names) assert.match(cluster.log(name), /Recovered a snapshot/);
    await cluster.levelRaised();
    const leader = await cluster.leader();
    assert.equal((await cluster.runningStatus(leader)).clusterLevel, FEATURE_LEVEL);

    const link = new RawLink(await cluster.atNode(leader).dial());
    t.after(() => link.close());
    await assertData(link, fixture);
    assert.equal(await link.askText(['SET', 'upgraded', 'yes', 'EX', '3600']), '+OK\r\n');
    // A program that has ignored the error of SELECT would lose sight of its keys in a new database.
    const selected = await link.askText(['SELECT', '1']);
    assert.match(selected, level < LEVEL_WITH.databases ? /^-ERR SELECT is not allowed/ : /^\+OK/);
    if (level >= LEVEL_WITH.users) {
      assert.match(await link.askText(['AUTH', USER.name, 'a guess']), /^-WRONGPASS/);
      assert.equal(await link.askText(['AUTH', USER.name, USER.password]), '+OK\r\n');
    }
    if (level >= LIBRARY_LEVEL) await assertQueues(cluster);
    if (archive !== null) await continueArchive(t, cluster);
  });
}
