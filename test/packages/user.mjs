// A user of one package: `npm run packages` starts it with the package, the client and the nodes. It
// uses the package all the time and reports every outcome.

import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { clients } from './clients.mjs';

const PAUSE_MS = 50;
/** A use may wait for ever, if its message was lost. The next one then begins beside it. */
const PATIENCE_MS = 150;

const [file, name, client, ...urls] = process.argv.slice(2);
const { [file]: quickStarts } = await import(`./${file}.mjs`);
const use = await quickStarts[name](await clients[client](urls));

async function report(id) {
  const startedMs = Date.now();
  let error = null;
  try {
    await use(id);
  } catch (problem) {
    error = String(problem?.message ?? problem);
  }
  process.send({ startedMs, endedMs: Date.now(), error });
}

for (let count = 0; ; count++) {
  await Promise.race([report(`${client}-${count}`), sleep(PATIENCE_MS)]);
  await sleep(PAUSE_MS);
}
