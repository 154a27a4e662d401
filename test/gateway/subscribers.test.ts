import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import type { NodeParts } from '../../src/service/caller/client.ts';
import { slow } from '../amount.ts';
import type { Node } from '../replica/world.ts';
import { FATES, GatewayWorld, type Program, type Setup } from './gateway-world.ts';

const KIB = 1024;
const SMALL_LOGS = {
  valueBytesMax: 2 * KIB,
  entryBytesMax: 8 * KIB,
  batchBytesMax: 16 * KIB,
  segmentBytes: 32 * KIB,
  logWindowBytesMax: 4 * KIB,
  snapshotLogBytesMin: 24 * KIB,
  historyBytesMax: 2 * KIB,
  snapshotChunkBytesMax: 4 * KIB,
};

const FAULTS: Record<string, (world: GatewayWorld, node: Node) => void> = {
  'is killed': (world, node) => world.kill(node),
  'is frozen': (_, node) => node.process!.pause(),
  'is cut off from the gateway': (world, node) => world.cutFromGateway(node),
  'is cut off from its peers': (world, node) => world.cutFromPeers(node),
  'stops hearing the gateway': (world, { place }) => world.network.cutOneWay('gateway', place.host),
  'resets its connections': (world, node) => world.resetLinks(node),
  'hands over its leadership': (world) => void world.direct('TRANSFER'),
  'reboots without a reset'(world, node) {
    world.cutFromGateway(node);
    world.powerOff(node);
    world.run(100);
    world.network.healAll();
    world.start(node);
  },
};

function subscribed(setup: Setup = {}, ...before: readonly string[]) {
  const world = new GatewayWorld(setup);
  const subscriber = world.program(...before);
  assert.match(subscriber.call('SUBSCRIBE news'), /\[\$subscribe \$news :1\]/);
  return { world, subscriber };
}

/** The texts of the messages that arrive within this time, with any other replies and the connection's
 *  state. */
const heard = (subscriber: Program, withinMs = 4000): string =>
  subscriber.take(1e6, withinMs).replace(/>?\[\$[ps]?message (?:\$\S+ )+\$(\S*)\]/g, '$1');

const lost = (world: GatewayWorld) => ({
  count: world.gateway.stats.lostSubscribers,
  why: world.logs
    .find(({ event }) => event === 'client-disconnected')
    ?.message.split('because ')[1],
});

/** Cuts the gateway off from all nodes while `act` runs, and then resets its connections. */
function whileAway(world: GatewayWorld, act: () => void): void {
  for (const node of world.nodes) world.cutFromGateway(node);
  act();
  for (const node of world.nodes) world.resetLinks(node);
}

function writeMuch(world: GatewayWorld): void {
  const writer = world.client(world.elect());
  for (let i = 0; i < 600; i++) writer.ask('SET', `k${i % 20}`, '.'.repeat(200));
}

function transferTo(world: GatewayWorld, node: Node): void {
  const { name } = node.member;
  if (node !== world.leader) assert.equal(world.direct(`TRANSFER ${name}`), `$${name}`);
}

