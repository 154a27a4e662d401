// A user of one package: `npm run packages` starts it with the package, the client and its URLs. It
// uses the package all the time and reports every outcome.

import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { clients } from './clients.mjs';

const PAUSE_MS = 200;
/**
 * A use may wait for ever, if its message was lost. The next one then begins beside it. The wait for that
 * doubles each time, or uses would pile up on a slow machine.
 */
const PATIENCE_MS = 150;
const PATIENCE_MAX_MS = 5000;

const [file, name, client, ...urls] = process.argv.slice(2);
const { [file]: quickStarts } = await import(`./${file}.mjs`);
// Loading all packages keeps a small machine busy, which would make the first ones time out.
process.send('loaded');
await once(process, 'message');
const use = await quickStarts[name](await clients[client](urls));

async function report(number) {
  const startedMs = Date.now();
  let error = null;
  try {
    await use(`${client}-${number}`);
  } catch (problem) {
    error = String(problem?.message ?? problem);
  }
  process.send({ number, startedMs, endedMs: Date.now(), error });
}

let patienceMs = PATIENCE_MS;
for (let count = 0; ; count++) {
  const isLate = await Promise.race([report(count), sleep(patienceMs, true)]);
  patienceMs = isLate ? Math.min(2 * patienceMs, PATIENCE_MAX_MS) : PATIENCE_MS;
  await sleep(PAUSE_MS);
}
