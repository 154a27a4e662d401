import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Database, TooOldError } from '../../../src/api/index.ts';
import { missingTool } from '../../tools.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { GuidePage } from '../guide-page.ts';
import type { Program } from '../program.ts';
import { OPERATOR, Site } from '../site.ts';
import { changed, commandOf, onLoopback, PRODUCTION, setUp } from './production-site.ts';

// Follows the page on recovery twice, with one client that keeps writing. In the place of systemctl, it
// runs the commands of the units. The operator's machine has the archive.

const production = new GuidePage(PRODUCTION);
const page = new GuidePage('docs/operating/recovery.md');
const stepOf = (heading: string) => page.stepsOf(heading, 1)[0]!;
const steps = {
  setAside: stepOf('2. Set the old data aside'),
  save: stepOf('3. Save the newest data'),
  restore: stepOf('5. Restore every member'),
  check: stepOf('6. Check the users'),
  verify: stepOf('7. Archive again'),
};
const NODES = ['n1', 'n2', 'n3'];
const ADMIN = '--user admin --password-file /etc/dkvs/admin-password';

let site: Site;
let archiver: Program | undefined;
before(async () => {
  site = await Site.create(production, {
    '/var/lib/dkvs': 'data',
    '/etc/dkvs': 'secrets',
    '/mnt/offsite': 'offsite',
  });
});
after(async () => {
  await archiver?.end('SIGKILL');
  await site.close();
});

const run = (script: string) => site.run({ script, shown: null });
const read = (name: string) => readFileSync(site.file(OPERATOR, name), 'utf8');
const startNodes = () => site.runOnEach(commandOf('dkvs.service', 'ExecStart'), ...NODES);
const setUpMachines = () => NODES.map((_, i) => setUp(site, i + 1));

const copyOffSite = () => site.run(commandOf('dkvs-offsite.service', 'ExecStart'));

async function startArchiver(): Promise<void> {
  const unit = (key: string) => commandOf('dkvs-archive.service', key).script;
  const script = `set -a; . ${unit('EnvironmentFile')}\nexec ${unit('ExecStart')}`;
  archiver = site.start(site.toLocal(script, OPERATOR), OPERATOR);
  await archiver.prints(/is up to date/);
}

/** Writes one new key after the other, through all disasters. */
class Load {
  readonly acknowledged: { readonly key: string; readonly atMs: number }[] = [];
  isStopped = false;

  async run(db: Database, name: string): Promise<void> {
    for (let i = 0; !this.isStopped; i++) {
      const key = `app:load:${name}:${i}`;
      // A write that a disaster interrupts has promised nothing.
      await db.set(key, key).then(
        () => this.acknowledged.push({ key, atMs: Date.now() }),
        () => {},
      );
      await sleep(5);
    }
  }

  /** Waits for more writes in the archive. @returns the keys after `sinceMs` that it claims to have */
  async archived(sinceMs: number): Promise<readonly string[]> {
    const enough = () => {
      const [, seconds] = /^dkvs_archive_caught_up.* (.*)$/m.exec(
        read('data-archive/archive.prom'),
      )!;
      const writes = this.acknowledged.filter(
        ({ atMs }) => atMs >= sinceMs && atMs < 1000 * Number(seconds),
      );
      return writes.filter(({ atMs }) => atMs > startMs).length >= 100
        ? writes.map(({ key }) => key)
        : null;
    };
    const startMs = Date.now();
    return await until(enough, () => 'writes in the archive');
  }
}

/**
 * Steps 2 to 7.
 * @param sources what is left, as words of the operator's shell
 */
async function recover(sources: string): Promise<void> {
  await site.runOnEach(steps.setAside, OPERATOR, ...NODES);
  await run(`rm -rf left rescued.backup; mkdir left; cp -a ${sources} left/`);
  await site.run(steps.save);
  setUpMachines();
  await run('for node in n1 n2 n3; do cp rescued.backup ../$node/; done');
  const restore = changed(steps.restore, /--token \S+/, `--token ${new Date().toISOString()}`);
  const outputs = await Promise.all(NODES.map((name) => site.run(restore, name)));
  assert.equal(new Set(outputs.map((output) => /new cluster (\w+)/.exec(output)![1])).size, 1);
  await startNodes();
  assert.match(await site.run(steps.check), /user app on/);
  await startArchiver();
  await site.run(steps.verify);
}