describe('a subscriber gets each message once and in order', { skip: slow }, () => {
  for (const [what, fault] of Object.entries(FAULTS)) {
    for (const protocol of [2, 3]) {
      test(`if its node ${what}, with RESP${protocol}`, () => {
        const { world, subscriber } = subscribed({}, `HELLO ${protocol}`);
        const publisher = world.program('PUBLISH news a');
        fault(world, world.leader!);
        publisher.pipeline('PUBLISH news b', 'PUBLISH other x', 'PUBLISH news c');
        assert.match(publisher.take(3), /^:\d :0 :\d$/);
        world.repair();
        assert.equal(publisher.call('PUBLISH news d'), ':1');
        assert.equal(heard(subscriber), 'a b c d (waiting)');
        assert.deepEqual([world.gateway.stats.subscribers, lost(world).count], [1, 0]);
      });
    }
  }

  for (const roundTripMs of [10, 40, 150]) {
    test(`if it has subscribed in a new cluster's first election, at ${roundTripMs} ms`, () => {
      for (let seed = 1; seed <= 2; seed++) {
        const world = new GatewayWorld({ seed, isBeforeNodes: true });
        const hosts = world.nodes.map(({ place }) => place.host);
        for (const host of hosts)
          world.network.shape(host, hosts, { roundTripMs, megabitsPerSecond: 100 });
        world.startAll();
        const [subscriber, publisher] = [world.program(), world.program()];
        assert.match(subscriber.call('SUBSCRIBE news'), /\[\$subscribe \$news :1\]/);
        assert.equal(publisher.call('PUBLISH news a'), ':1');
        world.upgraded();
        world.kill(world.leader!);
        assert.match(publisher.call('PUBLISH news b'), /^:\d$/);
        assert.equal(heard(subscriber), 'a b (waiting)', `seed ${seed}`);
      }
    });
  }

  test('for channels, patterns, shard channels, key events, scripts and transactions', () => {
    const { world, subscriber } = subscribed();
    subscriber.call('PSUBSCRIBE n*', 'SSUBSCRIBE shard', 'SUBSCRIBE __keyevent@0__:set');
    world.direct('CONFIG SET notify-keyspace-events E$');
    whileAway(world, () => {
      const publisher = world.client(world.leader!);
      const commands = ['PUBLISH news a', 'SPUBLISH shard b', 'SPUBLISH news x', 'SET c 1'];
      for (const line of [...commands, 'MULTI', 'PUBLISH now d', 'PUBLISH now e', 'EXEC'])
        publisher.ask(...line.split(' '));
      publisher.ask('EVAL', "redis.call('PUBLISH', 'now', 'f') redis.call('SET', 'g', 1)", '0');
      world.kill(world.leader!);
    });
    assert.equal(heard(subscriber), 'a a b c d e f g (waiting)');
  });

  test('if its link breaks within the messages of one entry', () => {
    const { world, subscriber } = subscribed();
    const node = world.leader!;
    world.network.shape(node.place.host, ['gateway'], { roundTripMs: 1, megabitsPerSecond: 1 });
    const script = "for i = 1, 9 do redis.call('PUBLISH', 'news', i .. string.rep('.', 4000)) end";
    world.client(node).ask('EVAL', script, '0');
    assert.ok(world.until(() => world.gateway.stats.bufferedBytes > 8000));
    world.kill(node);
    assert.equal(heard(subscriber).replaceAll('.', ''), '1 2 3 4 5 6 7 8 9 (waiting)');
  });

  test('after its channel has been quiet for longer than the nodes keep messages', () => {
    const { world, subscriber } = subscribed({ limits: { recentMessagesBytesMax: 128 * KIB } });
    const publisher = world.client(world.leader!);
    for (let i = 0; i < 100; i++) {
      publisher.ask('PUBLISH', 'other', '.'.repeat(8 * KIB));
      world.run(100);
    }
    whileAway(world, () => {
      publisher.ask('PUBLISH', 'news', 'a');
      world.kill(world.leader!);
    });
    assert.equal(heard(subscriber), 'a (waiting)');
  });

  for (const count of [1, 1500]) {
    test(`if other channels have just had more than the nodes keep, with ${count} quiet`, () => {
      const world = new GatewayWorld({
        limits: { recentMessagesBytesMax: 128 * KIB, clientsMax: 2000 },
      });
      const subscribers = Array.from({ length: count }, () => world.program());
      for (const subscriber of subscribers) subscriber.pipeline('SUBSCRIBE news');
      for (const subscriber of subscribers) subscriber.take();
      const publisher = world.client(world.leader!);
      for (let i = 0; i < 40; i++) publisher.ask('PUBLISH', 'other', '.'.repeat(8 * KIB));
      world.run(5);
      world.kill(world.leader!);
      world.direct('PUBLISH news a');
      world.run(3000);
      for (const subscriber of subscribers) assert.equal(heard(subscriber, 0), 'a (waiting)');
    });
  }

  test('if it has missed almost as much as the nodes keep, in long and short messages by turns', () => {
    const { world, subscriber } = subscribed({
      limits: { ...defaultLimits, recentMessagesBytesMax: 1024 * KIB },
    });
    whileAway(world, () => {
      for (let i = 0; i < 30; i++) world.direct(`PUBLISH news a${'.'.repeat(i % 2 ? 9 : 66_000)}`);
      world.kill(world.leader!);
    });
    assert.equal(heard(subscriber).replaceAll('.', ''), `${'a '.repeat(30)}(waiting)`);
  });

  test('at a follower, if the leader has forgotten its messages since its last report', () => {
    const { world, subscriber } = subscribed();
    const leader = world.leader!;
    const publisher = world.client(leader);
    world.network.cutOneWay(leader.place.host, 'gateway');
    publisher.ask('PUBLISH', 'news', 'a');
    Reflect.get(leader.replica!.service, 'context').subscriptions.restartFromState();
    let asked = 0;
    world.tap = (text, to) => {
      if (to === leader && text.includes('REPLAY')) asked++;
      return text;
    };
    world.resetLinks(leader);
    assert.equal(heard(subscriber), 'a (waiting)');
    assert.equal(world.direct('PUBLISH news b'), ':1', 'the subscriber is back at the leader');
    assert.equal(asked, 2, 'the leader has refused once');
  });

  test('if all nodes have restarted', () => {
    const { world, subscriber } = subscribed();
    whileAway(world, () => {
      world.direct('PUBLISH news a');
      for (const node of world.nodes) world.kill(node);
    });
    world.run(15_000);
    world.repair();
    world.direct('PUBLISH news b');
    assert.equal(heard(subscriber), 'a b (waiting)');
  });

  for (const isInTime of [true, false]) {
    test(`if the new leader has installed a snapshot ${isInTime ? 'in time' : 'too late'}`, () => {
      const { world, subscriber } = subscribed({ limits: SMALL_LOGS });
      const next = world.followers[0]!;
      const install = (...lines: readonly string[]) => {
        world.kill(next);
        for (const line of lines) world.direct(line);
        writeMuch(world);
        world.start(next);
        world.until(() => next.logs.some(({ event }) => event === 'snapshot-installed'), 20_000);
        world.run(500);
      };
      if (isInTime) install();
      whileAway(world, () => {
        if (isInTime) world.direct('PUBLISH news a');
        else install('PUBLISH news a');
        const old = world.leader!;
        transferTo(world, next);
        world.kill(old);
      });
      assert.equal(heard(subscriber), 'a (waiting)');
      assert.equal(world.direct('PUBLISH news b'), ':1', 'the subscriber is at the leader');
      assert.equal(heard(subscriber), 'b (waiting)');
    });
  }

  test('if it has more channel names than fit into one command', () => {
    const { world, subscriber } = subscribed();
    const names = Array.from({ length: 300 }, (_, at) => `${at}`.padEnd(500, '.'));
    subscriber.call(...names.map((name) => `SUBSCRIBE ${name}`));
    world.kill(world.leader!);
    for (const at of [0, 150, 299]) world.direct(`PUBLISH ${names[at]} ${at}`);
    assert.equal(heard(subscriber), '0 150 299 (waiting)');
  });

  test('if a hundred subscribers move together, from different log positions', () => {
    const world = new GatewayWorld();
    const subscribers = Array.from({ length: 100 }, (_, at) =>
      world.program(`SUBSCRIBE c${at % 7}`),
    );
    const publish = (from: number, to: number) => {
      const script = `for i = ${from}, ${to} do redis.call('PUBLISH', 'c' .. i % 7, i) end`;
      world.client(world.leader!).ask('EVAL', script, '0');
    };
    for (let i = 0; i < 7; i++) publish(i, i);
    whileAway(world, () => {
      for (let i = 7; i < 7000; i += 999) publish(i, i + 998);
      world.kill(world.leader!);
    });
    world.run(3000);
    for (const [at, subscriber] of subscribers.entries()) {
      const texts = Array.from({ length: 1000 }, (_, i) => 7 * i + (at % 7));
      assert.equal(heard(subscriber, 0), `${texts.join(' ')} (waiting)`);
    }
  });

  test('if new messages are published during a long replay', () => {
    const { world, subscriber } = subscribed();
    const { place } = world.leader!;
    const publisher = world.client(world.leader!);
    const publish = (number: number) =>
      publisher.ask('PUBLISH', 'news', `${number}`.padEnd(8 * KIB, '.'));
    world.network.shape(place.host, ['gateway'], { roundTripMs: 1, megabitsPerSecond: 100 });
    whileAway(world, () => {
      for (let i = 0; i < 300; i++) publish(i);
    });
    world.until(() => subscriber.unread.length > 0);
    for (let i = 300; i < 310; i++) publish(i);
    assert.ok(subscriber.unread.length < 200, 'the replay is still running');
    const numbers = Array.from({ length: 310 }, (_, at) => at);
    assert.equal(heard(subscriber).replaceAll('.', ''), `${numbers.join(' ')} (waiting)`);
  });

  test('at a follower, while the leader has too many clients', () => {
    const { world, subscriber } = subscribed({ limits: { clientsMax: 6 } });
    const next = world.followers[0]!;
    const publisher = world.client(next);
    assert.equal(publisher.ask('PING'), '+PONG');
    world.run(1000);
    world.fill(next);
    world.run(500);
    world.kill(world.followers[1]!);
    transferTo(world, next);
    world.run(500);
    world.resetLinks(world.followers[0]!);
    assert.equal(publisher.ask('PUBLISH', 'news', 'a'), ':0');
    assert.equal(heard(subscriber), 'a (waiting)');
  });

  test('through a pause of the gateway itself', () => {
    const { world, subscriber } = subscribed();
    world.gatewayProcess.pause();
    world.direct('PUBLISH news a');
    world.run(12_000);
    world.gatewayProcess.resume();
    assert.equal(world.program().call('PUBLISH news b'), ':1');
    assert.equal(heard(subscriber), 'a b (waiting)');
  });
});

