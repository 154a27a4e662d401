import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';

const OLD = 'the secret that everybody knows';
const NEW = 'the secret that nobody knows yet';

it('the peer secret of a running cluster changes one node at a time', {}, async () => {
  let directory = '';
  const file = (name: string) => join(directory, name);
  const before = () => [`--peer-secret-file=${file('old')}`];
  const during = () => [
    `--peer-secret-file=${file('new')}`,
    `--old-peer-secret-file=${file('old')}`,
  ];
  const after = () => [`--peer-secret-file=${file('new')}`];
  const secrets = new Map<string, () => readonly string[]>();
  const prepare = (path: string) => {
    directory = path;
    writeFileSync(file('old'), OLD);
    writeFileSync(file('new'), NEW);
  };
  const flags = (name: string) => ['--follower=proxy', ...(secrets.get(name) ?? before)()];
  await withCluster({ flags, prepare }, async (cluster) => {
    const load = cluster.startWriters(3, 'secret');
    for (const step of [during, after]) {
      for (const name of cluster.names) {
        await cluster.stop(name);
        secrets.set(name, step);
        await cluster.start(name);
        await cluster.caughtUp([name]);
        const enough = load.acknowledged + 50;
        await until(
          () => load.acknowledged >= enough || null,
          () => `writes after the restart of ${name}`,
        );
      }
    }
    await cluster.verify(load);
    const [follower] = cluster.others(await cluster.leader());
    await cluster.stop(follower!);
    secrets.set(follower!, before);
    await cluster.start(follower!);
    await until(
      () => /SECRET_WRONG/.test(cluster.log(follower!)) || null,
      () => `the refusal of ${follower}`,
    );
    assert.equal((await cluster.runningStatus(follower!)).leader, null);
  });
});
