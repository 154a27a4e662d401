import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../../amount.ts';
import { show, smallLimits, World } from '../world.ts';

const KIB = 1024;
const VALUE = 'x'.repeat(4 * KIB);
const REFUSED = /^-MISCONF .* almost full, so only commands that add no data are accepted/;
/** As disks of 60 MB are for a real node. */
const CAPACITY = 480 * KIB;
const limits = { ...smallLimits, historyBytesMax: 64 * KIB };

/** Writes new keys until one is refused. @returns how many were written */
function fill(client: ReturnType<World['client']>, from: number): number {
  for (let i = from; i < from + 1000; i++) {
    const reply = client.ask('SET', `k${i}`, VALUE);
    if (reply === '+OK') continue;
    assert.match(reply, REFUSED);
    return i - from;
  }
  throw new Error('never full');
}

/** A cluster whose disks have these sizes, and a client of its leader. */
function clusterOn(seed: number, ...capacities: readonly number[]) {
  const world = new World(seed, capacities.length, limits);
  world.nodes.forEach(({ disk }, i) => {
    disk.capacityBytes = capacities[i]!;
  });
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader, client: world.client(leader) };
}

describe('disks that fill up together', () => {
  test('accept deletes and reads, and then writes again, without a restart', { skip: slow }, () => {
    const { world, leader, client } = clusterOn(31, CAPACITY, CAPACITY, CAPACITY);
    const { term } = leader.replica!.view;
    let next = 0;
    let first = 0;
    for (let round = 0; next * VALUE.length < 3 * CAPACITY; round++) {
      const written = fill(client, next);
      assert.ok(written > 0, `nothing fits in round ${round}`);
      next += written;
      assert.equal(client.ask('GET', `k${next - 1}`), `$${VALUE}`);
      assert.equal(client.ask('EXPIRE', `k${next - 1}`, '1000'), ':1');
      const last = first + Math.ceil((3 * (next - first)) / 4);
      for (; first < last; first++) assert.equal(client.ask('DEL', `k${first}`), ':1');
      assert.equal(client.ask('SET', `k${next++}`, VALUE), '+OK', `round ${round}`);
    }
    assert.equal(leader.replica!.view.term, term, 'the leader stayed');
    world.run(2000);
    const hashes = world.nodes.map(({ replica }) => replica!.view.stateHash);
    assert.equal(new Set(hashes).size, 1);
  });

  test('refuse whatever may add data, alone and in transactions, and nothing else', () => {
    const { client } = clusterOn(32, CAPACITY, CAPACITY, CAPACITY);
    assert.equal(client.ask('SET', 'lock', 'me', 'PX', '100000'), '+OK');
    const keys = fill(client, 0);
    for (const line of ['SET b 1', 'APPEND lock x', 'INCR n', 'MSET b 1 c 2', 'COPY lock b']) {
      assert.match(client.ask(...line.split(' ')), REFUSED, line);
    }
    assert.match(client.ask('EVAL', "return redis.call('SET', 'b', '1')", '0'), REFUSED);
    client.ask('MULTI');
    client.ask('DEL', 'k0');
    client.ask('SET', 'b', '1');
    assert.match(client.ask('EXEC'), /^-EXECABORT .* almost full/);
    assert.equal(client.ask('EXISTS', 'k0', 'b', 'n'), ':1');
    const renewed = ['SET', 'lock', 'me', 'IFEQ', 'me', 'PX', '100000'];
    assert.equal(client.ask(...renewed), '+OK');
    assert.equal(client.ask('PUBLISH', 'news', VALUE), ':0');
    assert.equal(client.ask('EVAL_RO', "return redis.call('GET', 'lock')", '0'), '$me');
    client.ask('MULTI');
    for (let i = 0; i < keys; i++) client.ask('DEL', `k${i}`);
    assert.match(client.ask('EXEC'), /^\[(:1 ?)+\]$/);
    assert.equal(client.ask('SET', 'b', '1'), '+OK');
  });

  test('never refuse what was applied before, if a client of a session repeats it', () => {
    const { client } = clusterOn(38, CAPACITY, CAPACITY, CAPACITY);
    const session = client.ask('ONCE', 'OPEN').slice(1);
    assert.equal(client.ask('ONCE', session, '1', 'SET', 'a', '1'), '+OK');
    fill(client, 0);
    assert.equal(client.ask('ONCE', session, '1', 'SET', 'a', '1'), '+OK');
    assert.match(client.ask('ONCE', session, '2', 'SET', 'b', '1'), REFUSED);
    assert.equal(client.ask('ONCE', session, '3', 'DEL', 'a', 'k0', 'k1'), ':3');
    assert.match(client.ask('ONCE', session, '2', 'SET', 'b', '1'), /^-CANCELLED /);
    assert.equal(client.ask('ONCE', session, '4', 'SET', 'b', '1'), '+OK');
  });

  test('make a follower say TRYAGAIN if the refusal was lost, and there is room again', () => {
    const world = new World(40, 3, limits);
    world.follower = 'proxy';
    for (const { disk } of world.nodes) disk.capacityBytes = CAPACITY;
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    fill(world.client(leader), 0);
    const client = world.client(world.followers[0]!);
    assert.match(client.ask('SET', 'b', '1'), REFUSED);
    const { lastIndex } = leader.replica!.view;
    client.send('SET', 'b', '1');
    world.until(() => world.followers.every(({ replica }) => replica!.view.lastIndex > lastIndex));
    // A node that starts looks at its disk at once.
    for (const node of [leader, world.followers[1]!]) {
      world.kill(node);
      node.disk.capacityBytes = Number.POSITIVE_INFINITY;
      world.start(node);
    }
    assert.ok(world.until(() => client.replies.length === 2));
    assert.match(show(client.replies[1]!), /^-TRYAGAIN .*nothing was applied$/);
    assert.equal(client.ask('GET', 'b'), '(nil)');
  });

  test('keep their reserve while the log goes on and on', { skip: slow }, () => {
    const { world, leader, client } = clusterOn(33, CAPACITY, CAPACITY, CAPACITY);
    const { term } = leader.replica!.view;
    fill(client, 0);
    for (let i = 0; i * VALUE.length < 3 * CAPACITY; i++) {
      assert.equal(client.ask('PUBLISH', 'news', VALUE), ':0');
    }
    assert.equal(leader.replica!.view.term, term);
    assert.match(client.ask('SET', 'b', '1'), REFUSED);
    // All of them restart on their full disks.
    for (const node of world.nodes) world.kill(node);
    world.startAll();
    const again = world.client(world.elect());
    assert.equal(again.ask('DEL', 'k0'), ':1');
  });

  test('keep their reserve while the disk hasn’t taken all of a snapshot yet', {
    skip: slow,
  }, () => {
    // Such snapshots need several writes, so the log asks for its next segment in between.
    const scale = 16;
    const world = new World(41, 3, { ...limits, segmentBytes: scale * limits.segmentBytes });
    for (const { disk } of world.nodes) disk.capacityBytes = scale * CAPACITY;
    world.startAll();
    const client = world.client(world.elect());
    world.upgraded();
    fill(client, 0);
    const message = 'x'.repeat(limits.valueBytesMax);
    for (let i = 0; i * message.length < scale * CAPACITY; i++) {
      assert.equal(client.ask('PUBLISH', 'news', message), ':0');
    }
    for (const { disk, member } of world.nodes) assert.equal(disk.timesFull, 0, member.name);
  });

  test('stop holding commands back as soon as others have freed space', { skip: slow }, () => {
    const { world, leader, client } = clusterOn(39, 8 * CAPACITY, 8 * CAPACITY, 8 * CAPACITY);
    const { disk } = leader;
    const isAnswered = () => {
      const count = client.replies.length;
      client.send('SET', 'k', 'x'.repeat(KIB));
      return world.reaches(() => client.replies.length > count, 100);
    };
    for (let i = 0; i < 100; i++) assert.ok(isAnswered());
    // There is space for a snapshot, but not for the next segment.
    disk.capacityBytes -= disk.freeBytes() - limits.segmentBytes / 2;
    for (let i = 0; isAnswered(); i++) assert.ok(i < 400, 'no command has to wait');
    world.run(200);
    disk.capacityBytes = 8 * CAPACITY;
    world.run(1000);
    assert.ok(isAnswered());
    assert.equal(show(client.replies.at(-1)!), '+OK');
  });

  test('of which others take the rest still accept deletes, and recover when there is space', () => {
    const { world, client } = clusterOn(34, CAPACITY, CAPACITY, CAPACITY);
    const keys = fill(client, 0);
    for (const { disk } of world.nodes) disk.capacityBytes = disk.usedBytes;
    world.run(2000);
    for (let i = 0; i < keys; i++) assert.equal(client.ask('DEL', `k${i}`), ':1');
    for (const { disk } of world.nodes) disk.capacityBytes = Number.POSITIVE_INFINITY;
    assert.ok(world.until(() => client.ask('SET', 'b', VALUE) === '+OK'));
  });
});