describe('a subscription begins and ends at a definite log position', { skip: slow }, () => {
  for (const fate of FATES) {
    test(`SUBSCRIBE and UNSUBSCRIBE are confirmed once if they are ${fate}`, () => {
      const { world, subscriber } = subscribed();
      subscriber.pipeline('SUBSCRIBE a b', 'UNSUBSCRIBE news');
      const node = world.doubt('SUBSCRIBE', fate);
      world.direct('PUBLISH news before');
      world.kill(node);
      const confirmed = '[$subscribe $a :2] [$subscribe $b :3] [$unsubscribe $news :2]';
      assert.equal(heard(subscriber), `before ${confirmed} (waiting)`);
      world.repair();
      whileAway(world, () => {
        for (const channel of ['news', 'a', 'b']) world.direct(`PUBLISH ${channel} ${channel}`);
      });
      assert.equal(heard(subscriber), 'a b (waiting)');
    });
  }

  test('if the link breaks between two confirmations, the client gets each once', () => {
    const { world, subscriber } = subscribed();
    const node = world.leader!;
    world.network.shape(node.place.host, ['gateway'], { roundTripMs: 1, megabitsPerSecond: 1 });
    const names = Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(1000, '.'));
    subscriber.pipeline(`SUBSCRIBE ${names.join(' ')}`);
    world.untilSent('SUBSCRIBE');
    world.run(170);
    assert.deepEqual(subscriber.unread, []);
    world.kill(node);
    world.run(3000);
    assert.equal(subscriber.unread.length, 30);
  });

  test('a SUBSCRIBE that reaches a deposed leader gets no message that was published before it', () => {
    const world = new GatewayWorld();
    const subscriber = world.program('PING');
    const old = world.leader!;
    world.cutFromPeers(old);
    old.process!.pause();
    for (const node of world.followers) world.cutFromGateway(node);
    world.until(() => world.leader !== old);
    world.direct('PUBLISH news early');
    subscriber.pipeline('SUBSCRIBE news');
    assert.equal(world.untilSent('SUBSCRIBE'), old);
    old.process!.resume();
    world.run(50);
    world.repair();
    world.direct('PUBLISH news late');
    assert.equal(heard(subscriber), '[$subscribe $news :1] late (waiting)');
  });

  for (const isBusy of [false, true]) {
    const what = isBusy ? 'a leader that applies slowly' : 'an idle leader';
    test(`a PUBLISH just after an unconfirmed SUBSCRIBE arrives, at ${what}`, () => {
      const world = new GatewayWorld({ limits: isBusy ? { applyBytesPerTurnMax: 400 } : {} });
      const [subscriber, publisher] = [world.program('PING'), world.program('PUBLISH news warm')];
      const writer = world.client(world.leader!);
      for (let i = 0; i < 100; i++) {
        for (let j = 0; isBusy && j < 100; j++) writer.send('INCR', 'n');
        world.run(i / 20);
        subscriber.pipeline(`SUBSCRIBE c${i}`);
        world.untilSent('SUBSCRIBE');
        assert.equal(publisher.call(`PUBLISH c${i} a`), ':1');
        assert.equal(subscriber.take(2), `[$subscribe $c${i} :${i + 1}] [$message $c${i} $a]`);
      }
    });
  }

  test('a PUBLISH after SUBSCRIBE arrives if it is committed before the earlier entries are applied', () => {
    const world = new GatewayWorld();
    const subscriber = world.program('PING');
    const publisher = world.client(world.leader!);
    const { driver } = Reflect.get(world.leader!.replica!, 'state');
    Object.defineProperty(driver, 'mustWait', { value: true, configurable: true });
    publisher.send('PUBLISH', 'news', 'before');
    world.run(50);
    subscriber.pipeline('SUBSCRIBE news');
    world.run(50);
    publisher.send('PUBLISH', 'news', 'after');
    world.run(50);
    Reflect.deleteProperty(driver, 'mustWait');
    assert.equal(heard(subscriber, 500), '[$subscribe $news :1] after (waiting)');
  });

  test('a leader without a majority confirms no subscription, even if it stays the leader for long', () => {
    const world = new GatewayWorld();
    const subscriber = world.program('PING');
    world.cutFromPeers(world.leader!);
    for (const node of world.followers) world.cutFromGateway(node);
    subscriber.pipeline('SUBSCRIBE news');
    assert.equal(heard(subscriber, 3000), '(waiting)');
    world.direct('PUBLISH news early');
    world.repair();
    assert.equal(heard(subscriber), '[$subscribe $news :1] (waiting)');
  });

  test('a new subscription gets none of the messages that are replayed for an older one', () => {
    const { world, subscriber } = subscribed();
    whileAway(world, () => {
      for (const channel of ['news', 'sports']) world.direct(`PUBLISH ${channel} ${channel}`);
      subscriber.pipeline('SUBSCRIBE sports');
    });
    assert.equal(heard(subscriber), 'news [$subscribe $sports :2] (waiting)');
  });

  test('RESET ends the subscription, and a failover does not restore it', () => {
    const { world, subscriber } = subscribed();
    assert.equal(subscriber.call('RESET'), '+RESET');
    world.kill(world.leader!);
    assert.equal(world.program().call('PUBLISH news a'), ':0');
    assert.equal(subscriber.call('INCR n'), ':1');
  });
});

