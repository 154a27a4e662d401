import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import type { Address } from '../../src/platform/network.ts';
import type { NodeLedger } from '../../src/service/connections/memory/node-ledger.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, type Program } from './gateway-world.ts';

// The copies of each test's messages would take several times the clients' memory.

const KIB = 1024;
const MIB = 1024 * KIB;

const limits: Limits = {
  ...defaultLimits,
  valueBytesMax: 256 * KIB,
  keyBytesMax: 4 * KIB,
  entryBytesMax: 600 * KIB,
  batchBytesMax: MIB,
  segmentBytes: 2 * MIB,
  clientsBytesMax: 8 * MIB,
  clientStrangersBytesMax: 4 * MIB,
  clientOutputBytesMax: 4 * MIB,
  clientPauseOutputBytes: 64 * KIB,
  subscriberOutputBytesMax: 2 * MIB,
  recentMessagesBytesMax: MIB,
  sessions: {
    ...defaultLimits.sessions,
    bytesMax: MIB,
    sessionBytesMax: 256 * KIB,
    replyBytesMax: 64 * KIB,
  },
};

const PLACES: Record<string, (world: GatewayWorld) => Address> = {
  'a gateway': () => GATEWAY,
  'a node': (world) => world.leader!.place,
};

function subscribe(world: GatewayWorld, at: Address, count: number, channel = 'news'): Program[] {
  const subscribers = Array.from({ length: count }, () => world.programAt(at));
  for (const [number, one] of subscribers.entries())
    one.pipeline(`HELLO ${2 + (number % 2)}`, `SUBSCRIBE ${channel} own${number}`);
  for (const one of subscribers) assert.match(one.take(3), /\$own\d+ :2\]$/);
  return subscribers;
}

function publish(world: GatewayWorld, count: number, bytes: number, channel = 'news'): void {
  const publisher = world.client(world.leader!);
  publisher.ask('PING');
  publisher.replies.length = 0;
  for (let i = 0; i < count; i++) publisher.send('PUBLISH', channel, `${i}`.padEnd(bytes, '.'));
  world.until(() => publisher.replies.length === count || publisher.closed);
  assert.ok(!publisher.closed, 'the publisher was closed');
}

/** The next replies, with only the numbers of messages. */
const heard = (subscriber: Program, count: number): string =>
  subscriber.take(count, 60_000).replace(/>?\[\$message \$\S+ \$(\w+)\.*\]/g, '$1');

const memoryOf = ({ leader }: GatewayWorld): NodeLedger =>
  Reflect.get(leader!.replica!.service, 'node').clients.ledger;

const numbers = (count: number) => Array.from({ length: count }, (_, at) => at).join(' ');

function assertNothingDropped({ logs, nodes }: GatewayWorld): void {
  const lines = [...logs, ...nodes.flatMap((node) => node.logs)];
  const dropped = lines.filter(({ event }) => /^client-(memory|disconnected)$/.test(event));
  assert.deepEqual(dropped, []);
}

for (const [place, addressOf] of Object.entries(PLACES)) {
  describe(`many subscribers at ${place}`, { skip: slow }, () => {
    for (const [count, bytes] of [
      [1, 250 * KIB],
      [20, 9 * KIB],
      [600, 200],
    ] as const) {
      it(`get ${count} messages of ${bytes} bytes, and no link is dropped`, () => {
        const world = new GatewayWorld({ limits });
        const subscribers = subscribe(world, addressOf(world), 120);
        world.network.shape(world.leader!.place.host, ['gateway'], {
          roundTripMs: 2,
          megabitsPerSecond: 200,
        });
        publish(world, count, bytes);
        for (const subscriber of subscribers)
          assert.equal(heard(subscriber, count), numbers(count));
        assertNothingDropped(world);
      });
    }

    it('may all pause, and then get their messages, replies and ends in order', () => {
      const world = new GatewayWorld({ limits });
      const subscribers = subscribe(world, addressOf(world), 30);
      for (const subscriber of subscribers) subscriber.pause();
      publish(world, 6, 200 * KIB);
      world.run(2000);
      world.direct('PUBLISH news short');
      for (const subscriber of subscribers) subscriber.pipeline('UNSUBSCRIBE news', 'QUIT');
      world.run(500);
      for (const subscriber of subscribers) subscriber.resume();
      for (const subscriber of subscribers)
        assert.match(
          heard(subscriber, 10),
          /^0 1 2 3 4 5 short >?\[\$unsubscribe \$news :1\] \+OK \(closed\)$/,
        );
      assertNothingDropped(world);
    });

    it('get a long message that comes in one entry with one for each of them', () => {
      const world = new GatewayWorld({ limits });
      const subscribers = subscribe(world, addressOf(world), 100);
      const script = `redis.call('PUBLISH', 'news', 'all' .. string.rep('.', 200000))
        for i = 0, 99 do redis.call('PUBLISH', 'own' .. i, i) end`;
      world.client(world.leader!).ask('EVAL', script, '0');
      for (const [at, subscriber] of subscribers.entries())
        assert.equal(heard(subscriber, 2), `all ${at}`);
      assertNothingDropped(world);
    });

    it("keep reading while those that don't read are closed at their limit", () => {
      const world = new GatewayWorld({ limits });
      const subscribers = subscribe(world, addressOf(world), 12);
      const deaf = subscribers.splice(0, 9);
      for (const subscriber of deaf) subscriber.pause();
      for (let i = 0; i < 20; i++) {
        publish(world, 1, 200 * KIB);
        for (const subscriber of subscribers) assert.equal(heard(subscriber, 1), '0');
      }
      for (const subscriber of deaf) subscriber.resume();
      for (const subscriber of deaf) assert.match(heard(subscriber, 20), /\(closed\)$/);
    });

    it("don't exceed the memory if each has different messages, and doesn't read", () => {
      const world = new GatewayWorld({ limits });
      const channels = Array.from({ length: 12 }, (_, at) => `c${at}`);
      const deaf = channels.flatMap((channel) => subscribe(world, addressOf(world), 1, channel));
      const polite = world.programAt(addressOf(world), 'PING');
      for (const subscriber of deaf) subscriber.pause();
      for (const channel of channels) {
        publish(world, 8, 200 * KIB, channel);
        world.run(300);
        const { usedBytes } = memoryOf(world);
        assert.ok(Math.max(usedBytes, world.gateway.stats.bufferedBytes) <= limits.clientsBytesMax);
      }
      assert.equal(polite.call('INCR n'), ':1');
    });
  });
}