describe('a node with a tight disk', () => {
  const publish = (client: ReturnType<World['client']>, bytes: number) => {
    for (let sent = 0; sent < bytes; sent += VALUE.length) {
      assert.equal(client.ask('PUBLISH', 'news', VALUE), ':0');
    }
  };

  test('applies only what its log has stored, unlike one with room', { skip: slow }, () => {
    const appliesEarly = (capacity: number) => {
      const { world, client } = clusterOn(42, capacity, capacity, capacity);
      const slow = world.followers[0]!;
      slow.diskDelayMs = 200;
      publish(client, 3 * VALUE.length);
      const { view } = slow.replica!;
      const { lastIndex } = world.leader!.replica!.view;
      assert.ok(world.until(() => view.lastApplied >= lastIndex));
      return view.stats.durableIndex < lastIndex;
    };
    assert.deepEqual([CAPACITY, 1000 * CAPACITY].map(appliesEarly), [false, true]);
  });

  test('says as a leader that its state is old while committed entries wait for its disk', () => {
    const { world, client, leader } = clusterOn(46, CAPACITY, CAPACITY, CAPACITY);
    const reader = world.client(leader);
    const ageMs = () => Number(/:(\d+)\]$/.exec(reader.ask('READS', 'STALE', 'GET', 'k'))![1]);
    assert.ok(ageMs() < 100);
    leader.diskDelayMs = 1000;
    client.send('SET', 'k', 'new');
    world.run(500);
    assert.ok(ageMs() >= 490);
  });

  test('keeps no snapshot for a follower that has no room for it', { skip: slow }, () => {
    const { world, client } = clusterOn(43, CAPACITY, CAPACITY, CAPACITY);
    const full = world.followers[0]!;
    world.kill(full);
    fill(client, 0);
    publish(client, CAPACITY);
    full.disk.capacityBytes = full.disk.usedBytes + 10 * KIB;
    world.start(full);
    world.run(1000);
    publish(client, 2 * CAPACITY);
    assert.ok(full.disk.timesFull > 0);
  });

  test('knows its size right after a start, with the segment that was allocated in advance', () => {
    const { world } = clusterOn(44, CAPACITY, CAPACITY, CAPACITY);
    const node = world.followers[0]!;
    world.run(2000);
    const { growthBytes } = node.replica!.view.stats;
    world.kill(node);
    world.start(node);
    world.run(100);
    const lostBytes = growthBytes - node.replica!.view.stats.growthBytes;
    assert.ok(Math.abs(lostBytes) < KIB, `${lostBytes}`);
  });

  test('takes no snapshot that would free too little while it replays its log', {
    skip: slow,
  }, () => {
    const world = new World(45, 3, { ...limits, applyBytesPerTurnMax: VALUE.length });
    world.startAll();
    const client = world.client(world.elect());
    world.upgraded();
    for (let i = 0; i * VALUE.length < 2 * limits.segmentBytes; i++)
      client.ask('SET', `k${i}`, VALUE);
    publish(client, 1.5 * limits.segmentBytes);
    world.run(1000);
    const node = world.followers[0]!;
    world.kill(node);
    node.disk.capacityBytes = node.disk.usedBytes + 2.6 * limits.segmentBytes;
    world.start(node);
    world.run(2000);
    const first = node.logs.find(({ event }) => event === 'snapshot')!;
    const entriesPerSegment = limits.segmentBytes / VALUE.length;
    const { lastIndex } = node.replica!.view;
    assert.ok(Number(first.fields!['index']) > lastIndex - 2 * entriesPerSegment, first.message);
  });
});

