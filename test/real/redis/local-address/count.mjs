// Counts for ever with a client's default settings, and prints each number or error on a line. BullMQ
// adds a job for each number, which its worker prints.
//
// Usage: count.mjs URL ioredis|node-redis|bullmq, in a directory that has the package

import { createRequire } from 'node:module';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const [url, name] = process.argv.slice(2);
const load = createRequire(`${process.cwd()}/`);
const report = (error) => console.log(`failed: ${error.message}`);
const counter = (client) => async () => console.log(`${await client.incr(name)}`);

const step = await {
  ioredis: () => counter(new (load('ioredis').Redis)(url).on('error', report)),
  'node-redis': () =>
    load('redis').createClient({ url }).on('error', report).connect().then(counter),
  bullmq() {
    const { Queue, Worker } = load('bullmq');
    const options = { connection: { url } };
    new Worker('numbers', async (job) => console.log(job.name), options).on('error', report);
    const queue = new Queue('numbers', options).on('error', report);
    let added = 0;
    return () => queue.add(`${++added}`, {}).then(() => sleep(30));
  },
}[name]();

for (;;) {
  await step().catch(report);
  await sleep(5);
}
