import { test } from 'node:test';
import { USUAL_MS } from '../../timing.ts';
import { startTrial } from '../faults/cluster-trial.ts';
import { NAMES } from '../faults/trial.ts';
import { LISTENERS, missingListeners } from './listeners.ts';

test('subscribers of clients and frameworks stay connected, and get each message once', {
  skip: missingListeners(),
}, async (t) => {
  const { trial, faults } = await startTrial(t, LISTENERS, USUAL_MS);
  // After a lost message, every later fault could wait for it in vain.
  let isIntact = true;
  for (const title of ['kill', 'freeze', 'partition', 'restart'] as const) {
    if (!isIntact) break;
    await t.test(`in a ${title} of each node`, async () => {
      isIntact = false;
      // The leader has the subscribers.
      for (const name of NAMES) {
        await trial.makeLeader(name);
        await trial.suffer(title, faults[title], name);
      }
      isIntact = true;
    });
  }
  trial.recordWaits('gateway-waits-subscribers.txt');
});