describe('a subscriber is closed', { skip: slow }, () => {
  test('if it has missed more messages than the nodes keep, which is logged and counted', () => {
    const { world, subscriber } = subscribed({ limits: { recentMessagesBytesMax: 128 * KIB } });
    whileAway(world, () => {
      world.direct('PUBLISH news a');
      for (let i = 0; i < 40; i++) world.direct(`PUBLISH other ${'.'.repeat(8 * KIB)}`);
    });
    assert.equal(heard(subscriber), '(closed)');
    assert.deepEqual(lost(world), { count: 1, why: 'no node has the messages that it has missed' });
  });

  test('if only a node that is cut off claims to have its messages', () => {
    const { world, subscriber } = subscribed({ limits: { recentMessagesBytesMax: 128 * KIB } });
    world.cutFromPeers(world.followers[0]!);
    world.run(3000);
    world.gatewayProcess.pause();
    for (const node of world.nodes) world.resetLinks(node);
    for (let i = 0; i < 40; i++) world.direct(`PUBLISH other ${'.'.repeat(8 * KIB)}`);
    world.gatewayProcess.resume();
    assert.equal(heard(subscriber), '(closed)');
  });

  test('for missed messages only after it has received the result of its write in flight', () => {
    const { world, subscriber } = subscribed({ limits: { recentMessagesBytesMax: 0 } }, 'HELLO 3');
    subscriber.pipeline('INCR n');
    const node = world.doubt('INCR', 'applied');
    world.direct('PUBLISH news a');
    world.kill(node);
    assert.equal(subscriber.take(2), ':1 (closed)');
  });

  for (const isAway of [false, true]) {
    test(`if its user loses access to the channel${isAway ? ' during a move' : ''}`, () => {
      const user = 'ACL SETUSER u on nopass +@all &news';
      const { world, subscriber } = subscribed({}, user, 'AUTH u any');
      const revoke = () => {
        world.direct('ACL SETUSER u resetchannels');
        world.direct('PUBLISH news secret');
      };
      if (isAway) whileAway(world, revoke);
      else revoke();
      assert.equal(heard(subscriber), '(closed)');
    });
  }

  for (const command of ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE']) {
    test(`as soon as its user loses ${command}, but not for other commands`, () => {
      const world = new GatewayWorld();
      world.direct('ACL SETUSER u on nopass +@all &*');
      const subscribers = [
        world.program('AUTH u any'),
        world.programAt(world.leader!.place, 'AUTH u any'),
      ];
      for (const subscriber of subscribers) subscriber.call(`${command} news`);
      world.direct(`ACL SETUSER u -@pubsub +${command}`);
      for (const subscriber of subscribers) assert.equal(heard(subscriber, 500), '(waiting)');
      world.direct(`ACL SETUSER u -${command}`);
      for (const subscriber of subscribers) assert.equal(heard(subscriber, 500), '(closed)');
    });
  }

  test('if the messages of one log entry exceed its output limit', () => {
    const { world, subscriber } = subscribed({ limits: { subscriberOutputBytesMax: 200 * KIB } });
    subscriber.call(...Array.from({ length: 30 }, (_, at) => `PSUBSCRIBE n${'*'.repeat(at + 1)}`));
    assert.ok(Number(world.direct(`PUBLISH news ${'.'.repeat(10 * KIB)}`).slice(1)) < 25);
    assert.equal(heard(subscriber, 1000), '(closed)');
  });

  test('if every new link fails for ten seconds', () => {
    const { world, subscriber } = subscribed();
    world.tap = (text) => (text.includes('REPLAY') ? '*x\r\n' : text);
    world.resetLinks(world.leader!);
    assert.equal(heard(subscriber, 9000), '(waiting)');
    assert.equal(heard(subscriber, 3000), '(closed)');
    assert.deepEqual(lost(world), { count: 1, why: 'no node has continued its messages in time' });
  });

  test('by CLIENT KILL', () => {
    const { world, subscriber } = subscribed();
    assert.equal(world.program().call('CLIENT KILL TYPE pubsub'), ':1');
    assert.equal(heard(subscriber), '(closed)');
  });

  test("if it doesn't read, while others are served and its messages don't pile up at the leader", () => {
    const { world, subscriber } = subscribed({
      limits: { subscriberOutputBytesMax: 2048 * KIB, clientPauseOutputBytes: 64 * KIB },
    });
    const quick = world.program('SUBSCRIBE news');
    const publisher = world.client(world.leader!);
    const { node } = world.leader!.replica!.service as unknown as { node: NodeParts };
    const unsentAtLeader = () =>
      Math.max(...Array.from(node.connections, ({ output }) => output.unsentBytes));
    subscriber.pause();
    for (let i = 0; i < 400; i++) {
      publisher.ask('PUBLISH', 'news', '.'.repeat(8 * KIB));
      if (i === 200) assert.ok(unsentAtLeader() < 100_000, `${unsentAtLeader()} bytes`);
    }
    world.run(500);
    assert.equal(quick.unread.length, 400);
    assert.equal(lost(world).why, 'it has not read its messages');
  });

  test('after an error, if its first SUBSCRIBE finds no node at all', () => {
    const world = new GatewayWorld();
    const subscriber = world.program('PING');
    for (const node of world.nodes) world.kill(node);
    subscriber.pipeline('SUBSCRIBE news');
    assert.match(subscriber.take(2, 15_000), /^-LOADING .* \(closed\)$/);
  });
});

