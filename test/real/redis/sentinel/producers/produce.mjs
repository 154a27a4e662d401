// Adds a job for each line of its input. It runs beside the files of docs/from-redis/job-queues.md.

import process from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue } from 'bullmq';
import { connection } from './connection.mjs';

const queue = new Queue('mails', { connection }).on('error', () => {});
for await (const to of createInterface({ input: process.stdin })) {
  const add = () => queue.add('mail', { to }, { jobId: `to-${to}` }).catch(() => null);
  while ((await add()) === null) await sleep(200);
  console.log(`done ${to}`);
}
