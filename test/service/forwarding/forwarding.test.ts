import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import type { Prng } from '../../../src/base/prng.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { amount, runsAll, slow } from '../../amount.ts';
import { CountingClient } from '../../replica/counting-client.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';
import { otherSeeds, seeds } from '../../seeds.ts';

function startWorld(
  seed: number,
  limits = smallLimits,
  secret: Uint8Array | null = null,
): { world: World; leader: Node; follower: Node } {
  const world = new World(seed, 3, limits);
  world.follower = 'proxy';
  world.secret = secret;
  world.startAll();
  const leader = world.elect();
  world.run(200);
  return { world, leader, follower: world.followers[0]! };
}

/** Sends all at once, and runs the world until all are answered. */
function pipeline(world: World, client: SimClient, commands: readonly string[]): void {
  for (const command of commands) client.send(...command.split(' '));
  const all = client.replies.length + commands.length;
  assert.ok(
    world.until(() => client.replies.length === all),
    `${client.replies.length} of ${all}`,
  );
}

const shown = (client: SimClient): readonly string[] => client.replies.map(show);

describe('a follower that forwards', () => {
  test('returns the replies of the leader', () => {
    const { world, follower } = startWorld(1);
    const client = world.client(follower);
    assert.equal(client.ask('GET', 'a'), '(nil)');
    assert.equal(client.ask('SET', 'a', 'with spaces, and \r\n'), '+OK');
    assert.equal(client.ask('GET', 'a'), '$with spaces, and \r\n');
    assert.equal(client.ask('INCRBY', 'n', '9223372036854775807'), ':9223372036854775807');
    assert.equal(client.ask('INCR', 'n'), '-ERR increment or decrement would overflow');
    assert.equal(client.ask('INCR'), "-ERR wrong number of arguments for 'incr' command");
    client.type('GET "a"');
    assert.ok(world.until(() => client.replies.length === 7));
    assert.equal(shown(client).at(-1), '$with spaces, and \r\n', 'to a typed line, too');
  });

  test('returns members with scores as the protocol of its client has them', () => {
    const { world, follower } = startWorld(8);
    const client = world.client(follower);
    assert.equal(client.ask('ZADD', 'z', '0.5', 'a', '2', 'b'), ':2');
    assert.equal(client.ask('ZRANGE', 'z', '0', '-1', 'WITHSCORES'), '[$a $0.5 $b $2]');
    client.ask('HELLO', '3');
    assert.equal(client.ask('ZRANGE', 'z', '0', '-1', 'WITHSCORES'), '[[$a ,0.5] [$b ,2]]');
    assert.equal(client.ask('ZRANGE', 'none', '0', '-1', 'WITHSCORES'), '[]');
  });

  test('keeps the order of replies, including those that it gives itself', () => {
    const { world, follower } = startWorld(2);
    const client = world.client(follower);
    pipeline(world, client, ['INCR n', 'PING', 'GET n', 'ECHO x', 'INCR n', 'INCR n n', 'GET n']);
    const wrong = "-ERR wrong number of arguments for 'incr' command";
    assert.deepEqual(shown(client), [':1', '+PONG', '$1', '$x', ':2', wrong, '$2']);
  });

  test('redirects clients that have said that they understand it', () => {
    const { world, leader, follower } = startWorld(3);
    const client = world.client(follower);
    assert.equal(client.ask('CLIENT', 'CAPA', 'redirect'), '+OK');
    assert.equal(client.ask('GET', 'a'), `-REDIRECT ${leader.member.host}:7001`);
  });

  test('uses one connection to the leader, for all of its clients', { skip: slow }, () => {
    const { world, leader, follower } = startWorld(4);
    const clients = Array.from({ length: 20 }, () => world.client(follower));
    for (const client of clients) client.send('INCR', 'n');
    assert.ok(world.until(() => clients.every((client) => client.replies.length === 1)));
    const counts = clients.flatMap(shown).map((text) => Number(text.slice(1)));
    counts.sort((a, b) => a - b);
    assert.deepEqual(
      counts,
      counts.map((_, i) => i + 1),
    );
    assert.equal(leader.replica!.view.stats.clients, world.followers.length);
  });

  test('limits what is in flight, and every command is answered', { skip: slow }, () => {
    const { world, follower } = startWorld(5);
    const clients = Array.from({ length: 8 }, () => world.client(follower));
    const commands = Array.from({ length: 800 }, () => 'INCR n');
    for (const client of clients) for (const c of commands) client.send(...c.split(' '));
    assert.ok(world.until(() => clients.every(({ replies }) => replies.length === 800), 20_000));
    assert.equal(clients[0]!.ask('GET', 'n'), '$6400');
  });

  test('waits for an election, and then continues with the new leader', () => {
    const { world, leader, follower } = startWorld(6);
    const client = world.client(follower);
    assert.equal(client.ask('SET', 'a', '1'), '+OK');
    world.kill(leader);
    world.run(2);
    assert.equal(client.ask('SET', 'a', '2'), '+OK');
    assert.equal(client.ask('GET', 'a'), '$2');
  });

  test('retries a write whose leader died, and it takes effect once', { skip: slow }, () => {
    const { world, leader, follower } = startWorld(7);
    world.upgraded();
    const client = world.client(follower);
    client.ask('INCR', 'n');
    client.send('INCR', 'n');
    client.send('PING');
    world.run(1.2);
    world.kill(leader);
    assert.ok(world.until(() => client.replies.length === 3));
    assert.deepEqual(shown(client).slice(1), [':2', '+PONG']);
    assert.equal(client.ask('GET', 'n'), '$2');
  });
});

