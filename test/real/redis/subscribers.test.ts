import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Cluster as IoredisCluster, Redis } from 'ioredis';
import { createClient } from 'redis';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { forIoredisCluster, forNodeRedisCluster } from '../endpoint.ts';
import { DKVS, Program } from '../program.ts';
import { closableCluster } from './client-drivers.ts';

/** A client that puts what it gets into `heard`. */
interface Listener {
  readonly name: string;
  readonly heard: string[];
  close(): void;
}

const CHANNEL = 'news';

async function ofIoredis(name: string, client: Redis | IoredisCluster): Promise<Listener> {
  const heard: string[] = [];
  client.on('error', () => {});
  client.on('message', (channel, text) => heard.push(`${channel} ${text}`));
  client.on('pmessage', (pattern, channel, text) => heard.push(`${pattern} ${channel} ${text}`));
  await client.subscribe(CHANNEL);
  await client.psubscribe('n*');
  return { name, heard, close: () => client.disconnect() };
}

interface NodeRedisSubscriber {
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
  subscribe(name: string, listener: (text: string, channel: string) => void): Promise<unknown>;
  pSubscribe(name: string, listener: (text: string, channel: string) => void): Promise<unknown>;
  destroy(): void;
}

async function ofNodeRedis(name: string, client: NodeRedisSubscriber): Promise<Listener> {
  const heard: string[] = [];
  client.on('error', () => {});
  await client.connect();
  await client.subscribe(CHANNEL, (text, channel) => heard.push(`${channel} ${text}`));
  await client.pSubscribe('n*', (text, channel) => heard.push(`n* ${channel} ${text}`));
  return { name, heard, close: () => client.destroy() };
}

describe('subscribers', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ withGateway: true });
    await cluster.leader();
  });
  after(() => cluster.close());

  const publish = async (text: string) => {
    const client = new Redis(cluster.atNode(await cluster.leader()).ioredis);
    client.on('error', () => {});
    await client.publish(CHANNEL, text);
    client.disconnect();
  };

  it('of ioredis, node-redis and dkvs get messages at any node and through the gateway, also after a restart', async () => {
    const follower = cluster.others(await cluster.leader())[0]!;
    const [node, nodes, gateway] = [
      cluster.atNode(follower),
      cluster.atNodes(),
      cluster.atGateway(),
    ];
    const listeners = [
      await ofIoredis('ioredis', new Redis(node.ioredis)),
      await ofIoredis('ioredis Cluster', new IoredisCluster(...forIoredisCluster(nodes))),
      await ofNodeRedis('node-redis', createClient(node.nodeRedis)),
      await ofNodeRedis('node-redis with RESP3', createClient({ ...node.nodeRedis, RESP: 3 })),
      await ofNodeRedis('node-redis cluster', closableCluster(forNodeRedisCluster(nodes))),
      await ofIoredis('ioredis at the gateway', new Redis(gateway.ioredis)),
      await ofNodeRedis('RESP2 at the gateway', createClient({ ...gateway.nodeRedis, RESP: 2 })),
      await ofNodeRedis('RESP3 at the gateway', createClient({ ...gateway.nodeRedis, RESP: 3 })),
    ];
    const [program, ...first] = DKVS;
    const args = [
      'subscribe',
      CHANNEL,
      '--connect',
      cluster.address(follower),
      ...cluster.profile.cliFlags,
    ];
    const dkvs = new Program([program, ...first, ...args]);
    await until(
      async () => {
        await publish('ready?');
        return dkvs.stdout !== '';
      },
      () => 'dkvs subscribe',
    );
    const all = (text: string) =>
      until(
        () => {
          const late = listeners.filter(({ heard }) => !heard.includes(`n* ${CHANNEL} ${text}`));
          return (late.length === 0 && dkvs.stdout.endsWith(`${text}\n`)) || null;
        },
        () => `${text}: ${JSON.stringify(listeners)} ${dkvs.stdout}`,
      );
    await publish('hello');
    await all('hello');
    for (const { name, heard } of listeners) {
      assert.deepEqual(heard.slice(-2), [`${CHANNEL} hello`, `n* ${CHANNEL} hello`], name);
    }
    await cluster.kill(follower);
    await publish('missed by some');
    await cluster.start(follower);
    // Until all are back.
    await until(
      async () => {
        const text = `again ${Date.now()}`;
        await publish(text);
        await sleep(100);
        const back = listeners.every(({ heard }) => heard.includes(`${CHANNEL} ${text}`));
        return (back && dkvs.stdout.endsWith(`${text}\n`)) || null;
      },
      () =>
        `all subscribers: ${JSON.stringify(listeners.map(({ name, heard }) => [name, heard.at(-1)]))}`,
    );
    for (const { heard, name } of listeners) {
      assert.equal(heard.filter((line) => line === `${CHANNEL} hello`).length, 1, name);
    }
    assert.equal(dkvs.stdout.split('hello\n').length, 2, 'nothing old is delivered again');
    for (const listener of listeners) listener.close();
    await dkvs.end('SIGINT');
  });

  it('get the messages of SPUBLISH from a cluster client', async () => {
    const client = closableCluster(forNodeRedisCluster(cluster.atNodes()));
    client.on('error', () => {});
    await client.connect();
    const heard: string[] = [];
    await client.sSubscribe('shard', (text) => heard.push(text));
    assert.equal(await client.sPublish('shard', 'hello'), 1);
    await until(
      () => heard.length > 0 || null,
      () => 'a message',
    );
    assert.deepEqual(heard, ['hello']);
    client.destroy();
  });
});
