import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OLDEST_LIVE_LEVEL, OLDEST_LIVE_VERSION } from '../../../src/base/log/feature-level.ts';
import { RELEASE_TABLE } from '../../releases.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { production } from '../profile.ts';
import { DKVS } from '../program.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';

const { commit, version, level } = RELEASE_TABLE.findLast((row) => row.level < OLDEST_LIVE_LEVEL)!;

test(`a cluster of ${version} keeps serving without a node of this build, which can go back`, {
  skip: missingRelease(commit),
}, async () => {
  const old = await buildRelease(commit);
  let upgraded: string | null = null;
  const program = (name: string) => (name === upgraded ? DKVS : old);
  await withCluster({ program, profile: production() }, async (cluster) => {
    const writers = cluster.startWriters(2, 'old');
    const continues = () => {
      const enough = writers.acknowledged + 50;
      return until(
        () => writers.acknowledged >= enough,
        () => 'acknowledged writes',
      );
    };
    const leader = await cluster.leader();
    const [name] = cluster.others(leader) as [string];
    await continues();
    await cluster.stop(name, PATIENCE_MS);
    upgraded = name;
    await cluster.start(name);
    await until(
      () => cluster.log(name).includes(`upgrade all members to ${OLDEST_LIVE_VERSION} first`),
      () => `the advice of ${name}`,
    );
    const { lastIndex } = await cluster.runningStatus(name);
    await continues();
    assert.equal((await cluster.runningStatus(name)).lastIndex, lastIndex);
    assert.equal((await cluster.runningStatus(leader)).clusterLevel, level);

    await cluster.stop(name, PATIENCE_MS);
    upgraded = null;
    await cluster.start(name);
    await cluster.caughtUp();
    await cluster.verify(writers);
  });
});