/** A session has room for about four elements, and the cluster for 16. */
const tightSessions: Limits = {
  ...smallLimits,
  sessions: { ...defaultLimits.sessions, sessionBytesMax: 40_000, bytesMax: 160_000 },
};

const ELEMENT_BYTES = 10_000;

/** Clients of the follower that take long elements from a list, as many as there are. */
function startConsumers(world: World, leader: Node, follower: Node, elements: number): SimClient[] {
  world.upgraded();
  const producer = world.client(leader);
  for (let i = 0; i < elements; i++) {
    producer.ask('RPUSH', 'list', `${i}`.padEnd(ELEMENT_BYTES, '.'));
  }
  return Array.from({ length: 8 }, () => world.client(follower));
}

const takenBy = (clients: readonly SimClient[]): readonly string[] =>
  clients.flatMap(shown).map((text) => text.replace(/\.+$/, '').slice(0, 80));

const numbered = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `$${i}`);

describe('the session of a follower', () => {
  test('has its replies acknowledged after it was full, and leaves room for others', {
    skip: slow,
  }, () => {
    const { world, leader, follower } = startWorld(11, tightSessions);
    const rounds = 8;
    const consumers = startConsumers(world, leader, follower, 8 * rounds);
    const other = world.client(leader);
    const id = other.ask('ONCE', 'OPEN').slice(1);
    assert.equal(other.ask('ONCE', id, '1', 'INCR', 'n'), ':1');
    for (let round = 1; round <= rounds; round++) {
      for (const client of consumers) client.send('LPOP', 'list');
      assert.ok(world.until(() => consumers.every(({ replies }) => replies.length === round)));
    }
    assert.deepEqual(new Set(takenBy(consumers)), new Set(numbered(8 * rounds)));
    assert.equal(other.ask('ONCE', id, '1', 'INCR', 'n'), ':1', 'the reply is kept');
    assert.equal(other.ask('ONCE', id, '2', 'INCR', 'n'), ':2', 'there is room for another');
  });

  test('if it is full when the leader fails, every write takes effect once', { skip: slow }, () => {
    const { world, leader, follower } = startWorld(12, tightSessions);
    const consumers = startConsumers(world, leader, follower, 8);
    for (const client of consumers) client.send('LPOP', 'list');
    const { view } = leader.replica!;
    const last = view.lastIndex + 8;
    // The follower forwards all writes, but hears of no result.
    world.network.cutOneWay(leader.place.host, follower.place.host);
    assert.ok(world.until(() => view.commitIndex >= last));
    assert.deepEqual(takenBy(consumers), [], 'nothing was answered yet');
    world.kill(leader);
    assert.ok(world.until(() => consumers.every(({ replies }) => replies.length === 1)));
    assert.deepEqual(new Set(takenBy(consumers)), new Set(numbered(8)));
  });

  test('is not used while other sessions take all the room', { skip: slow }, () => {
    const { world, leader, follower } = startWorld(15, tightSessions);
    world.upgraded();
    const other = world.client(leader);
    other.ask('SET', 'long', 'v'.repeat(ELEMENT_BYTES));
    for (let session = 0; session < 4; session++) {
      const id = other.ask('ONCE', 'OPEN').slice(1);
      for (let i = 1; i <= 4; i++) {
        const reply = other.ask(
          'ONCE',
          id,
          `${i}`,
          'SET',
          'long',
          'v'.repeat(ELEMENT_BYTES),
          'GET',
        );
        assert.match(reply, /^\$v/);
      }
    }
    const client = world.client(follower);
    assert.equal(client.ask('SET', 'a', '0'), '+OK', 'refused once, and sent again');
    for (let i = 1; i <= 10; i++) {
      pipeline(world, client, [`SET a ${i}`, 'GET a']);
      assert.deepEqual(shown(client).slice(-2), ['+OK', `$${i}`]);
    }
  });

  test('begins only when the node has caught up, so that no write is refused before', {
    skip: slow,
  }, () => {
    const sessions = { ...defaultLimits.sessions, freshSeconds: 1, freshEntries: 50 };
    const { world, leader, follower } = startWorld(13, { ...smallLimits, sessions });
    world.upgraded();
    world.kill(follower);
    const writer = world.client(leader);
    const value = 'v'.repeat(smallLimits.valueBytesMax);
    pipeline(world, writer, Array(100).fill(`SET long ${value}`));
    world.run(3000);
    assert.equal(writer.ask('SET', 'a', 'before'), '+OK');
    world.start(follower);
    assert.ok(world.until(() => follower.replica?.view.leader != null));
    const client = world.client(follower);
    pipeline(world, client, ['SET a after', 'GET a']);
    assert.deepEqual(shown(client), ['+OK', '$after']);
    const missing = leader.replica!.view.lastApplied - follower.replica!.view.lastApplied;
    assert.ok(missing > sessions.freshEntries, `${missing} entries behind`);
    assert.ok(world.until(() => follower.replica!.view.isCurrent));
    client.send('INCR', 'n');
    world.run(1.2);
    world.kill(leader);
    assert.ok(world.until(() => client.replies.length === 3));
    assert.equal(shown(client)[2], ':1', 'a copy could follow');
  });

  test('is replaced when the cluster has forgotten it, so that a copy of a write can follow', () => {
    const sessions = { ...defaultLimits.sessions, freshSeconds: 1, freshEntries: 10, idleMs: 1000 };
    const { world, leader, follower } = startWorld(16, { ...smallLimits, sessions });
    world.upgraded();
    const client = world.client(follower);
    assert.equal(client.ask('INCR', 'n'), ':1');
    const other = world.client(leader);
    for (let i = 0; i < 20; i++) other.ask('SET', 'a', `${i}`);
    world.run(2000);
    assert.equal(client.ask('INCR', 'n'), ':2', 'refused once, and sent again');
    client.send('INCR', 'n');
    world.run(1.2);
    world.kill(leader);
    assert.ok(world.until(() => client.replies.length === 3));
    assert.deepEqual(shown(client), [':1', ':2', ':3']);
  });
});