describe('disks of different sizes', () => {
  const LARGE = 100 * CAPACITY;

  test('take writes as long as a majority has room', { skip: slow }, () => {
    const { world, client, leader } = clusterOn(35, LARGE, LARGE, LARGE);
    const [small] = world.followers;
    small!.disk.capacityBytes = CAPACITY;
    world.run(2000);
    for (let i = 0; i * VALUE.length < 2 * CAPACITY; i++) {
      assert.equal(client.ask('SET', `k${i}`, VALUE), '+OK');
    }
    assert.equal(small!.replica!.view.stats.growthBytes, 0);
    assert.equal(leader.replica!.view.storageSpace, 'ok');
    small!.disk.capacityBytes = LARGE;
    const { view } = leader.replica!;
    const hasAll = () => view.othersHolding(view.lastIndex) === 2;
    assert.ok(world.until(hasAll, 20_000));
  });

  test('refuse them when the only majority left has none, whatever the leader has', {
    skip: slow,
  }, () => {
    const { world, client } = clusterOn(36, LARGE, LARGE, LARGE);
    const [small, lost] = world.followers;
    small!.disk.capacityBytes = CAPACITY;
    world.run(2000);
    assert.equal(client.ask('SET', 'a', VALUE), '+OK');
    world.kill(lost!);
    world.run(2000);
    const written = fill(client, 0);
    assert.ok(written * VALUE.length < CAPACITY);
    assert.match(client.ask('SET', 'b', '1'), new RegExp(`the disk of ${small!.member.name} is`));
    assert.equal(client.ask('DEL', 'a'), ':1');
    world.start(lost!);
    assert.ok(world.until(() => client.ask('SET', 'b', '1') === '+OK'));
  });

  test('are no reason to transfer the leadership to a full one', { skip: slow }, () => {
    const { world, client } = clusterOn(37, LARGE, LARGE, LARGE);
    const [full, other] = world.followers;
    full!.disk.capacityBytes = 1;
    while (full!.replica!.view.storageSpace === 'ok') {
      assert.equal(client.ask('SET', 'a', VALUE), '+OK');
    }
    world.run(1000);
    const { name } = full!.member;
    assert.equal(client.ask('TRANSFER', name), `-ERR ${name} can't lead: its disk is full`);
    assert.equal(client.ask('TRANSFER'), `$${other!.member.name}`);
  });
});
