import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { defaultLimits } from '../../../../src/base/limits.ts';
import { until } from '../../../until.ts';
import { type Cluster, withCluster } from '../../cluster.ts';
import { DKVS } from '../../program.ts';
import { record } from '../faults/trial.ts';
import { RawSubscriber } from './raw-subscriber.ts';

const NUMBERS = 'numbers';
const SUBSCRIBERS = 10_000;
/** One gateway takes fewer clients if it may open 20,000 files. */
const GATEWAYS = 2;
const NOISE = 'n'.repeat(10_000);
const NOISE_PAUSE_MS = 10;

/** Publishes 1 MB/s on other channels. It bypasses the gateways, so their move doesn't slow it down. */
function startNoise(cluster: Cluster) {
  const beganMs = performance.now();
  let sent = 0;
  const timer = setInterval(() => {
    for (; sent < (performance.now() - beganMs) / NOISE_PAUSE_MS; sent++)
      cluster.client.command(['PUBLISH', `noise:${sent % 100}`, NOISE]).then(
        () => (noise.bytes += NOISE.length),
        // A message in flight at the killed leader has an unknown outcome.
        () => {},
      );
  }, NOISE_PAUSE_MS);
  const noise = { bytes: 0, stop: () => clearInterval(timer) };
  return noise;
}

test('10,000 subscribers miss nothing after kill -9 of the leader, with 1 MB/s on other channels', async () => {
  const flags = () => [`--max-clients=${SUBSCRIBERS + 100}`];
  await withCluster({ program: () => DKVS, flags }, async (cluster) => {
    // The block's ports after those of the nodes are free.
    const ports = Array.from({ length: GATEWAYS }, (_, at) => cluster.member('n3').port + 1 + at);
    const gateways = ports.map((port) => cluster.atGateway('app', port));
    const subscribers: RawSubscriber[] = [];
    const writer = new Redis({ ...gateways[0]!.ioredis, lazyConnect: true });
    let noise: ReturnType<typeof startNoise> | null = null;

    const open = async (at: number) => {
      const protocol = at < SUBSCRIBERS / 2 ? 2 : 3;
      subscribers.push(
        await RawSubscriber.open(gateways[at % GATEWAYS]!, protocol, NUMBERS, `user:${at}`),
      );
    };
    const publish = async (node: string, number: number) =>
      Number((await cluster.ask(node, 'PUBLISH', NUMBERS, `${number}`)).text);
    const heardBy = (count: number, number: number) => {
      const hearers = () => subscribers.filter(({ heard }) => heard.at(-1)! >= number).length;
      const isHeard = () => {
        assert.ok(!subscribers.some(({ socket }) => socket.closed), 'a subscriber was closed');
        return hearers() >= count;
      };
      return until(isHeard, () => `message ${number}, which ${hearers()} subscribers have`);
    };

    try {
      for (const port of ports) await cluster.startGateway({ port });
      while (subscribers.length < SUBSCRIBERS)
        await Promise.all(Array.from({ length: 200 }, (_, at) => open(subscribers.length + at)));
      const killed = await cluster.leader();
      assert.equal(await publish(killed, 1), SUBSCRIBERS);
      await heardBy(SUBSCRIBERS, 1);
      assert.equal(await writer.incr('count'), 1);

      noise = startNoise(cluster);
      await until(
        () => noise!.bytes > defaultLimits.recentMessagesBytesMax,
        () => "the nodes to forget the subscribers' last message",
      );
      const [killedMs, bytesBefore] = [performance.now(), noise.bytes];
      const elapsedMs = () => Math.round(performance.now() - killedMs);
      await cluster.kill(killed);
      const written = writer.incr('count').then((count) => ({ count, ms: elapsedMs() }));
      written.catch(() => {});
      const leader = await cluster.leader(cluster.others(killed));
      const electedMs = elapsedMs();
      const replayed = SUBSCRIBERS - (await publish(leader, 2));
      assert.ok(replayed > 0, 'all subscribers had moved before the message');
      await heardBy(SUBSCRIBERS / 2, 2);
      await publish(leader, 3);
      await heardBy(SUBSCRIBERS, 2);
      const [movedMs, noiseMb] = [elapsedMs(), (noise.bytes - bytesBefore) / 1e6];
      assert.equal(await publish(leader, 4), SUBSCRIBERS);
      await heardBy(SUBSCRIBERS, 4);

      const outcomes = subscribers.map(({ heard, unexpected }) => `${[...heard, ...unexpected]}`);
      assert.deepEqual([...new Set(outcomes)], ['1,2,3,4']);
      assert.equal((await written).count, 2);
      record(
        'gateway-subscribers-move.txt',
        `after the kill: a leader in ${electedMs} ms, a write in ${(await written).ms} ms, ` +
          `all subscribers in ${movedMs} ms; ${replayed} needed a replay, beside ${noiseMb} MB\n`,
      );
    } finally {
      noise?.stop();
      writer.disconnect();
      for (const { socket } of subscribers) socket.destroy();
    }
  });
});