test('a command may be as long as at the leader, whatever the follower adds to it', {
  skip: slow,
}, () => {
  const argumentsMax = 40;
  const secret = new Uint8Array(32).fill(7);
  const { world, leader, follower } = startWorld(14, { ...smallLimits, argumentsMax }, secret);
  world.upgraded();
  assert.equal(
    world.client(leader).ask('ACL', 'SETUSER', 'ann', 'on', '>pw', '~*', '+@all'),
    '+OK',
  );
  const keys = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);
  for (const [node, user] of [
    [leader, 'ann'],
    [follower, 'default'],
    [follower, 'ann'],
  ] as const) {
    const client = world.client(node);
    if (user === 'ann') assert.equal(client.ask('AUTH', user, 'pw'), '+OK');
    assert.equal(client.ask('DEL', ...keys(argumentsMax - 1)), ':0');
    assert.equal(client.ask('SADD', 's', ...keys(argumentsMax - 2)).slice(0, 1), ':');
    const refused = client.ask('SADD', 's', ...keys(argumentsMax - 1));
    assert.equal(refused, '-ERR too many arguments: 41; the limit is 40');
    assert.equal(client.ask('WATCH', 'a', 'b'), '+OK');
    const sets = Array(argumentsMax / 4).fill('SET c 1');
    pipeline(world, client, ['MULTI', ...sets, 'EXEC']);
    assert.equal(shown(client).at(-1), `[${sets.map(() => '+OK').join(' ')}]`);
  }
});

