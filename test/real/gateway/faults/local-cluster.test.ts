import { test } from 'node:test';
import { USUAL_MS } from '../../timing.ts';
import { missingLibraries } from './load.ts';
import { startLocalTrial } from './local-trial.ts';
import { LIBRARIES } from './users.ts';

test('clients and job queues at the gateway of dkvs cluster see a fault only as a delay', {
  skip: missingLibraries(),
}, async (t) => {
  const { trial, faults } = await startLocalTrial(t, LIBRARIES, USUAL_MS);
  // After a lost job, every later fault would wait for it in vain.
  let isIntact = true;
  for (const [title, fault] of Object.entries(faults)) {
    if (!isIntact) break;
    await t.test(`in a ${title} of each node`, async () => {
      isIntact = false;
      await trial.sufferInTurn(title, fault);
      isIntact = true;
    });
  }
  trial.recordWaits('gateway-waits-local.txt');
});