it('the page "Recover a cluster" leads through two disasters', {
  skip: missingTool('openssl'),
}, async (t) => {
  assert.deepEqual(page.left, []);
  await site.run(onLoopback(production.stepsOf('Create the secrets', 1)[0]!));
  setUpMachines();
  await startNodes();
  await site.run(production.stepsOf('Create users', 2)[0]!);
  await site.run(production.stepsOf('Schedule backups', 1)[0]!);
  await run('cp backup-password /etc/dkvs/');
  await startArchiver();
  mkdirSync(site.file(OPERATOR, 'offsite'));

  const db = connect(site.toLocal('10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001', OPERATOR), {
    tls: { ca: read('secrets/ca.pem') },
    user: 'app',
    password: read('app-password').trim(),
    timeout: PATIENCE_MS,
  });
  const load = new Load();
  t.after(() => {
    load.isStopped = true;
    db.close();
  });
  for (const name of ['a', 'b', 'c', 'd']) void load.run(db, name);
  const assertKept = async (keys: readonly string[]) =>
    assert.deepEqual(await db.call('MGET', ...keys), keys);
  const flags = db.map<string>('app:flag:');
  await flags.set('a', 'kept');
  const mirror = await flags.mirror({ onProblem() {} });
  const mirrors = (value: string) =>
    until(
      () => mirror.get('a') === value,
      () => `${value} in the mirror`,
    );

  const beforeStep1 = `systemctl() { true; }\n${steps.setAside.script}`;
  assert.match(await site.run({ script: beforeStep1, shown: null }, 'n1'), /do step 1 first/);
  assert.ok(readdirSync(site.file('n1', 'data')).includes('state.0'));
  rmSync(site.file('n1', 'data-old'), { recursive: true });

  // Two disks are lost, and the survivor lags.
  await site.stop('n1');
  await copyOffSite();
  const [firstCopy] = readdirSync(site.file(OPERATOR, 'offsite'));
  const first = await load.archived(0);
  await site.lose('n2', 'n3');
  await archiver!.end('SIGTERM');
  const firstEndMs = Date.now();
  await recover('../n1/data-old/*/data data-old/*/archive offsite/*');
  await assertKept(first);

  // The whole site is lost, after changes that the copy lacks.
  const second = await load.archived(firstEndMs);
  const beforeCopyMs = Date.now();
  await load.archived(0);
  await copyOffSite();
  const [, copyEnd] = /^dkvs_archive_copy_end.* (.*)$/m.exec(read('data-archive/offsite.prom'))!;
  assert.ok(1000 * Number(copyEnd) >= beforeCopyMs && 1000 * Number(copyEnd) <= Date.now());
  await flags.set('a', 'lost');
  await mirrors('lost');
  const feed = await flags.changes();
  await run(`dkvs acl setuser admin resetpass '>a-later-password' ${ADMIN}`);
  writeFileSync(site.file(OPERATOR, 'secrets/admin-password'), 'a-later-password');
  await Promise.all([site.lose(...NODES), archiver!.end('SIGKILL')]);
  for (const name of ['data-archive', 'data-old'])
    rmSync(site.file(OPERATOR, name), { recursive: true });
  const secondCopy = readdirSync(site.file(OPERATOR, 'offsite')).find((id) => id !== firstCopy);
  await recover(`offsite/${secondCopy}`);
  await assertKept([...first, ...second, ...(await load.archived(Date.now()))]);
  await mirrors('kept');
  await assert.rejects(feed[Symbol.asyncIterator]().next(), TooOldError);
  assert.ok((await flags.changes()).from > feed.from + load.acknowledged.length, 'revisions rise');
  await run(`dkvs snapshot verify offsite/${firstCopy}`);
});