describe('WAIT on a leader that was a follower before', () => {
  test("covers commands that it had forwarded, and doesn't count a node that is down", () => {
    const { world, leader } = startWorld(10);
    const clients = new Map(world.followers.map((node) => [node, world.client(node)]));
    for (const client of clients.values()) assert.equal(client.ask('INCR', 'n').slice(0, 1), ':');
    world.kill(leader);
    const client = clients.get(world.elect())!;
    assert.equal(client.ask('WAIT', '1', '0'), ':1');
    assert.equal(client.ask('WAIT', '2', '100'), ':1');
  });
});

describe('a leader that freezes with commands of a follower', () => {
  test('its commands are sent again, except for a read that could see a later write', {
    skip: slow,
  }, () => {
    const { world, leader } = startWorld(8);
    const clients = world.followers.map((follower) => world.client(follower));
    for (const [i, client] of clients.entries()) client.ask('SET', `b${i}`, 'before');
    leader.process!.pause();
    for (const [i, client] of clients.entries()) {
      client.send('GET', `b${i}`);
      client.send('INCR', 'n');
      client.send('GET', `b${i}`);
    }
    assert.ok(world.until(() => world.leader !== leader, 2000));
    // One of the two leads now, and could append this at once.
    for (const [i, client] of clients.entries()) client.send('SET', `b${i}`, 'after');
    assert.ok(world.until(() => clients.every(({ replies }) => replies.length === 5)));
    for (const client of clients) {
      const [, first, second, ...rest] = shown(client);
      assert.match(first!, /^-TRYAGAIN .*nothing was applied/, 'the INCR may come first');
      assert.match(second!, /^:[12]$/);
      assert.deepEqual(rest, ['$before', '+OK']);
    }
    leader.process!.resume();
    world.run(1000);
    assert.equal(clients[0]!.ask('GET', 'n'), '$2');
  });

  test('without a successor, sent commands get UNKNOWN and others CLUSTERDOWN, within 1 s', {
    skip: slow,
  }, () => {
    const { world, leader, follower } = startWorld(9);
    const client = world.client(follower);
    client.ask('INCR', 'n');
    for (const other of world.followers) if (other !== follower) world.kill(other);
    leader.process!.pause();
    const sinceMs = world.scheduler.nowMs;
    const answer = client.ask('INCR', 'n');
    assert.match(answer, /^-UNKNOWN n\d knows of no leader .*; it may or may not be applied/);
    assert.ok(world.scheduler.nowMs - sinceMs < 1000);
    const laterMs = world.scheduler.nowMs;
    assert.match(client.ask('INCR', 'n'), /^-CLUSTERDOWN n\d knows of no leader/);
    assert.ok(world.scheduler.nowMs - laterMs < 10, 'at once');
  });
});

/** What was inflicted and what it led to, over all seeds. */
const coverage = { kills: 0, pauses: 0, cuts: 0, elections: 0, acked: 0, unknown: 0, refused: 0 };