describe('a node', { skip: slow }, () => {
  it('that stops still sends the messages of a subscriber that pauses', () => {
    const world = new GatewayWorld({ limits });
    const leader = world.leader!;
    const [subscriber] = subscribe(world, leader.place, 1) as [Program];
    subscriber.pause();
    publish(world, 5, 100 * KIB);
    leader.replica!.stop(() => {});
    world.run(3000);
    subscriber.resume();
    assert.equal(heard(subscriber, 6), `${numbers(5)} (closed)`);
    world.kill(leader);
  });

  it('that is short of memory keeps no more messages than its clients may use, and one more', () => {
    const world = new GatewayWorld({ limits });
    const memory = memoryOf(world);
    Object.defineProperty(memory, 'bytesMax', { value: 2 * MIB });
    for (let i = 0; i < 12; i++) {
      subscribe(world, world.leader!.place, 1, `c${i}`)[0]!.pause();
      for (let j = 0; j < 5; j++) publish(world, 1, 100 * KIB, `c${i}`);
      assert.ok(memory.usedBytes <= 2 * MIB + limits.entryBytesMax);
    }
  });
});

describe("while a gateway's subscribers wait for their turns", { skip: slow }, () => {
  function busy(megabitsPerSecond = 100) {
    const world = new GatewayWorld({ limits });
    const subscribers = subscribe(world, GATEWAY, 100);
    const other = world.program('HELLO 3', 'SUBSCRIBE alerts', 'INCR n');
    for (const { place } of world.nodes)
      world.network.shape(place.host, ['gateway'], { roundTripMs: 2, megabitsPerSecond });
    publish(world, 3, 100 * KIB);
    world.run(300);
    assert.ok(subscribers.some(({ unread }) => unread.length === 0));
    return { world, subscribers, other };
  }

  it('a different client gets a long reply long before them', () => {
    const { world, subscribers, other } = busy();
    assert.equal(other.call(`ECHO ${'e'.repeat(100 * KIB)}`).length, 100 * KIB + 1);
    assert.ok(subscribers.filter(({ unread }) => unread.length === 3).length < 50);
    assertNothingDropped(world);
  });

  it("a different channel's shorter message doesn't wait for them", () => {
    const { world, other } = busy();
    publish(world, 1, 20 * KIB, 'alerts');
    assert.match(other.take(1, 200), /message \$alerts/);
  });

  it('a link whose PING waits for long after its messages is not replaced', () => {
    const { world, subscribers } = busy(22);
    const last = subscribers.at(-1)!;
    const { nowMs } = world.scheduler;
    world.tap = (text) => {
      assert.doesNotMatch(text, /REPLAY/);
      return text;
    };
    last.pipeline('PING');
    assert.equal(heard(last, 4), '0 1 2 +PONG');
    assert.ok(world.scheduler.nowMs - nowMs > 7000);
  });

  for (const how of ['kill', 'stop'] as const) {
    it(`a ${how} of the leader loses no message`, () => {
      const { world, subscribers } = busy();
      const leader = world.leader!;
      if (how === 'kill') world.kill(leader);
      else leader.replica!.stop(() => world.kill(leader));
      for (const subscriber of subscribers) assert.equal(heard(subscriber, 3), numbers(3));
      assertNothingDropped(world);
    });
  }

  it('CLIENT KILL closes them after the earlier messages', () => {
    const { subscribers, other } = busy();
    assert.equal(other.call('CLIENT KILL TYPE pubsub'), ':100');
    for (const subscriber of subscribers) assert.equal(heard(subscriber, 4), '0 1 2 (closed)');
  });
});
