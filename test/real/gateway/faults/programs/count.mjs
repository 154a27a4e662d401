// A Node.js client with default settings that counts in several ways. ../users.ts describes its output.
//
// Usage: count.mjs ioredis|node-redis URL PAUSE_MS FORM...

import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const [library, url, pauseMs, ...forms] = process.argv.slice(2);
const list = `${library}:list`;

const libraries = {
  async ioredis() {
    const { Redis } = await import('ioredis');
    const client = new Redis(url).on('error', console.error);
    return {
      client,
      send: (...words) => client.call(...words),
      exec: async (multi) => (await multi.exec())?.map(([error, reply]) => error ?? reply) ?? [],
    };
  },
  async 'node-redis'() {
    const { createClient, WatchError } = await import('redis');
    const client = await createClient({ url }).on('error', console.error).connect();
    const orConflict = (error) => (error instanceof WatchError ? [] : Promise.reject(error));
    return {
      client,
      send: (...words) => client.sendCommand(words),
      exec: (multi) => multi.exec().catch(orConflict),
    };
  },
};

/** Each step returns the next numbers of its form. */
const steps = {
  single: async ({ client }, key) => [await client.incr(key)],
  async pipeline({ send }, key) {
    const replies = ['INCR', 'GET', 'INCR', 'INCR'].map((name) => send(name, key));
    const [first, read, , third] = await Promise.all(replies);
    return [first, Number(read) + 1, third];
  },
  multi: ({ client, exec }, key) => exec(client.multi().incr(key).incr(key)),
  async watch({ client, exec }, key) {
    await client.watch(key);
    await client.get(key);
    return await exec(client.multi().incr(key));
  },
  async overwrite({ client }, key, turn) {
    const read = await client.get(key);
    await client.set(key, `${turn}`);
    return [Number(read) + 1];
  },
  push: ({ send }, _, turn) => send('RPUSH', list, `${turn}`).then(() => [turn]),
  pop: async ({ send }) => [(await send('BLPOP', list, '0'))[1]],
};

async function count(form) {
  const connection = await libraries[library]();
  for (let turn = 1; ; turn++) {
    const beganMs = performance.now();
    const results = await steps[form](connection, `${library}:${form}`, turn).catch((e) => [e]);
    const tookMs = Math.round(performance.now() - beganMs);
    for (const result of results) console.log(`${form} ${tookMs} ${result}`);
    if (form !== 'pop') await sleep(Number(pauseMs));
  }
}

await Promise.all(forms.map(count));