const SEEDS = seeds(amount(3, 8));
const ATTACK_MS = 4000;

function attack(world: World, random: Prng): void {
  const { nodes, network } = world;
  const victim = random.chance(0.6) ? world.leader : nodes[random.below(nodes.length)]!;
  if (victim === null || victim.process === null) return;
  const others = nodes.filter((node) => node !== victim);
  const { process } = victim;
  switch (random.below(5)) {
    case 0:
      if (others.some((node) => node.process === null)) return;
      coverage.kills++;
      world.kill(victim);
      world.scheduler.after(random.below(1000), () => world.start(victim));
      return;
    case 1:
      coverage.pauses++;
      process.pause();
      world.scheduler.after(random.below(1200), () => process.resume());
      return;
    case 2:
      coverage.cuts++;
      for (const other of others) network.cut(victim.member.host, other.member.host);
      return;
    case 3:
      coverage.cuts++;
      network.cutOneWay(victim.member.host, others[random.below(others.length)]!.member.host);
      return;
    default:
      network.healAll();
  }
}

/** Followers forward all commands, or only those without a key. */
function torture(seed: number, follower: FollowerMode): void {
  const world = new World(seed, seed % 3 === 0 ? 5 : 3);
  world.follower = follower;
  const random = world.scheduler.random.fork();
  const pick = () => {
    const among = world.nodes.filter((node) => node !== world.leader);
    return among[random.below(among.length)]!;
  };
  world.startAll();
  const hidesKeys = follower === 'redirect';
  if (hidesKeys) {
    world.elect();
    world.upgraded(); // scripts need that
  }
  const pipelining = { pick, batchMax: 12, stays: true, hidesKeys };
  const clients: CountingClient[] = [];
  for (const habits of [{ pick }, { pick }, pipelining, pipelining, pipelining]) {
    clients.push(new CountingClient(world, `w${clients.length}`, clients, habits));
  }
  for (const each of clients) each.start();
  const untilMs = world.scheduler.nowMs + ATTACK_MS;
  while (world.scheduler.nowMs < untilMs) {
    world.run(20 + random.below(500));
    attack(world, random);
  }
  world.network.healAll();
  for (const node of world.nodes) node.process?.resume();
  world.run(2000);
  for (const each of clients) each.stop();
  world.run(4000);
  check(world, clients);
}

function check(world: World, clients: readonly CountingClient[]): void {
  for (const { trace } of world.nodes) {
    coverage.elections += trace.filter((e) => e.kind === 'role' && e.role === 'leader').length;
  }
  world.elect();
  const client = world.client(world.leader!);
  for (const { acked, bounds, name, possibleValues, refused, unknown } of clients) {
    const count = Number(client.ask('GET', `count-${name}`).replace('(nil)', '$0').slice(1));
    assert.ok(count >= bounds.least, `${name}: ${count} < ${bounds.least}`);
    assert.ok(count <= bounds.most, `${name}: ${count} > ${bounds.most}`);
    assert.ok(bounds.least > 0, `${name} was never answered`);
    const answer = client.ask('GET', `value-${name}`);
    const value = answer === '(nil)' ? null : answer.slice(1);
    assert.ok(possibleValues.includes(value), `${value} not in ${possibleValues.join(' ')}`);
    coverage.acked += acked;
    coverage.unknown += unknown;
    coverage.refused += refused;
  }
}

describe('clients of forwarding followers, with faults', () => {
  for (const seed of SEEDS) {
    const follower = seed % 2 === 0 ? 'redirect' : 'proxy';
    test(`seed ${seed}, ${follower}`, { skip: slow }, () => torture(seed, follower));
  }

  test('the faults had an effect', {
    skip: otherSeeds || (!runsAll && 'only for the whole set of seeds'),
  }, (t) => {
    t.diagnostic(JSON.stringify(coverage));
    for (const [name, count] of Object.entries(coverage)) {
      assert.ok(count > 0, `${name} stayed at 0`);
    }
  });
});
