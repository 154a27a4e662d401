import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { Site } from '../matrix/site.ts';
import { DKVS } from '../program.ts';

// With its default settings, ioredis sends every unanswered command again when a connection closes.

test('no write of ioredis is doubled or falsely refused, at a node or behind HAProxy', {
  skip: missingTool('haproxy'),
}, async (t) => {
  const site = await Site.start('standalone', DKVS);
  t.after(() => site.close());
  const { cluster } = site;
  // Both lead to n1.
  const ports = [cluster.member('n1').port, site.ports[0]!];
  async function connect(port: number): Promise<Redis> {
    const client = new Redis(port, '127.0.0.1').on('error', () => {});
    t.after(() => client.disconnect());
    await client.ping();
    return client;
  }

  await t.test('while both followers hang', async () => {
    await site.returnToN1();
    const writes = [
      { stored: '1', result: 1, send: (to: Redis, key: string) => to.incr(key) },
      { stored: 'me', result: 'OK', send: (to: Redis, key: string) => to.set(key, 'me', 'NX') },
      {
        stored: '-10',
        result: [[null, -10]],
        send: (to: Redis, key: string) => to.multi().decrby(key, 10).exec(),
      },
    ].flatMap((write) => ports.map((port) => ({ ...write, port })));
    const clients = await Promise.all(writes.map(({ port }) => connect(port)));
    let closed = 0;
    for (const client of clients) client.on('close', () => closed++);
    for (const name of ['n2', 'n3']) cluster.freeze(name);
    const pending = writes.map(({ send }, at) => send(clients[at]!, `key${at}`).catch(String));
    await sleep(6000);
    const closedInDoubt = closed;
    for (const name of ['n2', 'n3']) cluster.thaw(name);
    const replies = await Promise.all(pending);
    await site.isWhole();
    assert.equal(closedInDoubt, 0);
    // The next leader may or may not have the entries.
    for (const [at, { result, stored }] of writes.entries()) {
      const value = await clients[0]!.get(`key${at}`);
      if (value === null) assert.match(`${replies[at]}`, /LOADING .*this attempt was not applied$/);
      else assert.deepEqual([value, replies[at]], [stored, result]);
    }
  });

  await t.test('while the leader of their follower is killed', async () => {
    await site.returnToN1();
    const clients = await Promise.all(ports.map(connect));
    for (const round of [1, 2, 3]) {
      await cluster.makeLeader('n2');
      let isOver = false;
      const writers = clients.map(async (client, at) => {
        const key = `list${round}:${at}`;
        const pushed: string[] = [];
        for (let item = 0; !isOver; item++) {
          const replies = await client.pipeline().publish('news', key).rpush(key, item).exec();
          const [error] = replies![1]!;
          if (error === null) pushed.push(`${item}`);
          else assert.match(error.message, /^LOADING /);
        }
        assert.deepEqual(await client.lrange(key, 0, -1), pushed);
      });
      await until(
        async () => (await clients[0]!.llen(`list${round}:1`)) > 10,
        () => 'writes',
      );
      await cluster.kill('n2');
      await cluster.start('n2');
      await site.isWhole();
      isOver = true;
      await Promise.all(writers);
    }
  });
});
