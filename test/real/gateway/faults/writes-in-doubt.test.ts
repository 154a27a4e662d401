import { test } from 'node:test';
import { missingTool } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { STEADY_MS } from '../../timing.ts';
import { startTrial } from './cluster-trial.ts';
import { NAMES } from './trial.ts';
import { NODE_LIBRARIES } from './users.ts';

test('ioredis and node-redis lose and repeat no INCR while each node is killed, even with writes in doubt', {
  skip: missingTool('perl'),
}, async (t) => {
  const { cluster, trial, faults } = await startTrial(t, NODE_LIBRARIES, STEADY_MS);
  const { freeze, kill } = faults;
  const followersOf = (leader: string) => NAMES.filter((name) => name !== leader);

  /** The followers read the leader's last entries only after its death, so it can't have answered them. */
  async function killBeforeCommit(leader: string): Promise<void> {
    await Promise.all(followersOf(leader).map(freeze.begin));
    const hasEntriesInDoubt = async () => {
      const { commitIndex, lastIndex } = await cluster.runningStatus(leader);
      // Each library has three connections whose commands all write.
      return lastIndex - commitIndex >= 6;
    };
    await until(hasEntriesInDoubt, () => 'entries that are not committed');
    await kill.begin(leader);
    await Promise.all(followersOf(leader).map(freeze.repair));
  }

  for (const name of followersOf(await trial.leader())) await trial.suffer('kill', kill, name);
  await trial.suffer('kill', { ...kill, begin: killBeforeCommit }, await trial.leader());
});