describe('a subscriber', { skip: slow }, () => {
  test("gets no replayed event of a key that its user mustn't read", () => {
    const world = new GatewayWorld();
    world.direct('CONFIG SET notify-keyspace-events E$');
    const user = 'ACL SETUSER u on nopass +@all &* ~mine';
    const subscriber = world.program(user, 'AUTH u any', 'SUBSCRIBE __keyevent@0__:set');
    whileAway(world, () => {
      for (const key of ['secret', 'mine']) world.direct(`SET ${key} 1`);
    });
    assert.equal(heard(subscriber), 'mine (waiting)');
  });

  test('continues its writes and its blocking command through a failover, with RESP3', () => {
    const { world, subscriber } = subscribed({}, 'HELLO 3');
    subscriber.pipeline('INCR n', 'BLPOP jobs 0');
    const node = world.doubt('INCR', 'applied');
    world.direct('PUBLISH news a');
    world.kill(node);
    assert.match(heard(subscriber), /^(a :1|:1 a) \(waiting\)$/);
    world.direct('RPUSH jobs b');
    assert.equal(subscriber.take(), '[$jobs $b]');
  });

  test('gets the replies of subscribed mode through a failover, with RESP2', () => {
    const { world, subscriber } = subscribed();
    subscriber.pipeline('PING a', 'SET k 1');
    world.kill(world.doubt('PING', 'applied'));
    assert.match(heard(subscriber), /^\[\$pong \$a\] -ERR Can't execute 'set'.* \(waiting\)$/);
  });

  test('stays connected while there is no majority, and gets messages again afterwards', () => {
    const { world, subscriber } = subscribed();
    for (const node of world.followers) world.kill(node);
    world.run(15_000);
    assert.match(subscriber.call('PING'), /^-LOADING /);
    world.repair();
    world.direct('PUBLISH news a');
    assert.equal(heard(subscriber), 'a (waiting)');
  });

  test('waits for a majority to subscribe or unsubscribe, and gets no error', () => {
    const { world, subscriber } = subscribed();
    const [newcomer, leaver] = [world.program('PING'), world.program('PING')];
    for (const node of world.followers) world.kill(node);
    subscriber.pipeline('SUBSCRIBE sports', 'UNSUBSCRIBE news');
    for (const program of [newcomer, leaver]) program.pipeline('SUBSCRIBE news');
    assert.equal(heard(subscriber, 15_000), '(waiting)');
    leaver.end();
    assert.match(leaver.take(2), /^-LOADING .* \(closed\)$/);
    world.repair();
    assert.equal(subscriber.take(2), '[$subscribe $sports :2] [$unsubscribe $news :1]');
    assert.equal(newcomer.take(), '[$subscribe $news :1]');
  });

  test('needs no new link and no new login to subscribe and unsubscribe', () => {
    const world = new GatewayWorld();
    const subscriber = world.program('ACL SETUSER u on >old +@all &* ~*', 'AUTH u old');
    world.direct('ACL SETUSER u <old >new');
    world.tap = (text) => {
      assert.doesNotMatch(text, /ATTACH/);
      return text;
    };
    for (let i = 1; i <= 3; i++) {
      const replies = subscriber.call('SUBSCRIBE news', 'UNSUBSCRIBE', 'INCR n');
      assert.equal(replies, `[$subscribe $news :1] [$unsubscribe $news :0] :${i}`);
      world.run(600);
    }
  });

  test('is counted by a PUBLISH sent directly to a node, and by one retried after a failover', () => {
    const { world } = subscribed();
    assert.equal(world.direct('PUBLISH news a'), ':1');
    const publisher = world.program('PING');
    publisher.pipeline('PUBLISH news b');
    const node = world.doubt('PUBLISH', 'applied');
    world.kill(node);
    assert.equal(publisher.take(), ':1');
  });

  test("doesn't keep the gateway at a leader that still sends messages but receives nothing from it", () => {
    const { world } = subscribed();
    const writer = world.program('SET n 0');
    const publisher = world.client(world.leader!);
    world.network.cutOneWay('gateway', world.leader!.place.host);
    writer.pipeline('INCR n');
    for (let i = 0; i < 20; i++) {
      publisher.ask('PUBLISH', 'news', 'a');
      world.run(100);
    }
    assert.deepEqual(writer.unread, [':1']);
  });

  test("that gives up on its frozen node doesn't hold up the writers", () => {
    const { world, subscriber } = subscribed();
    const writer = world.program('SET n 0');
    world.leader!.process!.pause();
    subscriber.pipeline('UNSUBSCRIBE', 'QUIT');
    subscriber.end();
    world.run(5);
    writer.pipeline('INCR n');
    assert.equal(writer.take(1, 2000), ':1');
  });

  test('is counted by PUBLISH while it is relayed to a follower', () => {
    const { world, subscriber } = subscribed({}, 'CLIENT REPLY ON');
    const publisher = world.program();
    assert.equal(publisher.call('PUBLISH news a', 'SPUBLISH news a'), ':1 :0');
    subscriber.call('PSUBSCRIBE n*');
    world.run(100);
    assert.equal(publisher.call('PUBLISH news a'), ':2');
    subscriber.end();
    world.run(100);
    assert.equal(publisher.call('PUBLISH news a'), ':0');
  });

  for (const [where, ...setup] of [['at the leader'], ['relayed', 'CLIENT REPLY ON']]) {
    test(`is counted by PUBLISH in a transaction while it is ${where}`, () => {
      const { world } = subscribed({}, ...setup);
      const publisher = world.program();
      const commands = ['MULTI', 'DEL k', 'MGET k k', 'PUBLISH news a', 'PUBLISH old a', 'EXEC'];
      const expected = /\[:0 \[.*\] :1 :0\]$/;
      assert.match(publisher.call(...commands), expected);
      assert.match(commands.map((command) => publisher.call(command)).join(' '), expected);
      assert.match(
        publisher.call('MULTI', 'DEL k', 'DEL k', 'DEL k', 'DEL k', 'EXEC'),
        /\[:0 :0 :0 :0\]$/,
      );
    });
  }

  test('misses no message when the gateway begins to relay it', () => {
    const { world, subscriber } = subscribed({}, 'HELLO 3');
    whileAway(world, () => {
      world.direct('PUBLISH news a');
      subscriber.pipeline('CLIENT REPLY ON');
    });
    assert.equal(heard(subscriber), 'a +OK (waiting)');
    world.direct('PUBLISH news b');
    assert.equal(heard(subscriber), 'b (waiting)');
  });
});
