import assert from 'node:assert/strict';
import { RedisBackend } from '@agendajs/redis-backend';
import { Agenda } from 'agenda';
import BeeQueue from 'bee-queue';
import Bottleneck from 'bottleneck';
import Bull from 'bull';
import { Queue, Worker } from 'bullmq';
import { forWorkers, logged } from './clients.mjs';
import { Waiting } from './waiting.mjs';

// A use adds a job, and waits until a worker has it. The braces in the prefixes are for cluster clients,
// which want all keys of a command in one slot.

export const queues = {
  bullmq(client) {
    const options = () => ({ connection: forWorkers(client), prefix: '{bullmq}' });
    const queue = logged(new Queue('paint', options()));
    const waiting = new Waiting();
    logged(new Worker('paint', async (job) => waiting.arrived(job.data.id), options()));
    return (id) => waiting.sent(id, () => queue.add('cars', { id }));
  },

  bull(client) {
    const options = { createClient: () => forWorkers(client), prefix: '{bull}' };
    const queue = logged(new Bull('video transcoding', options));
    const waiting = new Waiting();
    queue.process(async (job) => waiting.arrived(job.data.id));
    return (id) => waiting.sent(id, () => queue.add({ id }));
  },

  /** It has a client of its own, an old version of node-redis. */
  'bee-queue'({ options: { host, port } }) {
    const queue = logged(new BeeQueue('example', { redis: { host, port } }));
    const waiting = new Waiting();
    queue.process(async (job) => waiting.arrived(job.data.id));
    return (id) => waiting.sent(id, () => queue.createJob({ id }).save());
  },

  async agenda(client) {
    const backend = new RedisBackend({ redis: client, keyPrefix: '{agenda}:' });
    logged(backend.notificationChannel);
    const agenda = logged(new Agenda({ backend }));
    const waiting = new Waiting();
    agenda.define('send-email', async (job) => waiting.arrived(job.attrs.data.id));
    await agenda.start();
    return (id) => waiting.sent(id, () => agenda.now('send-email', { id }));
  },

  bottleneck(client) {
    const connection = logged(new Bottleneck.IORedisConnection({ client }));
    const limiter = logged(
      new Bottleneck({ id: '{bottleneck}', maxConcurrent: 5, minTime: 10, connection }),
    );
    // Without an expiration, a job whose end wasn't reported keeps its place for ever.
    const schedule = (job) => limiter.schedule({ expiration: 2000 }, job);
    return async (id) => assert.equal(await schedule(async () => id), id);
  },
};
