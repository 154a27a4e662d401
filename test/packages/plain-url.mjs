// Uses one client with nothing but a URL. For each line of input it writes and reads, and prints the line.
// Usage, in the folder of the installed packages: node plain-url.mjs CLIENT URL

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const require = createRequire(`${process.cwd()}/`);
const [name, url] = process.argv.slice(2);
const logged = (emitter) => emitter.on('error', (error) => console.error(String(error)));

/** The two keys are in different hash slots. */
const withKeys = (send) => async (value) => {
  const keys = [`{a}${name}`, `{s}${name}`];
  await send(['MSET', keys[0], value, keys[1], value]);
  assert.deepEqual(await send(['MGET', ...keys]), [value, value]);
  assert.ok((await send(['WAIT', '1', '0'])) >= 1);
};

const clients = {
  async glide() {
    const { hostname: host, port } = new URL(url);
    const { GlideClient } = require('@valkey/valkey-glide');
    // The default timeouts are too short for a busy machine.
    const patient = {
      requestTimeout: 30_000,
      advancedConfiguration: { connectionTimeout: 30_000 },
    };
    const client = await GlideClient.createClient({
      addresses: [{ host, port: Number(port) }],
      ...patient,
    });
    return withKeys((args) => client.customCommand(args));
  },
  ioredis() {
    const client = logged(new (require('ioredis').Redis)(url));
    return withKeys((args) => client.call(...args));
  },
  async 'node-redis'() {
    const client = await logged(require('redis').createClient({ url })).connect();
    return withKeys((args) => client.sendCommand(args));
  },
  bullmq() {
    const { Queue, Worker } = require('bullmq');
    const queue = logged(new Queue('jobs', { connection: { url } }));
    logged(new Worker('jobs', async () => {}, { connection: { url } }));
    return async (value) => {
      const job = await queue.add(value, {});
      while (!(await job.isCompleted())) await sleep(20);
    };
  },
};

const use = await clients[name]();
for await (const line of createInterface({ input: process.stdin })) {
  console.log(
    await use(line).then(
      () => line,
      (error) => `failed: ${JSON.stringify(String(error))}`,
    ),
  );
}
