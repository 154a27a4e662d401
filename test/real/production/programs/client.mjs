// node client.mjs NAME PAUSE_MS: see ../load.ts. SETTING is the code that connects the client.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient } from 'redis';

const [name, pauseMs] = process.argv.slice(2);
const scope = { url: process.env.REDIS_URL, readFileSync, Redis, createClient };
const made = new Function(...Object.keys(scope), `return ${process.env.SETTING}`)(
  ...Object.values(scope),
);
const logged = (emitter) => emitter.on('error', (error) => console.error(String(error)));

if (name === 'worker') {
  // A job whose reply a fault has lost runs after its lock has expired. The default would take a minute.
  const options = { ...made, lockDuration: 10_000, stalledInterval: 5000, maxStalledCount: 10 };
  logged(new Worker('jobs', async ({ data }) => console.log(`done ${data.n}`), options));
} else {
  const client = logged(name === 'BullMQ' ? new Queue('jobs', made) : made);
  client.on('reconnecting', () => console.log('closed'));
  if (name === 'node-redis') await client.connect();
  const write = {
    ioredis: (n) => client.rpush(name, n),
    'node-redis': (n) => client.rPush(name, `${n}`),
    BullMQ: (n) => client.add('job', { n }),
  }[name];
  for (let n = 0; ; n++) {
    console.log(
      await write(n).then(
        () => `ok ${n}`,
        (error) => `failed ${n} ${error}`,
      ),
    );
    await sleep(Number(pauseMs));
  }
}
