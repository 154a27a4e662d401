import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { NodeExit } from '../../../src/cli/local/supervisor.ts';
import { formatAddress } from '../../../src/client/address.ts';
import type { DkvsResult } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

/** The node whose data directory is changed. The other two must continue. */
const VICTIM = 'n3';

describe('a data directory', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start();
  });
  after(() => cluster.close());

  async function othersGoOn(key: string): Promise<void> {
    const leader = await cluster.leader(cluster.others(VICTIM));
    assert.equal((await cluster.ask(leader, 'SET', key, 'value')).text, 'OK');
  }

  /** Starts the victim, which must exit by itself. */
  async function startAndGiveUp(): Promise<NodeExit> {
    cluster.exits.delete(VICTIM);
    // It may have printed `ready` before it reached the others.
    await cluster.start(VICTIM).catch(() => {});
    return await until(
      () => cluster.exits.get(VICTIM) ?? null,
      () => `${VICTIM} to give up; it said:\n${cluster.log(VICTIM)}`,
    );
  }

  it('rejects a second process and names the id of the first', async () => {
    const { code, err } = await serve(cluster, { name: 'n1' });
    assert.equal(code, 1);
    assert.match(err, new RegExp(`process ${cluster.pid('n1')} has the directory .*/n1`));
  });

  it('rejects another node name and non-members', async () => {
    await cluster.stop(VICTIM);
    const wrongName = await serve(cluster, { name: 'n2', data: VICTIM });
    assert.equal(wrongName.code, 1);
    assert.match(wrongName.err, /^dkvs: this data directory belongs to n3, not to n2\n.*--name n3/);
    const wrongMembers = await serve(cluster, { name: VICTIM, more: 'n9=127.0.0.1:7009' });
    assert.equal(wrongMembers.code, 1);
    assert.match(
      wrongMembers.err,
      /^dkvs: n9 in --cluster is not a member of the cluster in this data directory\nTo add n9/m,
    );
    await cluster.start(VICTIM);
    await cluster.caughtUp([VICTIM]);
  });

  it('must not be empty for a node that has voted, which can return with its old data', async () => {
    const data = cluster.dataDirectory(VICTIM);
    await cluster.stop(VICTIM);
    renameSync(data, `${data}.kept`);
    const { code, lastLines } = await startAndGiveUp();
    assert.equal(code, 1);
    const said = lastLines.join('\n');
    assert.match(said, /^dkvs: n[12] knows n3 with another data directory/m);
    assert.match(said, /^ *Start n3 with the --data directory that it used before/m);
    await othersGoOn('emptied');
    rmSync(data, { recursive: true });
    renameSync(`${data}.kept`, data);
    await cluster.start(VICTIM);
    await cluster.caughtUp([VICTIM]);
  });

  for (const ago of [1, 2]) {
    it(`is refused at every start if it is a copy from ${ago} start(s) ago`, async () => {
      const data = cluster.dataDirectory(VICTIM);
      await cluster.stop(VICTIM);
      cpSync(data, `${data}.old`, { recursive: true, verbatimSymlinks: true });
      for (let i = 0; i < ago; i++) {
        await cluster.start(VICTIM);
        await cluster.caughtUp([VICTIM]);
        await cluster.stop(VICTIM);
      }
      renameSync(data, `${data}.kept`);
      renameSync(`${data}.old`, data);
      const { code, lastLines } = await startAndGiveUp();
      assert.equal(code, 1);
      const said = lastLines.join('\n');
      assert.match(said, /^dkvs: n[12] refuses this data directory: n3 was known at start/m);
      assert.match(said, /^ *Put the newest copy of the directory in its place/m);
      for (let again = 0; again < ago; again++) {
        const { code: next, err } = await serve(cluster, { name: VICTIM });
        assert.equal(next, 1);
        assert.match(err, /^dkvs: .*this is an old copy.*\n *Put the newest copy/m);
      }
      await othersGoOn('old');
      rmSync(data, { recursive: true });
      renameSync(`${data}.kept`, data);
      await cluster.start(VICTIM);
      await cluster.caughtUp([VICTIM]);
    });
  }
});

describe('a node that listens beyond loopback', () => {
  it('needs a secret or --insecure', async () => {
    const members = 'n1=192.0.2.1:7001,n2=192.0.2.2:7001,n3=192.0.2.3:7001';
    const line = ['serve', '--name=n1', `--cluster=${members}`, '--data=/nonexistent/never-made'];
    const { code, err } = await spawnDkvs(line);
    assert.equal(code, 2);
    assert.match(err, /^dkvs: 192\.0\.2\.1:7001 is not loopback.*say --insecure/s);
  });
});

interface ServeLine {
  readonly name: string;
  /** The node whose directory is used; its own by default. */
  readonly data?: string;
  /** Another member in `--cluster`. */
  readonly more?: string;
}

/** Runs a `dkvs serve` that must refuse to start. */
function serve(cluster: Cluster, { name, data, more }: ServeLine): Promise<DkvsResult> {
  const members = cluster.members.map((member) => `${member.name}=${formatAddress(member)}`);
  if (more !== undefined) members.push(more);
  const directory = join(cluster.directory, data ?? name);
  return spawnDkvs([
    'serve',
    `--name=${name}`,
    `--cluster=${members.join(',')}`,
    `--data=${directory}`,
  ]);
}
