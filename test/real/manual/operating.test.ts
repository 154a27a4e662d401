import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, describe, it } from 'node:test';
import { GuidePage } from '../guide-page.ts';
import { Site } from '../site.ts';

const page = new GuidePage('docs/operating/cluster.md');

describe('the page "Operating a cluster"', { skip: process.platform === 'win32' }, () => {
  let site: Site;
  let isIntact = true;

  /** Each task needs the cluster that the one before it has left. */
  function task(title: string, run: () => Promise<void>): void {
    it(title, async () => {
      assert.ok(isIntact, 'an earlier task has failed');
      isIntact = false;
      await run();
      isIntact = true;
    });
  }

  before(async () => {
    site = await Site.create(page, { '/var/lib/dkvs': 'data', '/etc/dkvs.secret': '../secret' });
    writeFileSync(site.file('secret'), 'the same on every machine', { mode: 0o600 });
  });
  after(() => site.close());

  task('starts a cluster', async () => {
    const [serve, list] = page.stepsOf('Start a cluster', 2);
    await site.runOnEach(serve!, 'n1', 'n2', 'n3');
    await site.run(list!);
    assert.equal((await site.dkvs('set greeting hello')).code, 0);
    assert.equal((await site.dkvs('set farewell bye')).code, 0);
  });

  task('adds a member', async () => {
    const [join] = page.stepsOf('Add a member', 1);
    await site.run(join!);
    await site.areVoters('n1 10.0.0.1', 'n2 10.0.0.2', 'n3 10.0.0.3', 'n4 10.0.0.4');
  });

  task('removes a member', async () => {
    const [dryRun, remove] = page.stepsOf('Remove a member', 2);
    await site.run(dryRun!);
    await site.run(remove!);
    assert.equal(await site.ended('n4'), 1);
    await site.areVoters('n1 10.0.0.1', 'n2 10.0.0.2', 'n3 10.0.0.3');
  });

  task('replaces a lost member, without which no other can be removed', async () => {
    const [replace] = page.stepsOf('Replace a lost member', 1);
    await site.lose('n3');
    const removal = await site.dkvs('member remove n2');
    assert.equal(removal.code, 1, removal.output);
    await site.run(replace!);
    await site.areVoters('n1 10.0.0.1', 'n2 10.0.0.2', 'n5 10.0.0.5');
    await site.restart('n5');
  });

  task('changes the address of one member, and of all', async () => {
    const [one, all, list] = page.stepsOf('Change addresses', 3);
    await site.stop('n2');
    await site.run(one!);
    await site.areVoters('n1 10.0.0.1', 'n2 10.0.1.2', 'n5 10.0.0.5');
    await site.stop('n1', 'n2', 'n5');
    await site.runOnEach(all!, 'n1', 'n2', 'n5');
    await site.areVoters('n1 10.0.2.1', 'n2 10.0.2.2', 'n5 10.0.2.5');
    await site.run(list!);
  });

  task('chooses the leader', async () => {
    const [transfer] = page.stepsOf('Choose the leader', 1);
    await site.run(transfer!);
  });

  it('starts a cluster with one node, which later starts like the others', async () => {
    const [alone, joining] = page.stepsOf('Start with one node', 2);
    const paths = { '/var/lib/dkvs': 'data', '/etc/dkvs.secret': '../secret' };
    const small = await Site.create(page, paths);
    try {
      writeFileSync(small.file('secret'), 'the same on every machine', { mode: 0o600 });
      await small.run(alone!);
      const join = joining!.script.replace(/--join \S+/, '--join 10.0.0.1:7001');
      for (const n of [2, 3]) {
        const script = join
          .replace('--name n1', `--name n${n}`)
          .replace('--address 10.0.0.1', `--address 10.0.0.${n}`);
        await small.run({ script, shown: null });
      }
      await small.areVoters('n1 10.0.0.1', 'n2 10.0.0.2', 'n3 10.0.0.3');
      const advice = /n1 was started with --cluster.*\n {2}--address 10\.0\.0\.1:7001 --join 10\./;
      assert.match((await small.dkvs('status')).output, advice);
      await small.stop('n1');
      await small.run(joining!);
      await small.areVoters('n1 10.0.0.1', 'n2 10.0.0.2', 'n3 10.0.0.3');
      assert.doesNotMatch((await small.dkvs('status')).output, /--address/);
    } finally {
      await small.close();
    }
  });

  it('has no other commands', () => {
    assert.deepEqual(page.left, []);
  });
});
